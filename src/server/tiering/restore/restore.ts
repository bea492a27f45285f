/**
 * Restores a cluster or one topic. This runs in the command: it reads the store and sends batches to the
 * leaders, so the target needs no store, and no broker opens a URL that a client names.
 */
import { configNumber } from "../../../config/values.ts";
import { topicByName } from "../../../core/metadata/image.ts";
import { configResource, MIN_INSYNC_REPLICAS } from "../../../core/metadata/image-configs.ts";
import type {
  RestoredSettings,
  RestoreSource,
  RunningRestore,
  StartedTopic,
} from "../../../core/metadata/restores.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { OFFSETS_TOPIC } from "../../../core/model/internal-topics.ts";
import type { PointSummary } from "../../../core/tier/restore-point.ts";
import type { ObjectStore } from "../../../ports/object-store.ts";
import { inParallel } from "../../storage/in-parallel.ts";
import { checkObjects } from "./backup-reader.ts";
import { type ChosenPoint, choosePoint, type PointChoice } from "./choose-point.ts";
import {
  NO_SETTINGS,
  type PlannedTopic,
  planCluster,
  planTopic,
  settingsOf,
  settingsRequests,
  topicRequests,
} from "./core/plan.ts";
import { type CopyContext, copyPartition } from "./partition-copy.ts";
import type { RestoreTarget } from "./target.ts";

/** Each holds up to about 20 MiB. */
const PARTITIONS_AT_ONCE_COUNT = 8;
const NAMED_TOPICS_COUNT = 5;

export interface RestoreOptions extends PointChoice {
  /** The name of a single topic in the target. Default: its name in the point. */
  readonly as?: string | undefined;
  /** Settings that replace those of a single topic. */
  readonly configs?: Readonly<Record<string, string>> | undefined;
}

export interface RestorePlan {
  readonly point: PointSummary;
  readonly isResumed: boolean;
  readonly topics: readonly {
    readonly name: string;
    readonly partitionsCount: number;
    readonly replicationFactor: number;
    readonly sizeBytes: number;
  }[];
  readonly usersCount: number;
  readonly aclsCount: number;
  readonly quotasCount: number;
  readonly notes: readonly string[];
}

export interface RestoreProgress {
  readonly partitionsDone: number;
  readonly partitionsTotal: number;
  /** Estimated from offsets within a partition. */
  readonly bytesDone: number;
  readonly bytesTotal: number;
}

export interface PreparedRestore {
  readonly plan: RestorePlan;
  /** Resolves with one sentence for each setting that was left out. */
  run(onProgress?: (progress: RestoreProgress) => void): Promise<readonly string[]>;
}

export interface RestoreContext extends Pick<CopyContext, "ports" | "target"> {
  readonly store: ObjectStore;
}

/** Checks the point, its objects and the target, and changes nothing. */
export async function prepareRestore(
  context: RestoreContext,
  options: RestoreOptions,
): Promise<PreparedRestore> {
  const { ports, store, target } = context;
  const { clusterId, restores } = await target.ask("describe-restores", {});
  const running = restoreOf(restores, options)?.source;
  // Newer points may have appeared since an interrupted restore began.
  const isOpen = options.point === undefined && options.clusterId === undefined;
  const choice = running && isOpen ? { clusterId: running.clusterId, point: running.point } : {};
  const point = await choosePoint(store, ports.codecs.crc32c, clusterId, { ...options, ...choice });
  const { bucket, image, summary } = point;
  const source = { clusterId: bucket.clusterId, point: summary.id, topic: options.topic ?? null };
  const topics = options.topic === undefined ? planCluster(point) : [single(point, options)];
  const settings = options.topic === undefined ? settingsOf(image) : NO_SETTINGS;
  const start = (validateOnly: boolean) =>
    startTopics(target, topics, { source, nextProducerId: image.nextProducerId, validateOnly });
  const checked = await start(true);
  const backups = topics.flatMap((topic) => topic.backups.flatMap((backup) => backup ?? []));
  await untilFailure(backups, (backup) => checkObjects(bucket, backup));
  const plan: RestorePlan = {
    point: summary,
    isResumed: running !== undefined,
    topics: topics.map(({ name, partitionsCount, sizeBytes }) => {
      const { replicationFactor } = checked.get(name)!;
      return { name, partitionsCount, replicationFactor, sizeBytes };
    }),
    usersCount: settings.users.length,
    aclsCount: settings.acls.length,
    quotasCount: settings.quotas.length,
    notes: [...point.notes, ...topicNotes(point, topics, checked, ports.clock.wallMs())],
  };
  return {
    plan,
    async run(onProgress = () => undefined) {
      const started = await start(false);
      const created = topics.map((one) => ({ ...one, topicId: started.get(one.name)!.topicId }));
      await copyTopics({ ports, target, bucket, topics: created }, onProgress);
      // A topic that was deleted meanwhile would be created again, empty.
      for (const [name, { topicId }] of await start(true)) {
        if (topicId === started.get(name)?.topicId) continue;
        const message = `topic ${name} was deleted during the restore; run the command again`;
        throw new OttlaError("RESTORE_REFUSED", message);
      }
      return await finish(target, settings, created[0]?.topicId ?? null);
    },
  };
}

/** Deletes the topics of an unfinished restore, and resolves with their number. */
export async function cancelRestore(
  target: RestoreTarget,
  options: Pick<RestoreOptions, "topic" | "as">,
): Promise<number> {
  const running = restoreOf((await target.ask("describe-restores", {})).restores, options);
  if (running === undefined) {
    const name = options.as ?? options.topic;
    const what = name === undefined ? "the cluster" : `topic ${name}`;
    throw new OttlaError("RESTORE_REFUSED", `${what} is not being restored`);
  }
  return (await target.ask("cancel-restore", { topicId: running.topicId })).topicsCount;
}

function restoreOf(
  restores: readonly RunningRestore[],
  options: Pick<RestoreOptions, "topic" | "as">,
): RunningRestore | undefined {
  const wanted = options.as ?? options.topic;
  return restores.find(({ name, source }) => wanted === (source.topic === null ? undefined : name));
}

function single(point: ChosenPoint, options: RestoreOptions): PlannedTopic {
  const topic = planTopic(point, topicByName(point.image, options.topic!)!);
  return {
    ...topic,
    name: options.as ?? topic.name,
    configs: { ...topic.configs, ...options.configs },
  };
}

async function startTopics(
  target: RestoreTarget,
  topics: readonly PlannedTopic[],
  request: { source: RestoreSource; nextProducerId: number; validateOnly: boolean },
): Promise<ReadonlyMap<string, StartedTopic>> {
  const started = new Map<string, StartedTopic>();
  for (const some of topicRequests(topics)) {
    const reply = await target.ask("start-restore", { ...request, topics: some });
    for (const topic of reply.topics) started.set(topic.name, topic);
  }
  return started;
}

async function copyTopics(
  context: Omit<CopyContext, "checkRunning">,
  onProgress: (progress: RestoreProgress) => void,
): Promise<void> {
  const partitions = context.topics
    .flatMap((topic) =>
      topic.backups.map((backup, index) => ({ topic, index, sizeBytes: backup?.sizeBytes ?? 0 })),
    )
    .sort((left, right) => right.sizeBytes - left.sizeBytes);
  const progress = {
    partitionsDone: 0,
    partitionsTotal: partitions.length,
    bytesDone: 0,
    bytesTotal: partitions.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  };
  await untilFailure(partitions, async ({ topic, index, sizeBytes }, checkRunning) => {
    let counted = 0;
    await copyPartition({ ...context, checkRunning }, topic, index, (fraction) => {
      const bytes = Math.round(fraction * sizeBytes);
      progress.bytesDone += bytes - counted;
      counted = bytes;
      onProgress({ ...progress });
    });
    progress.partitionsDone++;
    onProgress({ ...progress });
  });
}

async function finish(
  target: RestoreTarget,
  settings: RestoredSettings,
  topicId: string | null,
): Promise<string[]> {
  const requests = settingsRequests(settings);
  const skipped: string[] = [];
  for (const some of requests) {
    const request = { ...some, topicId: some === requests.at(-1) ? topicId : null };
    skipped.push(...(await target.ask("finish-restore", request)).skipped);
  }
  return skipped;
}

/** After the first failure, the other work stops at its next `checkRunning`. Then that one is thrown. */
async function untilFailure<Item>(
  items: readonly Item[],
  work: (item: Item, checkRunning: () => void) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  const checkRunning = (): void => {
    if (failures.length > 0) throw failures[0];
  };
  await inParallel(items, PARTITIONS_AT_ONCE_COUNT, async (item) => {
    if (failures.length > 0) return;
    await work(item, checkRunning).catch((thrown: unknown) => failures.push(thrown));
  });
  checkRunning();
}

function topicNotes(
  { image, summary }: ChosenPoint,
  topics: readonly PlannedTopic[],
  started: ReadonlyMap<string, StartedTopic>,
  nowMs: number,
): string[] {
  const allBrokers = image.configs.get(configResource("broker", ""));
  const setting = ({ configs }: PlannedTopic, key: string): number => {
    const topic = new Map(Object.entries(configs));
    return configNumber("topic", key, { topic, allBrokers, properties: new Map() });
  };
  const factorOf = ({ name }: PlannedTopic): number => started.get(name)!.replicationFactor;
  const note = (applies: (topic: PlannedTopic) => boolean, sentence: string): string[] => {
    const names = topics.filter(applies).map(({ name }) => name);
    const more = names.length - NAMED_TOPICS_COUNT;
    const shown = names.slice(0, NAMED_TOPICS_COUNT).join(", ");
    return names.length === 0
      ? []
      : [`${sentence}: ${shown}${more > 0 ? ` and ${more} more` : ""}`];
  };
  const isLowered = (topic: PlannedTopic): boolean => factorOf(topic) < topic.replicationFactor;
  const expires = (topic: PlannedTopic): boolean => {
    const deletes = topic.configs["cleanup.policy"]?.includes("delete") ?? true;
    const retentionMs = setting(topic, "retention.ms");
    const isOld = retentionMs >= 0 && retentionMs < nowMs - summary.createdMs;
    return deletes && isOld && topic.sizeBytes > 0 && topic.name !== OFFSETS_TOPIC;
  };
  return [
    ...note(isLowered, "the replication factor is lowered to the number of brokers"),
    ...note(
      (topic) => isLowered(topic) && factorOf(topic) < setting(topic, MIN_INSYNC_REPLICAS),
      "the effective min.insync.replicas is lowered to the replication factor",
    ),
    ...note(
      ({ backups }) => backups.includes(undefined),
      "topics without records in the point are created empty",
    ),
    ...note(
      expires,
      "the point is older than retention.ms, so retention will delete the records of",
    ),
  ];
}
