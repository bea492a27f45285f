/**
 * Decides which lane a pending record belongs in. A due record whose owner must wait is *parked*: it
 * moves to a lane of that owner's own, so that the shared lane goes on. So is one that its target refuses.
 */
import { partitionOfKey } from "../base/murmur2.ts";
import type { PartitionIndex } from "../model/ids.ts";
import type { PendingRecord } from "./records.ts";
import {
  type Change,
  keyOfContent,
  type LaneTarget,
  laneName,
  type Owner,
  pack,
} from "./records.ts";

export interface RouteOptions {
  /** With the ids that the topics have in this cluster. */
  readonly target: LaneTarget;
  readonly partitionsCount: number;
  readonly isRefused?: (record: PendingRecord) => boolean;
  /** Asked once for each owner. Default: no record is parked. */
  readonly mustPark?: ((owner: Owner, parkingLane: string) => boolean) | undefined;
}

/** No topic's name or id has a brace. */
const OWNER_START = " {";

/** The lane of refused records is named like that of an owner, which release 0.6.0 can read. */
const REFUSED = ' {"principal":"","host":""}';

export function isRefusedLane(lane: string): boolean {
  return lane.endsWith(REFUSED);
}

/** Undefined for a shared lane. */
export function parkedOwner(lane: string): Owner | undefined {
  const at = lane.indexOf(OWNER_START);
  return at < 0 ? undefined : (JSON.parse(lane.slice(at)) as Owner);
}

export function sharedLane(lane: string): string {
  return lane.split(OWNER_START, 1)[0] as string;
}

/** Undefined unless the record follows its key. */
export function partitionByKey(
  { content, timing }: PendingRecord,
  partitionsCount: number,
): PartitionIndex | undefined {
  const key = timing.byKey && partitionsCount > 1 ? keyOfContent(content) : null;
  return key === null ? undefined : partitionOfKey(key, partitionsCount);
}

/** A move is one write of the record's key, so no failure can lose or copy the record. */
export function route(
  records: readonly PendingRecord[],
  { isRefused, mustPark, partitionsCount, target }: RouteOptions,
): { readonly staying: readonly PendingRecord[]; readonly moves: readonly Change[] } {
  const parking = new Map<string, string | undefined>();
  const otherLane = (record: PendingRecord): string | undefined => {
    const partition = partitionByKey(record, partitionsCount) ?? target.partition;
    if (partition !== target.partition) return laneName({ ...target, partition });
    if (isRefused?.(record)) return laneName(target) + REFUSED;
    if (isRefused !== undefined && isRefusedLane(record.timing.lane)) return laneName(target);
    const { owner } = record.timing;
    if (owner === undefined || mustPark === undefined) return undefined;
    const name = JSON.stringify(owner);
    if (!parking.has(name)) {
      const lane = `${laneName(target)} ${name}`;
      parking.set(name, mustPark(owner, lane) ? lane : undefined);
    }
    return parking.get(name);
  };
  const staying: PendingRecord[] = [];
  const moves: Change[] = [];
  for (const record of records) {
    const lane = otherLane(record);
    if (lane === undefined) staying.push(record);
    else moves.push([record.key, pack({ moved: true, ...record.timing, lane }, record.content)]);
  }
  return { staying, moves };
}
