/**
 * U1: a replica of a tiered partition drops only records that are in committed objects or below the log
 * start, and those objects have no gap.
 * U2: a committed object holds the batches that the replicas stored, and no other in place of an
 * acknowledged one.
 * U3: no broker deletes an object that a tiered partition's committed manifest names.
 * Sources: KIP-405, KAFKA-15351, KAFKA-16511.
 */
import { type RemoteLog, remoteLogOf } from "../../../../src/core/metadata/remote-logs.ts";
import { type Offset, partitionKey } from "../../../../src/core/model/ids.ts";
import { splitBatches } from "../../../../src/core/record/batch.ts";
import { type DocumentKind, decodeDocument } from "../../../../src/core/tier/document.ts";
import { partitionFolder } from "../../../../src/core/tier/keys.ts";
import type { Manifest, ObjectEntry, Page } from "../../../../src/core/tier/manifest.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { isRestOf } from "../../observers/logs/trimmed-batches.ts";
import { parsePartitionKey } from "../../observers/partition-keys.ts";
import { PositionMap } from "../../observers/position-map.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

const KEPT = "U1 a record is local or in a committed object";
const EQUAL = "U2 objects equal the committed log";

export function tieredStorage(context: RunContext): Invariant {
  const { bucket } = context;
  if (bucket === undefined) return {};
  const { objects } = bucket;
  const stored = new PositionMap<Uint8Array>();
  /** By partition. Earlier batches may come from a restore. */
  const firstStored = new Map<string, Offset>();
  /** Checksums by partition and offset. */
  const acknowledged = new Map<string, number>();
  /** The keys that each tiered partition's manifest names, by folder. */
  const named = new Map<string, { readonly key: string; readonly keys: Set<string> }>();

  function tieredLogOf(key: string): RemoteLog | undefined {
    const { topicId, partition } = parsePartitionKey(key);
    const remote = remoteLogOf(context.newestImage(), topicId, partition);
    return remote?.tiered === true ? remote : undefined;
  }

  function read<Value>(kind: DocumentKind, key: string): Value | undefined {
    const bytes = objects.get(key)?.bytes;
    if (bytes !== undefined) return decodeDocument<Value>(kind, key, bytes, crc32c);
    context.fail(KEPT, `${key} is committed and missing`);
    return undefined;
  }

  function checkObject(
    key: string,
    objectKey: string,
    { dataBytes, trimmedOffset = 0 }: ObjectEntry,
  ): void {
    const bytes = objects.get(objectKey)?.bytes;
    if (bytes === undefined) context.fail(KEPT, `${objectKey} is committed and missing`);
    if (bytes === undefined || context.logs.replicas(key)[0]?.originals !== undefined) return;
    for (const batch of splitBatches(bytes.subarray(0, dataBytes))) {
      const { baseOffset, leaderEpoch, crc } = batch.header;
      if (baseOffset < (firstStored.get(key) ?? Number.POSITIVE_INFINITY)) continue;
      const known = stored.get(key, leaderEpoch, baseOffset);
      if (
        known !== undefined &&
        baseOffset < trimmedOffset &&
        isRestOf(known, batch.bytes, trimmedOffset)
      )
        continue;
      if (known === undefined || Buffer.compare(known, batch.bytes) !== 0) {
        context.fail(EQUAL, `${objectKey} has a batch at ${baseOffset} that no replica stored`);
      }
      const isClean = context.newestImage().uncleanElectionsCount === 0;
      if (isClean && (acknowledged.get(`${key} ${baseOffset}`) ?? crc) !== crc) {
        context.fail(EQUAL, `${objectKey} lacks the acknowledged batch at ${baseOffset}`);
      }
    }
  }

  function checkCommit(key: string, folder: string, remote: RemoteLog): void {
    const before = named.get(folder)?.keys;
    if (before?.has(folder + remote.manifest) === true) return;
    const manifest = read<Manifest>("manifest", folder + remote.manifest);
    if (manifest === undefined) return;
    const paged = manifest.pages.flatMap(
      ({ name }) => read<Page>("page", folder + name)?.objects ?? [],
    );
    const entries: ObjectEntry[] = [...paged, ...manifest.objects];
    let end = Math.min(remote.startOffset, entries[0]?.baseOffset ?? remote.startOffset);
    for (const entry of entries) {
      if (entry.baseOffset !== end)
        context.fail(KEPT, `the objects of ${key} have a gap at ${end}`);
      if ((entry.trimmedOffset ?? 0) > remote.startOffset)
        context.fail(KEPT, `${entry.name} of ${key} is trimmed beyond the log start`);
      end = entry.endOffset;
      if (before?.has(folder + entry.name) !== true) checkObject(key, folder + entry.name, entry);
    }
    if (end < remote.endOffset) {
      context.fail(KEPT, `the objects of ${key} end at ${end}, committed is ${remote.endOffset}`);
    }
    const names = [remote.manifest, ...[...manifest.pages, ...entries].map(({ name }) => name)];
    named.set(folder, { key, keys: new Set(names.map((name) => folder + name)) });
  }

  bucket.onChange.push(({ kind, key: objectKey, machine }) => {
    const of = named.get(objectKey.slice(0, objectKey.lastIndexOf("/") + 1));
    if (kind !== "delete" || of === undefined || !of.keys.has(objectKey)) return;
    if (tieredLogOf(of.key) === undefined) return;
    context.fail("U3 no named object is deleted", `${machine} deletes ${objectKey}`);
  });

  return {
    onWritten({ key }, { leaderEpoch, baseOffset, bytes }) {
      firstStored.set(key, Math.min(baseOffset, firstStored.get(key) ?? baseOffset));
      if (stored.get(key, leaderEpoch, baseOffset) !== undefined) return;
      stored.set(key, leaderEpoch, baseOffset, bytes);
    },
    onAcknowledged({ key, baseOffset, crc, acks }) {
      if (acks === -1) acknowledged.set(`${key} ${baseOffset}`, crc);
    },
    onMetadata({ records, after }) {
      for (const record of records) {
        if (record.type !== "remote-log" || after.clusterId === undefined) continue;
        const folder = partitionFolder(after.clusterId, record);
        if (!record.tiered || record.manifest === null) named.delete(folder);
        else checkCommit(partitionKey(record.topicId, record.partition), folder, record);
      }
    },
    onHead(node, key, { logStartOffset, topic }, restored, before) {
      const remote = tieredLogOf(key);
      if (restored || remote === undefined) return;
      if (logStartOffset <= (before?.logStartOffset ?? 0)) return;
      if (logStartOffset <= Math.max(remote.startOffset, remote.endOffset)) return;
      // Without uploads, `retention.*` deletes local records as on any topic.
      const configs = context.newestImage().configs.get(`topic:${topic}`);
      if (configs?.get("remote.storage.enable") !== "true") return;
      if (configs.get("remote.log.copy.disable") === "true") return;
      context.fail(
        KEPT,
        `${node} starts ${key} at ${logStartOffset}, the store has ${remote.startOffset} to ${remote.endOffset}`,
      );
    },
  };
}
