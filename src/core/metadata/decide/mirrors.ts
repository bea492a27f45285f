/** Creates, updates and switches mirrors. The copier drives them, and may repeat every request. */

import { compareText } from "../../base/text.ts";
import { OttlaError } from "../../model/errors.ts";
import type { TopicId } from "../../model/ids.ts";
import { isInternalTopic, SCHEDULED_TOPIC } from "../../model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../model/schemas-topic.ts";
import { DEMOTED_ORIGIN, LOCAL_ORIGIN, withOrigin } from "../../security/acl/binding.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../image.ts";
import type { ItemError } from "../item-error.ts";
import {
  type DescribedMirror,
  type FollowedTopic,
  type MirrorProgressRecord,
  type MirrorRequests,
  mirrorOf,
  newMark,
  overriddenKeys,
  type StoredMark,
} from "../mirrors.ts";
import { pickSettings, settingsFrom } from "../origins.ts";
import type { MetadataRecord } from "../records.ts";
import { LEADER_EPOCH_STEP } from "../restores.ts";
import { uncopiedRecord } from "../uncopied.ts";
import {
  confirmedWallMs,
  type DecideContext,
  type Decision,
  imageAfter,
  itemErrorOf,
} from "./decision.ts";
import { cutOfNewMirror, rewindOfAttached } from "./mirror-cuts.ts";
import {
  attachedSettings,
  changedKeys,
  copySettings,
  followedOrigins,
  inheritAgain,
  ownSettings,
} from "./mirror-settings.ts";
import { partitionsCountIn } from "./topics/assignment.ts";
import { addedPartitions } from "./topics/create-partitions.ts";
import {
  checkTotal,
  decideCreateTopics,
  type NewTopic,
  withMarks,
} from "./topics/create-topics.ts";
import { LimitCheck } from "./topics/limit-check.ts";

type Asked<Name extends keyof MirrorRequests> = MirrorRequests[Name]["request"];
type Decided<Name extends keyof MirrorRequests> = Decision<MirrorRequests[Name]["reply"]>;
type Settings = StoredMark["settings"];

/** A time further in the future comes from a controller whose clock was wrong. */
const CLOCK_SKEW_MS = 20_000;

export function decideDescribeMirrors(
  image: MetadataImage,
  _request: Asked<"describe-mirrors">,
  { isClockUnconfirmed = false, wallMs: nowMs = 0 }: DecideContext,
): Decided<"describe-mirrors"> {
  const mirrors = describeMirrors(image).map((mirror) => ({
    replicationFactor: image.topics.get(mirror.topicId)?.partitions[0]?.replicas.length,
    ...mirror,
  }));
  return {
    records: [],
    reply: {
      clusterId: image.clusterId ?? "",
      nowMs,
      mirrors,
      hasOrigins: true,
      uncopied: image.uncopied ?? [],
      isClockUnconfirmed,
    },
  };
}

/** Ordered by name. */
export function describeMirrors(image: MetadataImage): DescribedMirror[] {
  const mirrors = [...image.topics.values()].flatMap(
    ({ id: topicId, mirror, name, partitions }) => {
      if (mirror === undefined) return [];
      const { ownEpoch: leaderEpoch, failoverMs, cut, ...mark } = mirror;
      const overridden = overriddenKeys(image, topicId);
      const isOwn = (key: string): boolean => overridden.includes(key) || !(key in mark.settings);
      return [
        {
          name,
          topicId,
          partitionsCount: partitions.length,
          leaderEpoch,
          overridden,
          inherited: Object.keys(settingsFrom(image, topicId, "inherited")),
          ownSettings: pickSettings(ownSettings(image, name), isOwn),
          hasFailedOver: failoverMs !== undefined,
          ...(cut && { followsCuts: mark.state !== "promoted" }),
          ...(cut?.atMs && { cutMs: cut.atMs }),
          ...mark,
        },
      ];
    },
  );
  return mirrors.sort((left, right) => compareText(left.name, right.name));
}

export function decideFollowTopics(
  image: MetadataImage,
  { topics, validateOnly }: Asked<"follow-topics">,
  { limit: _limit, ...context }: DecideContext,
): Decided<"follow-topics"> {
  checkDistinct(
    "topics",
    topics.map(({ name }) => name),
  );
  const records: MetadataRecord[] = [];
  const missing = new Map<string, FollowedTopic>();
  const errors = new Map<string, ItemError | null>();
  let totalCount = partitionsCountIn(image);
  const limits = new LimitCheck(image);
  const follow = (wanted: FollowedTopic): void => {
    const { name, source, topicId } = wanted;
    checkMirrorable(name);
    if (source.clusterId === image.clusterId) {
      throw refusal(
        `the source has this cluster's id ${source.clusterId}; a cluster cannot mirror itself`,
      );
    }
    const topic = topicByName(image, name);
    if (topicId !== null && topicId !== topic?.id) throw deleted(topicId);
    if (topic === undefined) {
      missing.set(name, wanted);
      return;
    }
    const addedCount = Math.max(0, wanted.partitionsCount - topic.partitions.length);
    checkTotal(totalCount + addedCount);
    const update = updateMirror(image, topic, wanted, context, limits);
    totalCount += addedCount;
    records.push(...update.records);
    errors.set(name, update.reply);
  };
  for (const wanted of topics) {
    const error = itemErrorOf(() => follow(wanted));
    if (error !== null) errors.set(wanted.name, error);
  }
  const asked = { topics: [...missing.values()].map(newTopic), validateOnly };
  const creation = decideCreateTopics(imageAfter(image, records), asked, context);
  for (const { error, name } of creation.reply.topics) errors.set(name, error);
  const origins: MetadataRecord[] = [];
  const created = withMarks(creation.records, ({ name, topicId }) => {
    const wanted = missing.get(name)!;
    const { overrides, settings, source, sourceEpoch } = wanted;
    origins.push(...followedOrigins(image, topicId, wanted, overrides));
    const leaderEpoch = sourceEpoch + LEADER_EPOCH_STEP;
    const mark = {
      ...newMark(source, confirmedWallMs(context), leaderEpoch),
      ...cutOfNewMirror(image, source.clusterId),
      settings: { ...settings },
    };
    return {
      leaderEpoch,
      origin: { kind: "mirrored", ...source },
      marks: [{ type: "topic-mirror", topicId, mark }],
    };
  });
  return {
    records: validateOnly ? [] : [...records, ...created, ...origins],
    reply: { errors: topics.map(({ name }) => errors.get(name) ?? null) },
  };
}

/** Schedules and schemas ignore the cluster's relaxed defaults, as they do in a topic that brokers create. */
const DURABLE: Settings = { "flush.messages": "1", "unclean.leader.election.enable": "false" };

function newTopic({
  name,
  overrides,
  partitionsCount,
  replicationFactor,
  settings,
}: FollowedTopic): NewTopic {
  return {
    name,
    partitionsCount,
    replicationFactor,
    configs: {
      ...settings,
      ...(isShared(name) ? DURABLE : overrides),
    },
    assignment: [],
  };
}

/** Refused settings are the reply. A running mirror still gets its partitions and epochs, to go on copying. */
function updateMirror(
  image: MetadataImage,
  topic: TopicImage,
  wanted: FollowedTopic,
  context: DecideContext,
  limits: LimitCheck,
): Decision<ItemError | null> {
  const { partitionsCount, sourceEpoch } = wanted;
  const found = followedMark(topic, wanted);
  const rewound = found.source === null && rewindOfAttached(topic, wanted);
  const old = found.source === null ? attachedMark(image, topic, wanted, context) : found;
  const { records: configs, reply: error } = copySettings(image, wanted, old.settings, context);
  if (error !== null && found.state !== "mirroring") return { records: [], reply: error };
  const isClose = old.ownEpoch < sourceEpoch + LEADER_EPOCH_STEP / 2;
  const ownEpoch = isClose ? sourceEpoch + LEADER_EPOCH_STEP : old.ownEpoch;
  const settings = error === null ? { ...wanted.settings } : old.settings;
  const mark: StoredMark = { ...old, state: "mirroring", stop: null, ownEpoch, settings };
  const added =
    partitionsCount > topic.partitions.length
      ? addedPartitions(
          image,
          { ...topic, mirror: mark },
          { partitionsCount, assignment: [] },
          context,
          limits,
        )
      : [];
  const isSame =
    found.state === "mirroring" && !isClose && changedKeys(old.settings, settings).length === 0;
  const marks: MetadataRecord[] = isSame
    ? []
    : [{ type: "topic-mirror", topicId: topic.id, mark, ...rewound }];
  return { records: [...marks, ...configs, ...added], reply: error };
}

/** A demoted topic gets new leader epochs. */
function attachedMark(
  image: MetadataImage,
  topic: TopicImage,
  wanted: FollowedTopic,
  context: DecideContext,
): StoredMark {
  const ownEpoch = Math.max(...topic.partitions.map(({ leaderEpoch }) => leaderEpoch)) + 1;
  return {
    ...newMark(wanted.source, confirmedWallMs(context), ownEpoch),
    caughtUpMs: wanted.caughtUpMs ? Math.min(wanted.caughtUpMs, confirmedWallMs(context)) : null,
    wasDemoted: true,
    settings: attachedSettings(image, topic, wanted),
  };
}

/** Throws unless the topic may follow this source. */
function followedMark({ mirror, name, partitions }: TopicImage, wanted: FollowedTopic): StoredMark {
  const exists = (problem: string): OttlaError =>
    new OttlaError(
      "TOPIC_ALREADY_EXISTS",
      `topic ${name} ${problem}; delete it, or leave it out with --exclude`,
      { field: "name" },
    );
  if (mirror === undefined) throw exists("exists already and is not a mirror");
  const { source, state } = mirror;
  if (state === "promoted")
    throw refusal(`topic ${name} was promoted, and takes no more copied records`);
  const { clusterId, topicId } = source ?? wanted.source;
  if (clusterId !== wanted.source.clusterId || topicId !== wanted.source.topicId) {
    throw exists(`mirrors the topic with the id ${topicId} of cluster ${clusterId}`);
  }
  if (state !== "mirroring" && (state !== wanted.state || wanted.topicId === null)) {
    throw refusal(`topic ${name} is ${stateOf(mirror)}`);
  }
  if (source === null && partitions.length > wanted.partitionsCount) {
    throw exists(
      `has ${partitions.length} partitions, and the source has ${wanted.partitionsCount}`,
    );
  }
  return mirror;
}

/** A report may cross a deletion or a switch, so a topic in another state is no error. */
export function decideReportMirrors(
  image: MetadataImage,
  { reports, uncopied }: Asked<"report-mirrors">,
  context: DecideContext,
): Decided<"report-mirrors"> {
  checkDistinct(
    "reports",
    reports.map(({ topicId }) => topicId),
  );
  // A failover reports only end offsets, and must work with a single node.
  const reportedMs = reports.some(({ progress }) => progress) ? confirmedWallMs(context) : 0;
  // A valid time never falls, so one in the future would hide a stale mirror.
  const valid = (ms: number | null): number | null =>
    ms === null || ms > reportedMs + CLOCK_SKEW_MS ? null : ms;
  const records: MetadataRecord[] = [];
  const byProblem = new Map<string | null, MirrorProgressRecord["topics"][number][]>();
  for (const { endOffsets, progress, stop, topicId } of reports) {
    const mark = mirrorOf(image, topicId);
    if (mark?.state === "promoted" && mark.endOffsets === null && endOffsets !== undefined) {
      const { name, partitions } = image.topics.get(topicId)!;
      if (endOffsets.length > partitions.length) {
        const message = `endOffsets has ${endOffsets.length} entries; topic ${name} has ${partitions.length} partitions`;
        throw new OttlaError("INVALID_REQUEST", message, { field: "endOffsets" });
      }
      records.push({ type: "topic-mirror", topicId, mark: { ...mark, endOffsets } });
    }
    if (mark?.state !== "mirroring") continue;
    if (stop !== undefined)
      records.push({ type: "topic-mirror", topicId, mark: { ...mark, state: "stopped", stop } });
    if (progress === undefined) continue;
    const [knownMs, newMs] = [valid(mark.caughtUpMs), valid(progress.caughtUpMs)];
    const caughtUpMs =
      newMs === null ? knownMs : Math.max(knownMs ?? 0, Math.min(newMs, reportedMs));
    const topics = byProblem.get(progress.problem) ?? [];
    byProblem.set(progress.problem, topics);
    topics.push([topicId, caughtUpMs, progress.lag]);
  }
  for (const [problem, topics] of byProblem)
    records.push({ type: "mirror-progress", reportedMs, problem, topics });
  if (uncopied) records.push(uncopiedRecord(image, uncopied, confirmedWallMs(context)));
  return { records, reply: {} };
}

export function decideSwitchMirrors(
  image: MetadataImage,
  request: Asked<"switch-mirrors">,
  { wallMs: atMs = 0 }: DecideContext,
): Decided<"switch-mirrors"> {
  checkDistinct("topicIds", request.topicIds);
  const { action, defaults = {} } = request;
  const topicIds = request.topicIds.filter((topicId) => {
    const topic = image.topics.get(topicId);
    if (topic === undefined) throw deleted(topicId);
    checkMirrorable(topic.name);
    return mustSwitch(topic, action);
  });
  const record = {
    type: "mirrors-switched",
    isWritable: action !== "demote",
    isFailover: action.startsWith("failover"),
    ...(action === "failover-to-cut" && { toCut: true }),
    atMs,
    topicIds,
  } as const;
  if (topicIds.length === 0) return { records: [], reply: {} };
  // A repeated request finds the topics switched, so the ACLs come first.
  if (action === "demote") return { records: [...demotedAcls(image, topicIds), record], reply: {} };
  const settings = topicIds.flatMap((topicId) => inheritAgain(image, topicId, defaults));
  return { records: [record, ...settings, ...localAcls(image, topicIds)], reply: {} };
}

/** A copier demotes the empty schemas and schedules of a new standby, whose ACLs stay its own. */
function demotedAcls(image: MetadataImage, topicIds: readonly TopicId[]): MetadataRecord[] {
  if (topicIds.every((topicId) => isShared(image.topics.get(topicId)!.name))) return [];
  return [...image.acls.values()]
    .filter(({ origin }) => origin !== DEMOTED_ORIGIN && !origin?.startsWith(LOCAL_ORIGIN))
    .map((acl) => ({ type: "acl", ...withOrigin(acl, DEMOTED_ORIGIN) }));
}

function localAcls(image: MetadataImage, topicIds: readonly TopicId[]): MetadataRecord[] {
  const [source] = topicIds.flatMap((topicId) => image.topics.get(topicId)!.mirror?.source ?? []);
  if (source === undefined) return [];
  return [...image.acls.values()]
    .filter(({ origin }) => origin === undefined)
    .map((acl) => ({ type: "acl", ...withOrigin(acl, LOCAL_ORIGIN + source.clusterId) }));
}

function isShared(name: string): boolean {
  return name === SCHEDULED_TOPIC || name === SCHEMAS_TOPIC;
}

/** False if the topic is as the action would leave it. Throws if the action cannot take it. */
function mustSwitch(
  { mirror, name, restoring }: TopicImage,
  action: Asked<"switch-mirrors">["action"],
): boolean {
  if (restoring !== undefined) throw refusal(`topic ${name} is being restored`);
  const isWritable = mirror === undefined || mirror.state === "promoted";
  if (action === "failover-to-cut" && !isWritable && mirror.cut?.isFrozen === false)
    throw refusal(`topic ${name} is no longer frozen at its cut; repeat the failover`);
  if (action.startsWith("failover")) return !isWritable;
  if (action === "demote") {
    if (isWritable || mirror.state === "demoted") return isWritable;
    throw refusal(`topic ${name} is a mirror, and is read-only already`);
  }
  if (mirror === undefined) throw refusal(`topic ${name} is not a mirror`);
  if (isWritable || mirror.state === "mirroring") return !isWritable;
  throw refusal(
    `topic ${name} is ${stateOf(mirror)}; \`ottla mirror failover\` makes it writable as it is`,
  );
}

function stateOf({ state, stop }: StoredMark): string {
  return stop === null ? state : `${state} (${stop.reason})`;
}

function checkMirrorable(name: string): void {
  if (name !== SCHEDULED_TOPIC && isInternalTopic(name))
    throw refusal(`topic ${name} is internal, and cannot be mirrored`);
}

function checkDistinct(field: string, names: readonly string[]): void {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name))
      throw new OttlaError("INVALID_REQUEST", `${field} lists ${name} more than once`, { field });
    seen.add(name);
  }
}

function deleted(topicId: TopicId): OttlaError {
  return refusal(`the topic with the id ${topicId} does not exist in this cluster`);
}

function refusal(message: string): OttlaError {
  return new OttlaError("MIRROR_REFUSED", message);
}
