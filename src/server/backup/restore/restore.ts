/**
 * Restores a cluster or one topic. This runs in the command: it reads the store and sends batches to the
 * leaders, so the target needs no store, and no broker opens a URL that a client names.
 */

import { validateConfigValue } from "../../../core/config/definitions.ts";
import { topicByName } from "../../../core/metadata/image.ts";
import { MIN_INSYNC_REPLICAS } from "../../../core/metadata/image-configs.ts";
import type {
  RestoredSettings,
  RestoreSource,
  RunningRestore,
  StartedTopic,
} from "../../../core/metadata/restores.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { PointSummary } from "../../../core/tier/restore-point.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { ObjectStore } from "../../../ports/object-store.ts";
import { Semaphore } from "../../concurrency/semaphore.ts";
import {
  checkTopics,
  copyTopics,
  type RestoreLosses,
  type RestoreProgress,
} from "./all-partitions.ts";
import { type ChosenPoint, choosePoint, type PointChoice } from "./choose-point.ts";
import { configureTopics } from "./configure-topics.ts";
import type { Finding } from "./core/findings.ts";
import type { Lack } from "./core/inventory.ts";
import { listed, missingNotes, ownClockNote, retentionNotes } from "./core/notes.ts";
import {
  NO_SETTINGS,
  type PlannedTopic,
  planCluster,
  planTopic,
  settingsOf,
  settingsRequests,
  topicRequests,
} from "./core/plan.ts";
import type { CopyContext } from "./partition-copy.ts";
import { queueHolds } from "./queue-holds.ts";
import { READS_AT_ONCE_COUNT } from "./read-ahead.ts";
import type { RestoreTarget } from "./target.ts";

export type { RestoreProgress };

export interface RestoreOptions extends PointChoice {
  /** The name of a single topic in the target. Default: its name in the point. */
  readonly as?: string | undefined;
  /** Settings that replace those of the single topic, or of all topics but the cluster's own. */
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
  readonly limitsCount: number;
  /** What earlier points have and this one lacks. */
  readonly lacks: readonly Lack[];
  /** The offsets that are past the retention of their restored topic. */
  readonly expiring: readonly Finding[];
  /** The lost offsets that are known without downloading every object. */
  readonly missing: readonly Finding[];
  readonly notes: readonly string[];
}

export interface RestoreResult extends RestoreLosses {
  /** The warnings that the plan did not have. */
  readonly notes: readonly string[];
}

export interface PreparedRestore {
  readonly plan: RestorePlan;
  run(onProgress?: (progress: RestoreProgress) => void): Promise<RestoreResult>;
}

export interface RestoreContext extends Pick<CopyContext, "ports" | "target"> {
  readonly store: ObjectStore;
}

/** Checks the point, its objects and the target, and changes nothing. */
export async function prepareRestore(
  context: RestoreContext,
  options: RestoreOptions,
): Promise<PreparedRestore> {
  const { target } = context;
  const { allowMissing: allowsMissing = false, configs: changes = {} } = options;
  for (const [key, value] of Object.entries(changes)) validateConfigValue("topic", key, value);
  const store = withReadLimit(context.store);
  const { clusterId, restores } = await target.ask("describe-restores", {});
  const { clock, codecs } = context.ports;
  const ports = { clock, codecs };
  const running = restoreOf(restores, options)?.source;
  // Newer points may have appeared since an interrupted restore began.
  const isOpen =
    options.point === undefined && [undefined, running?.clusterId].includes(options.clusterId);
  const choice = running && isOpen ? { clusterId: running.clusterId, point: running.point } : {};
  const point = await choosePoint(store, ports.codecs.crc32c, clusterId, { ...options, ...choice });
  const { bucket, image, summary } = point;
  const source = { clusterId: bucket.clusterId, point: summary.id, topic: options.topic ?? null };
  const isSingle = options.topic !== undefined;
  const planned = isSingle ? [single(point, options)] : planCluster(point);
  const settings = isSingle ? NO_SETTINGS : settingsOf(image);
  const start = async (some: readonly PlannedTopic[], validateOnly: boolean) => {
    const request = { source, nextProducerId: image.nextProducerId, validateOnly };
    const { nowMs, started } = await startTopics(target, some, request);
    // The target expires records and group offsets by its own time, whatever this machine's clock says.
    ports.clock = nowMs ? clockSetTo(nowMs, clock) : clock;
    return started;
  };
  // The minimum ISR depends on the replication factor in this answer, so a second call checks it.
  const checked = await start(planned.map(withoutMinIsr), true);
  const configured = await configureTopics(target, {
    point,
    topics: planned,
    checked,
    clusterConfigs: settings.configs,
    changes,
    isSingle,
  });
  const { effective, outdated, topics } = configured;
  await start(topics, true);
  const reading = { ports, target, bucket, allowsMissing };
  const found = await checkTopics(reading, configured, checked, () =>
    queueHolds(reading, image, configured),
  );
  const isCompacted = (name: string): boolean =>
    effective.get(name)!.cleanupPolicy.includes("compact");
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
    limitsCount: settings.limits?.length ?? 0,
    lacks: point.lacks,
    expiring: found.expiring,
    missing: found.missing,
    notes: [
      ...point.notes,
      ...configured.notes,
      ...(isSingle || ports.clock !== clock ? [] : [ownClockNote(clock.wallMs())]),
      ...retentionNotes(found.expiring),
      ...listed(
        "the records of lost manifests are found by the names of their objects; if one of those is lost too, an older copy may take its place, and deleted keys may be back",
        found.rebuilt,
      ),
      ...missingNotes(found.missing, isCompacted),
    ],
  };
  return {
    plan,
    async run(onProgress = () => undefined) {
      const started = await start(topics, false);
      await target.alterTopics(outdated, changes);
      const created = topics.map((one) => {
        const { gaps, topicId } = started.get(one.name)!;
        return { ...one, gaps, topicId };
      });
      const losses = await copyTopics(
        { ports, target, bucket, allowsMissing, topics: created },
        { ...found, noteGaps: (topic) => start([topic], false), onProgress },
      );
      // A topic that was deleted meanwhile would be created again, empty.
      for (const [name, { topicId }] of await start(topics.map(withoutMinIsr), true)) {
        if (topicId === started.get(name)?.topicId) continue;
        const message = `topic ${name} was deleted during the restore; run the command again`;
        throw new OttlaError("RESTORE_REFUSED", message);
      }
      const skipped = await finish(target, settings, created[0]?.topicId ?? null);
      const notes = missingNotes(losses.missing, isCompacted).filter(
        (note) => !plan.notes.includes(note),
      );
      return { ...losses, notes: [...notes, ...skipped] };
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
  return { ...topic, name: options.as ?? topic.name };
}

function withoutMinIsr(topic: PlannedTopic): PlannedTopic {
  return { ...topic, configs: { ...topic.configs, [MIN_INSYNC_REPLICAS]: "1" } };
}

function clockSetTo(nowMs: number, clock: Clock): Clock {
  const originMs = nowMs - clock.monotonicMs();
  return { monotonicMs: () => clock.monotonicMs(), wallMs: () => originMs + clock.monotonicMs() };
}

/** Reads wait here and not in the store, where their deadlines would be running. */
function withReadLimit(store: ObjectStore): ObjectStore {
  const reads = new Semaphore(READS_AT_ONCE_COUNT);
  return {
    url: store.url,
    get: (key, range) => reads.run(() => store.get(key, range)),
    list: store.list.bind(store),
    folders: store.folders.bind(store),
    put: store.put.bind(store),
    delete: store.delete.bind(store),
  };
}

async function startTopics(
  target: RestoreTarget,
  topics: readonly PlannedTopic[],
  request: { source: RestoreSource; nextProducerId: number; validateOnly: boolean },
): Promise<{ started: ReadonlyMap<string, StartedTopic>; nowMs: number | undefined }> {
  let nowMs: number | undefined;
  const started = new Map<string, StartedTopic>();
  for (const some of topicRequests(topics)) {
    const reply = await target.ask("start-restore", { ...request, topics: some });
    for (const topic of reply.topics) started.set(topic.name, topic);
    nowMs = reply.nowMs;
  }
  return { started, nowMs };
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
