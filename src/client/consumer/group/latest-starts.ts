/**
 * Where a group with `autoOffsetReset` "latest" starts in partitions without an offset. It skips what
 * existed when the group began, and nothing else.
 */

import { isNewerThanGroup } from "../../../core/group/offsets/beginning.ts";
import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import { callLeaders, QUICK_ATTEMPT_MS } from "../../cluster/leader-calls.ts";
import type { FetchedOffsetMessage } from "../../cluster/messages.ts";
import { type StartOffset, timestampOf } from "../core/partition-state.ts";
import type { GroupOffsets } from "./offsets.ts";
import type { GroupParts } from "./parts.ts";

type Lookup = Exclude<StartOffset, number>;

export interface PartitionStart
  extends Pick<FetchedOffsetMessage, "topic" | "partition" | "leaderEpoch" | "topicId"> {
  readonly start: StartOffset;
  readonly isCommitted: boolean;
}

/** A partition without a leader delays the others for this long. It then finds its start alone. */
const LOOKUP_MS = 5_000;

export class LatestStarts {
  readonly #parts: GroupParts;
  readonly #offsets: GroupOffsets;
  /** The earliest beginning that this member has known. It outlasts a wipe of the cluster. */
  #beganMs = 0;
  #lastCreatedMs = Number.POSITIVE_INFINITY;
  /** The group began with this member, which has not had an assignment yet. */
  #isFounding = true;

  constructor(parts: GroupParts, offsets: GroupOffsets) {
    this.#parts = parts;
    this.#offsets = offsets;
    this.begin();
  }

  /** The consumer subscribes from outside the group. */
  begin(): void {
    this.#beganMs = Math.floor(this.#parts.cluster.environment.clock.wallMs());
    this.#lastCreatedMs = Number.POSITIVE_INFINITY;
    this.#isFounding = true;
  }

  /** The application has been given an assignment, so it expects every later record. */
  onAssigned(): void {
    this.#isFounding = false;
  }

  /** Commits the starts that it finds, so that the partitions' next owners begin there too. */
  async find(
    fetched: readonly FetchedOffsetMessage[],
    isCurrent: () => boolean,
  ): Promise<readonly PartitionStart[]> {
    this.#note(fetched[0]);
    const { cache } = this.#parts.cluster;
    const starts = fetched.map((one) => startOf(one, this.#lookupOf(one)));
    const byLeader = new Map<BrokerId, PartitionStart[]>();
    for (const one of starts.filter(({ isCommitted }) => !isCommitted)) {
      const leader = cache.leader(one.topic, one.partition)?.leader ?? NONE;
      if (byLeader.get(leader)?.push(one) === undefined) byLeader.set(leader, [one]);
    }
    const lookups = [...byLeader.values()].map((some) => this.#lookUp(some).catch(() => []));
    const found = new Map((await Promise.all(lookups)).flat());
    if (found.size === 0 || !isCurrent()) return starts;
    const offsets = [...found].map(([{ partition, topic }, { offset, topicId }]) => {
      return { topic, topicId, partition, offset, leaderEpoch: NONE, metadata: "" };
    });
    // The commit has retried already. Without it, the next owner goes by the group's beginning.
    const isCommitted = await this.#offsets.commit(offsets).then(
      () => true,
      () => false,
    );
    return starts.map((one) => {
      const at = found.get(one);
      return at === undefined
        ? one
        : { ...one, start: at.offset, topicId: at.topicId, isCommitted };
    });
  }

  /** Brokers that store no beginnings report 0, which leaves the time of the subscription. */
  #note(fetched: FetchedOffsetMessage | undefined): void {
    if (fetched === undefined) return;
    this.#lastCreatedMs = Math.min(this.#lastCreatedMs, fetched.lastCreatedMs ?? 0);
    const beganMs = fetched.groupBeganMs || this.#beganMs;
    if (beganMs >= this.#beganMs) return;
    this.#beganMs = beganMs;
    this.#isFounding = false;
  }

  /** Once the group has begun, only timestamps tell which records an older partition had then. */
  #lookupOf({ createdMs }: FetchedOffsetMessage): Lookup {
    const beginning = { beganMs: this.#beganMs, lastCreatedMs: this.#lastCreatedMs };
    if (isNewerThanGroup(createdMs ?? 0, beginning)) return "beginning";
    return this.#isFounding ? "end" : { timestampMs: this.#beganMs };
  }

  async #lookUp(
    starts: readonly PartitionStart[],
  ): Promise<(readonly [PartitionStart, { readonly offset: number; readonly topicId: string }])[]> {
    const { cache } = this.#parts.cluster;
    // Read first: if the topic is re-created meanwhile, the old id makes the commit fail.
    const topicIds = starts.map(({ topic }) => cache.topic(topic)?.id ?? "");
    // The end comes first, or a record that arrives between the two lookups would be skipped.
    const bounds = await this.#listOffsets(starts, (start) =>
      start === "beginning" ? start : "end",
    );
    const timed = starts.filter(({ start }) => typeof start === "object");
    const firsts = await this.#listOffsets(timed, (start) => start);
    return starts.map((one, index) => {
      const first = firsts.get(one) ?? NONE;
      const offset = first >= 0 ? first : (bounds.get(one) as number);
      return [one, { offset, topicId: topicIds[index] as string }];
    });
  }

  async #listOffsets(
    starts: readonly PartitionStart[],
    lookupOf: (start: Lookup) => Lookup,
  ): Promise<ReadonlyMap<PartitionStart, number>> {
    const { closing: signal, cluster, options } = this.#parts;
    const { readCommitted = true } = options;
    const items = starts.map(({ partition, start, topic }) => {
      return { topic, partition, timestamp: timestampOf(lookupOf(start as Lookup)) };
    });
    const results = await callLeaders(
      cluster,
      {
        items,
        attemptMs: QUICK_ATTEMPT_MS,
        send: async (connection, partitions, call) =>
          (await connection.call("ListOffsets", { partitions, readCommitted }, call)).partitions,
      },
      { timeoutMs: LOOKUP_MS, signal },
    );
    return new Map(results.map(({ offset }, index) => [starts[index] as PartitionStart, offset]));
  }
}

/** The committed offset, or `reset` if there is none. */
export function startOf(fetched: FetchedOffsetMessage, reset: Lookup): PartitionStart {
  const { leaderEpoch, offset, partition, topic, topicId } = fetched;
  return offset >= 0
    ? { topic, partition, start: offset, isCommitted: true, leaderEpoch, topicId }
    : { topic, partition, start: reset, isCommitted: false, leaderEpoch: NONE, topicId: "" };
}
