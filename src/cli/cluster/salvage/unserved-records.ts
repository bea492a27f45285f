/** Finds the kept records of an object store that the cluster's consumers cannot read. */
import type { ClusterClient } from "../../../client/cluster/cluster-client.ts";
import type { Admin } from "../../../client/index.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset, PartitionIndex, TopicId } from "../../../core/model/ids.ts";
import { lastOffset } from "../../../core/record/batch.ts";
import type { RemovedRecords } from "../../../mirror/cuts/removed-records.ts";
import type { Page, Side } from "../../../mirror/verify/side.ts";
import type { ObjectStore } from "../../../ports/object-store.ts";
import { Bucket } from "../../../server/tiering/bucket.ts";
import { keptBatches, keptPartitions } from "../../../server/tiering/kept-batches.ts";
import { type LogBatch, recordsOnlyIn } from "../../../server/tiering/rejoin/same-records.ts";
import { keptNotes } from "../../../server/tiering/sweep/kept.ts";
import { targetSide } from "../../mirror/verify-target.ts";

export interface SalvageContext {
  readonly admin: Admin;
  readonly cluster: ClusterClient;
  readonly store: ObjectStore;
  readonly write: RemovedRecords["write"];
}

export interface SalvagedTopic {
  readonly name: string | null;
  readonly topicId: TopicId;
  /** The name of its files: the topic's id, if the cluster shows no such topic. */
  readonly savedAs: string;
  committedCount: number;
  undecidedCount: number;
  readonly notes: readonly {
    readonly key: string;
    readonly reason: string;
    readonly mayBeOfClone: boolean;
  }[];
  readonly damage: string[];
}

/** `only` is a topic's name or id. */
export async function salvage(
  { admin, cluster, store, write }: SalvageContext,
  only?: string,
): Promise<SalvagedTopic[]> {
  const { codecs } = cluster.environment;
  const { clusterId } = await admin.describeCluster();
  if (!(await store.folders("")).includes(clusterId)) {
    const message = `${store.url} has no folder of cluster ${clusterId}; give this cluster's remote.log.storage.url`;
    throw new OttlaError("INVALID_CONFIG", message);
  }
  const bucket = new Bucket(store, clusterId, codecs.crc32c);
  const allNotes = await keptNotes(bucket);
  const topics = new Map((await admin.listTopics()).map((topic) => [topic.id, topic]));
  const results: SalvagedTopic[] = [];
  for (const topicId of new Set(allNotes.map((note) => note.topicId))) {
    const notes = allNotes.filter((note) => note.topicId === topicId);
    const topic = topics.get(topicId);
    const name = topic?.name ?? notes.find((note) => note.name !== undefined)?.name ?? null;
    if (only !== undefined && only !== name && only !== topicId) continue;
    const result: SalvagedTopic = {
      name,
      topicId,
      savedAs: topic?.name ?? encodeURIComponent(topicId),
      committedCount: 0,
      undecidedCount: 0,
      notes: notes.map(({ key, reason, mayBeOfClone = false }) => ({ key, reason, mayBeOfClone })),
      damage: [],
    };
    results.push(result);
    for (const at of await keptPartitions(bucket, topicId, notes)) {
      const servedAt =
        topic?.partitions[at.partition] &&
        (await servedBatches(targetSide(cluster, { name: topic.name, topicId }), at.partition));
      for await (const batch of keptBatches(bucket, at, (message) => result.damage.push(message))) {
        const served = (await servedAt?.(lastOffset(batch.header))) ?? [];
        const records = await recordsOnlyIn(batch, [...served, ...batch.earlier], codecs);
        if (records.length === 0) continue;
        await write(result.savedAs, at.partition, batch.outcome, records);
        result[`${batch.outcome}Count`] += records.length;
      }
    }
  }
  if (only !== undefined && results.length === 0)
    throw new OttlaError(
      "UNKNOWN_TOPIC_OR_PARTITION",
      `no note in ${store.url} names topic ${only}`,
    );
  return results;
}

/** The batch that ends at an offset, if a `read_committed` consumer gets it. */
async function servedBatches(
  side: Side,
  partition: PartitionIndex,
): Promise<(offset: Offset) => Promise<LogBatch[]>> {
  const { start, stable } = (await side.bounds([partition]))[0]!;
  let page = { from: 0, next: 0, byLastOffset: new Map<number, Page["batches"][number]>() };
  return async (offset) => {
    if (offset < start || offset >= stable) return [];
    if (offset < page.from || offset >= page.next) {
      const { batches, next } = await side.read(partition, offset);
      const byLastOffset = new Map(batches.map((one) => [lastOffset(one.header), one]));
      page = { from: offset, next, byLastOffset };
    }
    const served = page.byLastOffset.get(offset);
    return served === undefined || served.isAborted ? [] : [{ ...served, logStart: start }];
  };
}
