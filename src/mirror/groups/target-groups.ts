/** Sends groups to their coordinators on the target, which it learns from the answers. */
import {
  MIRRORED_GROUPS_COUNT,
  type MirroredGroup,
  type MirroredGroupResult,
  type MirroredPosition,
} from "../../core/group/mirrored.ts";
import { ERRORS, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { MirrorContext } from "../context.ts";

/** One attempt. Broker -1 is any broker. Results keep the order. */
export type SendGroups = (
  broker: BrokerId,
  groups: readonly MirroredGroup[],
) => Promise<readonly MirroredGroupResult[]>;

/** The first answer may only name the coordinator, which may then have to load. */
const PAUSES_MS = [0, 0, 100, 400, 1_500];
const REQUEST_BYTES = 1024 * 1024;

export class TargetGroups {
  readonly #ports: MirrorContext["ports"];
  readonly #send: SendGroups;
  #coordinators = new Map<string, BrokerId>();

  constructor(ports: MirrorContext["ports"], send: SendGroups) {
    this.#ports = ports;
    this.#send = send;
  }

  /** A large group is sent in parts, and has a result for each. */
  async store(groups: readonly MirroredGroup[]): Promise<Map<MirroredGroup, MirroredGroupResult>> {
    const results = new Map<MirroredGroup, MirroredGroupResult>();
    let left = groups.flatMap((group) =>
      packed(group.positions, bytesOf, LIMITS.offsetsPerRequestCount).map((positions) => ({
        ...group,
        positions,
      })),
    );
    for (const pauseMs of PAUSES_MS) {
      if (left.length === 0) break;
      if (pauseMs > 0) await this.#ports.timers.sleep(pauseMs);
      const byBroker = Map.groupBy(left, ({ groupId }) => this.#coordinators.get(groupId) ?? NONE);
      await Promise.all(
        [...byBroker].map(([broker, some]) => this.#sendAll(broker, some, results)),
      );
      this.#coordinators = new Map(
        [...results].map(([{ groupId }, { coordinator }]) => [groupId, coordinator]),
      );
      left = left.filter((group) => isRetriable(results.get(group)));
    }
    return results;
  }

  async #sendAll(
    broker: BrokerId,
    groups: readonly MirroredGroup[],
    results: Map<MirroredGroup, MirroredGroupResult>,
  ): Promise<void> {
    const sizeOf = ({ groupId, positions }: MirroredGroup): number =>
      positions.reduce((sum, one) => sum + bytesOf(one), groupId.length);
    let failed: MirroredGroupResult | undefined;
    for (const some of packed(groups, sizeOf, MIRRORED_GROUPS_COUNT)) {
      let answers: readonly MirroredGroupResult[] = [];
      try {
        if (failed === undefined) answers = await this.#send(broker, some);
      } catch (thrown) {
        const { code, message, retriable } = toOttlaError(thrown);
        if (!retriable) throw thrown;
        failed = { error: { code, message }, coordinator: NONE, warnings: [], isOutdated: false };
      }
      for (const [at, group] of some.entries())
        results.set(group, failed ?? (answers[at] as MirroredGroupResult));
    }
  }
}

export function isRetriable(result: MirroredGroupResult | undefined): boolean {
  return result?.error !== undefined && ERRORS[result.error.code].retriable;
}

function bytesOf({ metadata, ranges }: MirroredPosition): number {
  return ranges.reduce((sum, { reason = "" }) => sum + 32 + reason.length, 64 + metadata.length);
}

/** Returns at least one part, which may be empty. */
function packed<Item>(
  items: readonly Item[],
  sizeOf: (item: Item) => number,
  maxCount: number,
): Item[][] {
  let part: Item[] = [];
  const parts = [part];
  let bytes = 0;
  for (const item of items) {
    if (bytes >= REQUEST_BYTES || part.length === maxCount) {
      part = [];
      parts.push(part);
      bytes = 0;
    }
    part.push(item);
    bytes += sizeOf(item);
  }
  return parts;
}
