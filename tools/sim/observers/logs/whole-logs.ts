/** The logs of a topic as a consumer would read them: the object store's part, then the leader's disk. */
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { type RemoteLog, remoteLogOf } from "../../../../src/core/metadata/remote-logs.ts";
import { NONE, type Offset, partitionKey } from "../../../../src/core/model/ids.ts";
import { splitBatches } from "../../../../src/core/record/batch.ts";
import { decodeDocument } from "../../../../src/core/tier/document.ts";
import { partitionFolder } from "../../../../src/core/tier/keys.ts";
import type { Manifest, Page } from "../../../../src/core/tier/manifest.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { parsePartitionKey } from "../partition-keys.ts";
import type { RunContext } from "../run-context.ts";
import type { ObservedBatch } from "./observed-batch.ts";
import { observed } from "./observed-logs.ts";

export interface WholeLog {
  /** `<topicId>-<partition>` */
  readonly key: string;
  readonly partition: number;
  readonly batches: readonly ObservedBatch[];
  readonly endOffset: Offset;
}

/** Leaves out the partitions that have no leader. */
export function wholeLogs(context: RunContext, name: string): readonly WholeLog[] {
  const topic = topicByName(context.newestImage(), name);
  if (topic === undefined) return [];
  return topic.partitions.flatMap(({ leader }, partition) => {
    if (leader === NONE) return [];
    const key = partitionKey(topic.id, partition);
    const local = context.logs.log(context.nodeOf(leader), key)?.batches ?? [];
    const localStart = local[0]?.baseOffset ?? Number.POSITIVE_INFINITY;
    const remote = tieredBatches(context, key);
    const batches = [...remote.filter(({ endOffset }) => endOffset <= localStart), ...local];
    return { key, partition, batches, endOffset: batches.at(-1)?.endOffset ?? 0 };
  });
}

const DECODED = new WeakMap<RemoteLog, readonly ObservedBatch[]>();

/** The batches in a tiered partition's committed objects. */
export function tieredBatches(context: RunContext, key: string): readonly ObservedBatch[] {
  const { topicId, partition } = parsePartitionKey(key);
  const image = context.newestImage();
  const remote = remoteLogOf(image, topicId, partition);
  if (remote?.tiered !== true || image.clusterId === undefined) return [];
  const known = DECODED.get(remote);
  if (known !== undefined) return known;
  const folder = partitionFolder(image.clusterId, { topicId, partition });
  // U1 and U3 check that these objects exist.
  const read = (name: string): Uint8Array => context.bucket!.objects.get(folder + name)!.bytes;
  const { manifest } = remote;
  const { pages, objects } = decodeDocument<Manifest>("manifest", manifest, read(manifest), crc32c);
  const batches = pages
    .flatMap(({ name }) => decodeDocument<Page>("page", name, read(name), crc32c).objects)
    .concat(objects)
    .flatMap(({ name, dataBytes }) => [...splitBatches(read(name).subarray(0, dataBytes))])
    .map(({ bytes }) => observed(folder, bytes));
  DECODED.set(remote, batches);
  return batches;
}
