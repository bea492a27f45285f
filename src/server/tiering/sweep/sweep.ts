/** One pass over the store. It deletes what no remote log of an image, restore point or note names. */

import type { MetadataImage } from "../../../core/metadata/image.ts";
import { awaitsStore } from "../../../core/metadata/recoveries.ts";
import { remoteLogOf } from "../../../core/metadata/remote-logs.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { partitionKey, type TopicId, type TopicPartition } from "../../../core/model/ids.ts";
import { dataFolder, partitionFolder, timeOfPointId } from "../../../core/tier/keys.ts";
import { isSettled, manifestsToRead, strayMarks } from "../../../core/tier/sweep-rules.ts";
import { inParallel } from "../../storage/in-parallel.ts";
import type { Bucket } from "../bucket.ts";
import { hasForkSince, isAccountedFor, keptNotes } from "./kept.ts";

export interface SweepOptions {
  readonly bucket: Bucket;
  /** No backup was running in it, and it was current after `topicIds` were listed. */
  readonly image: MetadataImage;
  readonly properties: ReadonlyMap<string, string>;
  readonly topicIds: readonly TopicId[];
  readonly isStopped: () => boolean;
  readonly remove: (key: string) => Promise<void>;
  /** The sweep skips the partition and goes on, unless this throws. */
  readonly onError: (error: unknown) => void;
}

const DELETES_AT_ONCE_COUNT = 8;

export async function sweep(options: SweepOptions): Promise<void> {
  const { bucket } = options;
  const pointIds = await bucket.contentsIds();
  const inPoints = await namesInPoints(bucket, pointIds);
  const isForked = pointIds.length > 0 && (await hasForkSince(bucket, timeOfPointId(pointIds[0]!)));
  const allNotes = await keptNotes(bucket);
  for (const note of allNotes) {
    if (isAccountedFor(options.image, note, options.properties)) await options.remove(note.key);
  }
  for (const topicId of options.topicIds) {
    const notes = allNotes.filter((note) => note.topicId === topicId);
    if (notes.some(({ objects }) => objects === undefined)) continue;
    for (const folder of await bucket.store.folders(`${dataFolder(bucket.clusterId)}${topicId}/`)) {
      if (options.isStopped()) return;
      if (!/^(0|[1-9]\d*)$/.test(folder)) continue;
      const at = { topicId, partition: Number(folder) };
      if (options.image.topics.has(topicId) && awaitsStore(options.image, at)) continue;
      const roots = new Set(inPoints.get(partitionKey(topicId, at.partition)));
      const current = remoteLogOf(options.image, topicId, at.partition);
      if (current !== undefined) roots.add(current.manifest);
      const own = notes.filter(({ partition }) => partition === at.partition);
      const kept = new Set(own.flatMap(({ objects = [] }) => objects));
      await sweepPartition(options, at, { roots, kept, isForked }).catch(options.onError);
    }
  }
}

/** The manifests and tail objects of all restore points, by partition. A summary may be stored late, so contents count. */
async function namesInPoints(
  bucket: Bucket,
  ids: readonly string[],
): Promise<Map<string, Set<string>>> {
  const names = new Map<string, Set<string>>();
  for (const id of ids) {
    const contents = await bucket.readContents(id).catch(async (error: unknown) => {
      const isDamaged = error instanceof OttlaError && error.code === "REMOTE_OBJECT_DAMAGED";
      // It may have expired since it was listed. If not, any object may be one that it names.
      if (!isDamaged || (await bucket.contentsIds()).includes(id)) throw error;
      return undefined;
    });
    for (const { topicId, partition, manifest, tail } of contents?.partitions ?? []) {
      const key = partitionKey(topicId, partition);
      const own = names.get(key) ?? new Set<string>();
      names.set(key, own);
      if (manifest !== null) own.add(manifest);
      for (const { name } of tail) own.add(name);
    }
  }
  return names;
}

interface Needed {
  readonly roots: ReadonlySet<string>;
  readonly kept: ReadonlySet<string>;
  /** `manifestsToRead` holds only for the manifests of one history. */
  readonly isForked: boolean;
}

async function sweepPartition(
  { bucket, image, isStopped, remove }: SweepOptions,
  at: TopicPartition,
  { roots, kept, isForked }: Needed,
): Promise<void> {
  const folder = partitionFolder(bucket.clusterId, at);
  const garbage = new Set<string>();
  const names = new Set(await bucket.names(folder));
  for (const name of names) {
    if (!roots.has(name) && !kept.has(name) && isSettled(image, at, name)) garbage.add(name);
  }
  const readPages = new Set<string>();
  const readManifests = new Set<string>();
  const keep = async (manifest: string): Promise<void> => {
    if (readManifests.has(manifest)) return;
    readManifests.add(manifest);
    const { pages, objects } = await bucket.readManifest(at, manifest);
    for (const { name } of objects) garbage.delete(name);
    for (const page of pages) {
      if (readPages.has(page.name)) continue;
      readPages.add(page.name);
      garbage.delete(page.name);
      for (const { name } of (await bucket.readPage(at, page.name)).objects) garbage.delete(name);
    }
  };
  const manifests = [...roots].filter((name) => name.endsWith(".manifest"));
  // If a tiered log's manifest is lost, its leader needs the other objects to find the records.
  const current = remoteLogOf(image, at.topicId, at.partition);
  if (current?.tiered === true && garbage.size > 0) await keep(current.manifest);
  // The newest manifest usually names all objects, and then no other one is read.
  const newest = manifestsToRead(manifests, garbage).at(-1);
  if (newest !== undefined) await keep(newest);
  for (const manifest of manifestsToRead(manifests, garbage)) await keep(manifest);
  if (isForked && [...garbage].some((name) => !name.endsWith(".manifest"))) {
    for (const manifest of manifests) await keep(manifest);
  }
  await inParallel([...garbage, ...strayMarks(names)], DELETES_AT_ONCE_COUNT, async (name) => {
    if (!isStopped()) await remove(folder + name);
  });
}
