/** Writes a note for the objects that a leader has not taken into its log. */

import { lastOffset } from "../../../core/record/batch.ts";
import { isSameBatch, type RejoinFacts, type StoredLog } from "../../../core/tier/rejoin-rules.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { PartitionLog, ReplicaName } from "../../storage/log-api.ts";
import type { FolderObject } from "../partition-folder.ts";
import { StoredObject } from "../stored-object.ts";
import { keepObjects } from "../sweep/kept.ts";
import { hasSameRecords } from "./same-records.ts";
import { type Search, storedBatchAt } from "./stored-log.ts";

interface Leader {
  readonly ports: Ports;
  readonly name: ReplicaName;
  readonly log: PartitionLog;
}

interface Outcome extends Pick<RejoinFacts, "hasManifest" | "isRecovered" | "mayBeOfClone"> {
  readonly next: StoredLog | undefined;
  readonly recovery: string | undefined;
}

/** Keeps the objects whose records clients will not see, unless they are known to be deleted. */
export async function keepTheRest(
  { log, name, ports }: Leader,
  search: Search,
  { next, hasManifest, isRecovered, mayBeOfClone, recovery }: Outcome,
): Promise<void> {
  const { bucket, folder, committed, keptFrom } = search;
  const { revision = 0, tiered = false, startOffset = 0, endOffset = 0 } = committed ?? {};
  const range = next ?? (tiered ? committed : undefined);
  const hasGap =
    range !== undefined && log.logStartOffset > Math.max(range.startOffset, range.endOffset);
  // A log that was not tiered throughout may share its revisions with another history.
  const isMixed = (!tiered || keptFrom !== undefined) && (await hasOtherRecords(search, log, next));
  const deletedUntiered = startOffset > (tiered ? endOffset : 0);
  const isLeft = (one: FolderObject): boolean => {
    if (hasGap || isMixed || (next === undefined && tiered && !hasManifest)) return true;
    const isUnknown = keptFrom !== undefined || one.revision > revision;
    if (next === undefined || next.hasRival || one.offset >= next.endOffset) return isUnknown;
    // This cluster's deletion may have been of other records at the same offsets.
    if (one.offset < startOffset) return deletedUntiered && isUnknown;
    // Without a recovery, it may be a clone that has deleted the oldest records.
    const isDropped = one.offset < (next.objects[0]?.baseOffset ?? next.startOffset);
    return isDropped && (!isRecovered || keptFrom !== undefined);
  };
  // Where revisions prove nothing, one object of another history casts doubt on all.
  const isInDoubt = !tiered && folder.some((one) => one.name.endsWith(".log") && isLeft(one));
  const left = isInDoubt ? folder : folder.filter(isLeft);
  const offsets = left.filter((one) => one.name.endsWith(".log")).map(({ offset }) => offset);
  if (offsets.length === 0) return;
  const first = offsets.reduce((min, offset) => Math.min(min, offset));
  await keepObjects(ports, bucket, {
    topicId: name.topicId,
    name: name.topic,
    partition: name.partition,
    objects: left.map((one) => one.name),
    ...(mayBeOfClone && { mayBeOfClone }),
    recovery,
    reason: `objects from offset ${first} on do not join the log of partition ${name.partition}`,
  });
}

/** Whether an object ends with a batch that the partition's log lacks, and has not deleted. */
async function hasOtherRecords(
  search: Search,
  log: PartitionLog,
  next: StoredLog | undefined,
): Promise<boolean> {
  const { at, bucket, folder } = search;
  const taken = new Set(next?.objects.map(({ name }) => name));
  for (const { name, offset: baseOffset, sizeBytes } of folder) {
    if (!name.endsWith(".log") || taken.has(name)) continue;
    const { entry, lastBatch } = await new StoredObject(bucket, at, {
      name,
      baseOffset,
      sizeBytes,
    }).describe();
    if (lastBatch === undefined) continue;
    const offset = lastOffset(lastBatch);
    if (offset < (next?.startOffset ?? log.logStartOffset)) continue;
    let own = next && (await storedBatchAt(search, next, offset));
    if (own === undefined && log.logStartOffset <= offset && offset < log.logEndOffset)
      own = (await log.read(offset, { maxBytes: 1, upTo: log.logEndOffset }))[0];
    if (own === undefined || !isSameBatch(own.header, lastBatch)) return true;
    if (own.header.crc === lastBatch.crc) continue;
    const theirs = await storedBatchAt(search, { objects: [entry] }, offset);
    if (theirs === undefined || !(await hasSameRecords(own, theirs, search.codecs))) return true;
  }
  return false;
}
