/** Reads the objects that notes keep, for `ottla cluster salvage`. It writes nothing. */

import type { Offset, TopicId, TopicPartition } from "../../core/model/ids.ts";
import {
  type Batch,
  type BatchHeader,
  isControl,
  isTransactional,
  lastOffset,
} from "../../core/record/batch.ts";
import { missingObject } from "../../core/tier/document.ts";
import { dataFolder } from "../../core/tier/keys.ts";
import { type Footer, inReads } from "../../core/tier/log-object.ts";
import type { Bucket } from "./bucket.ts";
import { readListed } from "./manifest-reader.ts";
import { type FolderObject, listPartition } from "./partition-folder.ts";
import { StoredObject } from "./stored-object.ts";
import type { KeptNote } from "./sweep/kept.ts";

export interface KeptPartition extends TopicPartition {
  /** Undefined if all objects are kept. */
  readonly names: ReadonlySet<string> | undefined;
}

export interface KeptBatch extends Batch {
  readonly outcome: "committed" | "undecided";
  /** Committed batches that came before and end at the same offset. This may be a copy of one, with fewer records. */
  readonly earlier: readonly Batch[];
}

/** `notes` are those of one topic. */
export async function keptPartitions(
  bucket: Bucket,
  topicId: TopicId,
  notes: readonly KeptNote[],
): Promise<KeptPartition[]> {
  const isWhole = notes.some(({ objects }) => objects === undefined);
  const partitions = isWhole
    ? await bucket.store.folders(`${dataFolder(bucket.clusterId)}${topicId}/`)
    : notes.map(({ partition }) => partition);
  const sorted = [...new Set(partitions.map(Number))]
    .filter(Number.isInteger)
    .sort((a, b) => a - b);
  return sorted.map((partition) => {
    const own = notes.filter((note) => note.partition === partition);
    const names = isWhole ? undefined : new Set(own.flatMap(({ objects = [] }) => objects));
    return { topicId, partition, names };
  });
}

/**
 * Each batch once, although objects overlap, and without markers and aborted batches. Undecided batches
 * come last, because a later object may have their outcome.
 */
export async function* keptBatches(
  bucket: Bucket,
  at: KeptPartition,
  onDamage: (message: string) => void,
): AsyncGenerator<KeptBatch> {
  const folder = await listPartition(bucket, at);
  const logs = folder.filter(({ name }) => name.endsWith(".log") && (at.names?.has(name) ?? true));
  const present = new Set(logs.map(({ name }) => name));
  for (const name of at.names ?? []) {
    if (name.endsWith(".log") && !present.has(name))
      onDamage(missingObject(bucket.keyOf(at, name)).message);
  }
  const isListed = manifestSearch(bucket, at, folder);
  const decided = new Map<string, { baseOffset: Offset; isAborted: boolean }>();
  const byLastOffset = new Map<Offset, Batch[]>();
  const undecided = new Map<string, KeptBatch>();
  for (const { name, offset, sizeBytes } of logs.sort((a, b) => a.offset - b.offset)) {
    for (const [id, { baseOffset }] of decided) if (baseOffset < offset) decided.delete(id);
    for (const last of byLastOffset.keys()) if (last < offset) byLastOffset.delete(last);
    const object = new StoredObject(bucket, at, { name, baseOffset: offset, sizeBytes });
    const { footer } = await object.describe();
    for (const blocks of footer === undefined ? [undefined] : inReads(footer.blocks)) {
      const chunks = await (blocks === undefined
        ? object.salvage(`the end of object ${bucket.keyOf(at, name)} is damaged`)
        : object.blocks(blocks));
      for (const { damage } of chunks) if (damage !== undefined) onDamage(damage);
      for (const batch of chunks.flatMap(({ batches }) => batches)) {
        const { header } = batch;
        const id = `${header.baseOffset} ${header.leaderEpoch} ${header.crc}`;
        if (isControl(header) || header.recordsCount === 0) continue;
        // Only a commit is final: one history may have aborted what another has committed.
        if (decided.get(id)?.isAborted === false) continue;
        const earlier = byLastOffset.get(lastOffset(header)) ?? [];
        byLastOffset.set(lastOffset(header), earlier);
        const state = stateOf(header, footer);
        // Only a restore point's tail, which no manifest lists, is uploaded before its transactions end.
        if (state === "unknown" || (state === "open" && !(await isListed(name)))) {
          if (!decided.has(id)) undecided.set(id, { ...batch, outcome: "undecided", earlier });
          continue;
        }
        decided.set(id, { baseOffset: header.baseOffset, isAborted: state === "aborted" });
        undecided.delete(id);
        if (state === "aborted") continue;
        yield { ...batch, outcome: "committed", earlier: [...earlier] };
        earlier.push(batch);
      }
    }
  }
  yield* undecided.values();
}

/** `open`: the batch's transaction has no marker in the object. */
function stateOf(
  header: BatchHeader,
  footer: Footer | undefined,
): "committed" | "aborted" | "open" | "unknown" {
  if (!isTransactional(header)) return "committed";
  if (footer === undefined) return "unknown";
  const { baseOffset, producerId } = header;
  const isAborted = footer.aborted.some(
    (one) =>
      one.producerId === producerId &&
      one.firstOffset <= baseOffset &&
      baseOffset < one.markerOffset,
  );
  if (isAborted) return "aborted";
  const start = footer.producers.find((one) => one.producerId === producerId)?.transactionStart;
  return start !== undefined && start <= baseOffset ? "open" : "committed";
}

/** Whether a manifest lists an object. It reads the newest ones first, and each at most once. */
function manifestSearch(
  bucket: Bucket,
  at: TopicPartition,
  folder: readonly FolderObject[],
): (name: string) => Promise<boolean> {
  const unread = folder.filter(({ name }) => name.endsWith(".manifest"));
  const listed = new Set<string>();
  return async (name) => {
    while (!listed.has(name) && unread.length > 0) {
      const { objects } = await readListed(bucket, at, unread.pop()!.name);
      for (const object of objects) listed.add(object.name);
    }
    return listed.has(name);
  };
}
