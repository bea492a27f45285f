/**
 * The tiered part of a recovery. The store's catalogs bring back topics and settings. Each leader finds
 * its partition's newest objects by itself, and the plan shows what it will find.
 */

import { compareText } from "../../core/base/text.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { recoveriesOf } from "../../core/metadata/recoveries.ts";
import { isTieredTopic } from "../../core/metadata/remote-settings.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type LeaderEpoch, type Offset, partitionKey } from "../../core/model/ids.ts";
import { dataFolder } from "../../core/tier/keys.ts";
import type { Ports } from "../../ports/ports.ts";
import type { StoredReplica } from "../storage/directory/inventory.ts";
import { inParallel } from "../storage/in-parallel.ts";
import { Bucket } from "../tiering/bucket.ts";
import { listPartition } from "../tiering/partition-folder.ts";
import { findStoredLog } from "../tiering/rejoin/stored-log.ts";
import {
  type KeptNote,
  keepObjects,
  keptNotes,
  keptOf,
  markFork,
  unaccountedTopics,
} from "../tiering/sweep/kept.ts";
import { readForeignTokens, storedTokens } from "../tiering/sweep/tokens.ts";
import { withCatalogTopics } from "./catalog-topics.ts";
import { uncatalogedTopics } from "./uncataloged-topics.ts";
import { withUnknownReplicas } from "./unknown-replicas.ts";

export interface TieredPartition {
  readonly topic: string;
  readonly partition: number;
  /** The end of the tiered records, as this node knows it. */
  readonly knownEndOffset: Offset;
  /** The records that the store has. Null if it has none, or was not read. */
  readonly startOffset: Offset | null;
  readonly endOffset: Offset | null;
  /** Whether the store lacks records that were tiered. */
  readonly hasMissingObjects: boolean;
}

export interface TieredData {
  /** Null without a store. */
  readonly url: string | null;
  /** Why the store could not be read. */
  readonly error: string | null;
  readonly partitions: readonly TieredPartition[];
  /** What the store's catalog changes in the metadata. */
  readonly changes: readonly string[];
  /** Topics whose objects stay in the store without being served. */
  readonly kept: readonly KeptNote[];
}

interface Found {
  readonly image: MetadataImage;
  readonly tiered: TieredData;
  /** The highest leader epoch in each tiered partition's folder. */
  readonly storedEpochs: ReadonlyMap<string, LeaderEpoch>;
}

const PARTITIONS_AT_ONCE_COUNT = 16;

/** Adds to the image what only the disk or the store knows. It writes nothing. */
export async function withFoundTopics(
  ports: Ports,
  config: BrokerConfig,
  before: MetadataImage,
  replicas: readonly StoredReplica[],
): Promise<Found> {
  const bucket = bucketOf(ports, before);
  let error: string | null = null;
  try {
    if (bucket !== undefined) return await readStore(ports, bucket, config, before, replicas);
  } catch (thrown) {
    if (!(thrown instanceof OttlaError) || thrown.code === "NEWER_RELEASE_REQUIRED") throw thrown;
    error = thrown.message;
  }
  const image = withUnknownReplicas(before, replicas, config);
  const partitions = tieredPartitions(image).map(({ row }) => row);
  const tiered = { url: bucket?.store.url ?? null, error, partitions, changes: [], kept: [] };
  return { image, tiered, storedEpochs: new Map() };
}

/** This precedes the new metadata, which accepts the lost cluster's tokens and so lets the sweep run. */
export async function keepUnaccounted(
  ports: Ports,
  image: MetadataImage,
  { error, kept }: TieredData,
): Promise<void> {
  const bucket = bucketOf(ports, image);
  if (bucket === undefined || error !== null || image.remoteTokens.length + kept.length === 0)
    return;
  await markFork(ports, bucket);
  const recovery = recoveriesOf(image).at(-1);
  for (const note of kept) await keepObjects(ports, bucket, { ...note, recovery });
}

function bucketOf({ objects, codecs }: Ports, { clusterId }: MetadataImage): Bucket | undefined {
  return objects && new Bucket(objects, clusterId!, codecs.crc32c);
}

async function readStore(
  { codecs }: Ports,
  bucket: Bucket,
  config: BrokerConfig,
  before: MetadataImage,
  replicas: readonly StoredReplica[],
): Promise<Found> {
  const tokens = await storedTokens(bucket);
  const foreign = await readForeignTokens(bucket, tokens, before);
  const notes = await keptNotes(bucket);
  const topicIds = [...(await bucket.store.folders(dataFolder(bucket.clusterId)))].sort(
    compareText,
  );
  const topics = [...notes.flatMap(({ topic }) => topic ?? []), ...foreign.topics];
  const others = topicIds.filter((id) => !topics.some(({ topicId }) => topicId === id));
  topics.push(...(await uncatalogedTopics(bucket, before, others, foreign)));
  const { image, changes } = withCatalogTopics(before, { topics, tokens, replicas, config });
  // A topic that only the disk knows may have been tiered after the last catalog.
  const isKnown = ([id, { name }]: [string, { name: string }]): boolean =>
    before.topics.has(id) || isTieredTopic(image, name);
  const known = { ...image, topics: new Map([...image.topics].filter(isKnown)) };
  const kept = unaccountedTopics(known, config.properties, { ...foreign, topicIds, notes });

  const onDisk = new Map(replicas.map((one) => [partitionKey(one.topicId, one.partition), one]));
  const storedEpochs = new Map<string, LeaderEpoch>();
  const listed = new Map(topics.map((topic) => [topic.topicId, topic]));
  const returning: string[] = [];
  const all = tieredPartitions(image);
  await inParallel(all, PARTITIONS_AT_ONCE_COUNT, async (one) => {
    const { at, committed, row } = one;
    const key = partitionKey(at.topicId, at.partition);
    const folder = await listPartition(bucket, at);
    storedEpochs.set(key, folder.at(-1)?.leaderEpoch ?? 0);
    const { isKept, keptFrom } = keptOf(notes, at, recoveriesOf(before).at(-1));
    const search = { bucket, codecs, at, folder, committed, isKept, keptFrom };
    const { objects = [], ...log } = (await findStoredLog(search)) ?? NO_LOG;
    const knownStart = committed?.startOffset ?? 0;
    const startOffset = Math.max(
      log.startOffset,
      log.deletedBelow ?? 0,
      Math.min(knownStart, keptFrom ?? knownStart),
    );
    const endOffset = Math.max(startOffset, log.endOffset);
    const names = new Set(folder.map(({ name }) => name));
    const localStart = committed?.tiered === true ? (onDisk.get(key)?.logStartOffset ?? 0) : 0;
    const hasMissingObjects =
      endOffset < Math.max(row.knownEndOffset, localStart) ||
      objects.some((object) => object.endOffset > startOffset && !names.has(object.name));
    const name = `${row.topic}-${at.partition}`;
    const listedStart = listed.get(at.topicId)?.startOffsets[at.partition] ?? 0;
    if (listedStart > startOffset)
      returning.push(`Deleted records of ${name} before offset ${listedStart} may return.`);
    one.row = {
      ...row,
      ...(startOffset < endOffset && { startOffset, endOffset }),
      hasMissingObjects,
    };
  });
  const partitions = all.map(({ row }) => row);
  const tiered = {
    url: bucket.store.url,
    error: null,
    partitions,
    changes: [...changes, ...returning.sort(compareText)],
    kept,
  };
  return { image, tiered, storedEpochs };
}

const NO_LOG = { objects: undefined, startOffset: 0, deletedBelow: 0, endOffset: 0 };

function tieredPartitions(image: MetadataImage) {
  const topics = [...image.topics.values()].filter(({ name }) => isTieredTopic(image, name));
  return topics.flatMap(({ id: topicId, name: topic, partitions }) =>
    partitions.map((_, partition) => {
      const committed = image.remoteLogs.get(topicId)?.get(partition);
      const knownEndOffset = committed?.tiered === true ? committed.endOffset : 0;
      const unread = { startOffset: null, endOffset: null, hasMissingObjects: false };
      const row: TieredPartition = { topic, partition, knownEndOffset, ...unread };
      return { at: { topicId, partition }, committed, row };
    }),
  );
}
