/** Decides how a partition goes on when the store is newer than the metadata. */
import type { RemoteLog } from "../metadata/remote-logs.ts";
import { NONE, type Offset } from "../model/ids.ts";
import type { EpochStart } from "../replica/leader-epochs.ts";
import { continuesRemote, type LocalRange } from "./joining.ts";
import type { Footer } from "./log-object.ts";
import type { ObjectEntry } from "./manifest.ts";

/** The newest log that a partition's folder holds. */
export interface StoredLog {
  /** In offset order, without gaps. */
  readonly objects: readonly ObjectEntry[];
  readonly epochs: readonly EpochStart[];
  readonly startOffset: Offset;
  readonly endOffset: Offset;
}

export interface RejoinFacts {
  readonly committed: RemoteLog | undefined;
  /** Whether the committed manifest can be read. */
  readonly hasManifest: boolean;
  readonly stored: StoredLog;
  readonly local: LocalRange;
  /** Whether both logs have the same batch at `lastSharedOffset`. Undefined if there is none. */
  readonly isSameBatch: boolean | undefined;
  /** Since what the partition has taken no writes. */
  readonly idleSince: "recovery" | "start" | undefined;
}

export function lastSharedOffset(stored: StoredLog, local: LocalRange): Offset | undefined {
  const offset = Math.min(stored.endOffset, local.logEndOffset) - 1;
  return offset >= Math.max(stored.startOffset, local.logStartOffset) ? offset : undefined;
}

/**
 * The part of the stored log that becomes the tiered log. Undefined if the committed one stays.
 * Records that clients have written since the metadata went back win over those in the store.
 */
export function planRejoin(facts: RejoinFacts): StoredLog | undefined {
  const { committed, hasManifest, idleSince, local, stored } = facts;
  const isTiered = committed?.tiered === true;
  // A recovered leader uploads again what it still has. Otherwise another replica may lack that.
  const localFrom = idleSince === "recovery" ? local.logStartOffset : Number.POSITIVE_INFINITY;
  if (isTiered && stored.endOffset < Math.min(committed.endOffset, localFrom)) return undefined;
  // Until the store is part of the log, records below the local start are deleted ones.
  const deletedBelow = isTiered || idleSince === "recovery" ? 0 : local.logStartOffset;
  const startOffset = Math.max(stored.startOffset, committed?.startOffset ?? 0, deletedBelow);
  if (storeWins(facts)) return { ...stored, startOffset };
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

function storeWins({ idleSince, isSameBatch, local, stored }: RejoinFacts): boolean {
  if (idleSince === undefined) return false;
  if (isSameBatch === true) return true;
  const lastEpoch = lastEpochOf(stored);
  // A survivor that was cut off may end with records that were never committed.
  if (isSameBatch === false) return idleSince === "recovery" && local.epochs.latest < lastEpoch;
  if (continuesRemote(local, { ...stored, lastEpoch })) return true;
  const isEmpty = local.logStartOffset === local.logEndOffset;
  return isEmpty || lastEpoch === NONE || local.epochs.latest <= lastEpoch;
}

/**
 * How many of these consecutive objects, which no manifest lists, can be read safely. Such an object
 * may be a restore point's tail, whose footer lacks the transactions that were aborted after the upload.
 */
export function decidedCount(footers: readonly Pick<Footer, "aborted" | "producers">[]): number {
  /** The first object that shows each open transaction as committed. */
  const assumed = new Map<string, number>();
  for (const [at, { aborted, producers }] of footers.entries()) {
    const aborts = new Set(aborted.map((one) => `${one.producerId} ${one.firstOffset}`));
    if ([...assumed.keys()].some((key) => aborts.has(key))) break;
    const open = producers
      .filter(({ transactionStart }) => transactionStart !== undefined)
      .map(({ producerId, transactionStart }) => `${producerId} ${transactionStart}`);
    for (const key of assumed.keys()) if (!open.includes(key)) assumed.delete(key);
    for (const key of open) if (!aborts.has(key) && !assumed.has(key)) assumed.set(key, at);
  }
  return Math.min(footers.length, ...assumed.values());
}
