/** Decides how a partition goes on when the store is newer than the metadata. */

import type { RemoteLog } from "../metadata/remote-logs.ts";
import { type LeaderEpoch, NONE, type Offset } from "../model/ids.ts";
import { type BatchHeader, isCompacted, lastOffset } from "../record/batch.ts";
import type { Marker } from "../record/markers.ts";
import type { EpochStart } from "../replica/leader-epochs.ts";
import { continuesRemote, joinedEpochs, type LocalRange } from "./joining.ts";
import type { Footer } from "./log-object.ts";
import type { ObjectEntry } from "./manifest.ts";

/** The newest log that a partition's folder holds. */
export interface StoredLog {
  /** In offset order, without gaps. */
  readonly objects: readonly ObjectEntry[];
  readonly epochs: readonly EpochStart[];
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  /** The start in its manifest, which may be inside the first object. */
  readonly deletedBelow?: Offset | undefined;
  /** The folder also has a newer log with other records, such as a clone's. */
  readonly hasRival?: boolean;
  /** Those of the manifest, if that ends at `endOffset`. */
  readonly markers?: readonly Marker[] | undefined;
}

export interface RejoinFacts {
  readonly committed: RemoteLog | undefined;
  /** Whether the committed manifest can be read. */
  readonly hasManifest: boolean;
  readonly stored: StoredLog;
  readonly local: LocalRange;
  /**
   * How the logs compare at their last shared offset. Undefined if there is none. `uncommitted`: they
   * differ only above the high watermark. `unknown`: one of them has deleted, compacted or lost the record.
   */
  readonly overlap: "same" | "uncommitted" | "different" | "unknown" | undefined;
  /** This cluster's record at that offset may have been written after a rollback. */
  readonly mayBeNewRecord: boolean;
  /** The partition has waited for the store since `ottla cluster recover`. */
  readonly isRecovered: boolean;
  /** The replica has neither followed a leader nor taken a write since the broker started. */
  readonly isIdle: boolean;
  readonly mayBeOfClone: boolean;
}

/** Disks that were rolled back repeat their leader epochs. A batch that lost records has a new checksum. */
export function isSameBatch(a: BatchHeader, b: BatchHeader): boolean {
  if (a.leaderEpoch !== b.leaderEpoch || lastOffset(a) !== lastOffset(b)) return false;
  return isCompacted(a) || isCompacted(b) ? a.maxTimestamp === b.maxTimestamp : a.crc === b.crc;
}

/** The notes that a cluster writes when it runs on metadata that is older than the store. */
export interface Kept {
  /** A note keeps objects that a leader has set aside, and that are no clone's. */
  readonly isKept: boolean;
  /** A note of the whole topic keeps the objects from this offset on, even those that the log has dropped since. */
  readonly keptFrom: Offset | undefined;
}

/**
 * Whether a leader epoch is known to precede any rollback. Old disks write in a new epoch, and a leader
 * tiers nothing before it has set the newer objects aside with a note.
 */
export function precedesRollback(
  epoch: LeaderEpoch,
  { committed, isKept, keptFrom }: Kept & Pick<RejoinFacts, "committed">,
): boolean {
  if (isKept || keptFrom !== undefined) return false;
  return committed?.tiered === true && epoch <= committed.lastEpoch;
}

/** Puts the objects of `older` before `log`. Undefined if none of them ends where it starts. */
export function withEarlier(older: StoredLog, log: StoredLog): StoredLog | undefined {
  const objects = older.objects.filter(({ endOffset }) => endOffset <= log.startOffset);
  const epochs = older.epochs.filter(({ startOffset }) => startOffset < log.startOffset);
  const epoch = epochs.at(-1)?.epoch ?? NONE;
  if (objects.at(-1)?.endOffset !== log.startOffset || (log.epochs[0]?.epoch ?? epoch) < epoch)
    return undefined;
  const joined = {
    objects: [...objects, ...log.objects],
    epochs: joinedEpochs(epochs, log.epochs).starts,
  };
  return { ...log, ...joined, startOffset: older.startOffset };
}

/** `needed`: only what fills a gap below the local log, or replaces a lost manifest. */
type Take = "all" | "needed" | "nothing";

/** The first case that applies decides how much of the stored log the leader takes. */
const CASES: readonly (readonly [name: string, Take, applies: (it: RejoinFacts) => boolean])[] = [
  ["store-lacks-records", "nothing", lacksRecords],
  ["already-serving", "needed", (it) => !it.isRecovered && !it.isIdle],
  ["written-by-clone", "needed", (it) => !it.isRecovered && it.mayBeOfClone],
  ["same-records", "all", (it) => it.overlap === "same"],
  ["other-records", "needed", (it) => it.overlap === "different"],
  ["maybe-new-records", "needed", (it) => it.overlap !== undefined && it.mayBeNewRecord],
  ["deposed-survivor", "all", (it) => it.overlap === "uncommitted" && isDeposed(it)],
  ["other-tail", "needed", (it) => it.overlap === "uncommitted"],
  ["epochs-agree", "all", epochsAgree],
  ["later-local-epoch", "needed", () => true],
];

/** The leader uploads again what it still has. */
function lacksRecords({ committed, local, stored }: RejoinFacts): boolean {
  if (committed?.tiered !== true) return false;
  return stored.endOffset < Math.min(committed.endOffset, local.logStartOffset);
}

/** A survivor that was cut off may end with records that were never committed. */
function isDeposed({ isRecovered, local, stored }: RejoinFacts): boolean {
  return isRecovered && local.epochs.latest < lastEpochOf(stored);
}

function epochsAgree({ local, stored }: RejoinFacts): boolean {
  const lastEpoch = lastEpochOf(stored);
  if (continuesRemote(local, { ...stored, lastEpoch })) return true;
  // A log that has gone on past the whole stored one is never set back.
  if (local.logStartOffset >= stored.endOffset && local.logEndOffset > stored.endOffset)
    return false;
  const isEmpty = local.logStartOffset === local.logEndOffset;
  return isEmpty || lastEpoch === NONE || local.epochs.latest <= lastEpoch;
}

/** `next` becomes the tiered log. It is undefined if the committed one stays. */
export function planRejoin(facts: RejoinFacts): { reason: string; next: StoredLog | undefined } {
  const [reason, take] = CASES.find(([, , applies]) => applies(facts))!;
  return { reason, next: take === "nothing" ? undefined : partToTake(facts, take) };
}

/**
 * Only the operator knows whether a clone has used the store, and whether old disks have taken writes.
 * They must say so if clients would see a difference under the `other` answer.
 */
export function needsChoice(facts: RejoinFacts, other: Partial<RejoinFacts>): boolean {
  const { committed, local } = facts;
  const own = committed?.tiered ? committed : { startOffset: local.logStartOffset, endOffset: 0 };
  const served = (assumed: RejoinFacts): string => {
    const { startOffset, endOffset } = planRejoin(assumed).next ?? own;
    return `${startOffset} to ${Math.max(endOffset, local.logEndOffset)}`;
  };
  return served(facts) !== served({ ...facts, ...other });
}

function partToTake(facts: RejoinFacts, take: Take): StoredLog | undefined {
  const { committed, hasManifest, isRecovered, local, stored } = facts;
  const isTiered = committed?.tiered === true;
  // Until the store is part of the log, records below the local start are deleted ones.
  const deletedBelow = isTiered || isRecovered ? 0 : local.logStartOffset;
  const startOffset = Math.max(stored.startOffset, committed?.startOffset ?? 0, deletedBelow);
  if (take === "all")
    return { ...stored, startOffset: Math.max(startOffset, stored.deletedBelow ?? 0) };
  if (!isTiered || (hasManifest && local.logStartOffset <= committed.endOffset)) return undefined;
  const neededEnd = Math.max(committed.endOffset, local.logStartOffset);
  const objects = stored.objects.filter(({ baseOffset }) => baseOffset < neededEnd);
  const endOffset = objects.at(-1)?.endOffset ?? local.logStartOffset;
  const epochs = stored.epochs.filter((one) => objects.length > 0 && one.startOffset < endOffset);
  const part = { objects, epochs, startOffset: Math.min(startOffset, endOffset), endOffset };
  return continuesRemote(local, { ...part, lastEpoch: lastEpochOf(part) }) ? part : undefined;
}

export function lastEpochOf({ epochs }: StoredLog): number {
  return epochs.at(-1)?.epoch ?? NONE;
}

/**
 * How many of these consecutive objects, which no manifest lists, can be read safely. Such an object
 * may be a restore point's tail, whose footer lacks the transactions that were aborted after the upload.
 * The first `committedCount` end at a committed end, and count unless a later footer contradicts them.
 */
export function decidedCount(
  footers: readonly Pick<Footer, "aborted" | "producers">[],
  committedCount = 0,
): number {
  /** The first object that shows each open transaction as committed. */
  const assumed = new Map<string, number>();
  for (const [at, { aborted, producers }] of footers.entries()) {
    const aborts = new Set(aborted.map((one) => `${one.producerId} ${one.firstOffset}`));
    if ([...assumed.keys()].some((key) => aborts.has(key))) return Math.min(...assumed.values());
    const open = producers
      .filter(({ transactionStart }) => transactionStart !== undefined)
      .map(({ producerId, transactionStart }) => `${producerId} ${transactionStart}`);
    for (const key of assumed.keys()) if (!open.includes(key)) assumed.delete(key);
    for (const key of open) if (!aborts.has(key) && !assumed.has(key)) assumed.set(key, at);
  }
  return Math.max(committedCount, Math.min(footers.length, ...assumed.values()));
}
