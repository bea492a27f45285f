/** Mirroring in the metadata: the mark on a topic, and the copier's requests to the controller. */
import { assert } from "../base/assert.ts";
import { OttlaError } from "../model/errors.ts";
import type { ClusterId, LeaderEpoch, Offset, TopicId } from "../model/ids.ts";
import type { UncopiedEntry } from "../model/uncopied.ts";
import type { CutMark, CutRequests, MirrorCutsRecord, Rewind } from "./mirror-cuts.ts";
import { type SettingOrigins, settingsFrom } from "./origins.ts";
import type { ItemOutcome } from "./security-commands.ts";
import type { UncopiedChange } from "./uncopied.ts";

/**
 * - `mirroring`: only a copier writes.
 * - `stopped`: nobody writes, because the source does not continue this log.
 * - `promoted`: an ordinary topic. The mark only says where it came from.
 * - `demoted`: an ordinary topic that was made read-only, so that it can become a mirror.
 */
export type MirrorState = "mirroring" | "stopped" | "promoted" | "demoted";

export type MirrorStopCause =
  | "topic-deleted"
  | "topic-recreated"
  | "truncated"
  | "records-deleted"
  | "compacted"
  | "unsupported-batch";

export const MIRROR_LIMITS = {
  /** Of a stop's reason, and of a problem. */
  reasonCharacters: 1_000,
  switchedTopicsCount: 50_000,
} as const;

export interface MirrorStop {
  readonly cause: MirrorStopCause;
  readonly reason: string;
}

export interface MirrorOrigin {
  readonly clusterId: ClusterId;
  readonly topicId: TopicId;
}

/** Times are on the controller's wall clock. */
export interface MirrorProgress {
  /** The mirror has all that the source had at this time. Null during the first copy. Never falls. */
  readonly caughtUpMs: number | null;
  /** Offsets that the source has and the mirror lacks, over all partitions. */
  readonly lag: number;
  /** An error that the copier keeps retrying. */
  readonly problem: string | null;
}

export interface MirrorMark extends MirrorProgress {
  readonly state: MirrorState;
  /** Null for a demoted topic. */
  readonly source: MirrorOrigin | null;
  /** When the topic became a mirror, or was demoted. */
  readonly sinceMs: number;
  /** The log began as this cluster's own. It stays true once the topic is mirroring. */
  readonly wasDemoted: boolean;
  /** When a copier last sent its progress. */
  readonly reportedMs: number | null;
  /** It stays after a failover. */
  readonly stop: MirrorStop | null;
  /** The source's settings, as last copied. */
  readonly settings: Readonly<Record<string, string>>;
  /** For a promoted topic: where the copied records end in each partition. */
  readonly endOffsets: readonly Offset[] | null;
}

export interface StoredMark extends MirrorMark, CutMark {
  /** Copied batches have leader epochs below this one, and no partition has. */
  readonly ownEpoch: LeaderEpoch;
  /** When a failover promoted the topic. */
  readonly failoverMs?: number;
}

/** Sets the mark, and raises the partitions' leader epochs to its `ownEpoch`. */
export interface TopicMirrorRecord {
  readonly type: "topic-mirror";
  readonly topicId: TopicId;
  readonly mark: StoredMark;
  /** Replaces the topic's. */
  readonly rewind?: Rewind;
}

/** Tuples, because every copier writes this record every few seconds. */
export interface MirrorProgressRecord {
  readonly type: "mirror-progress";
  readonly reportedMs: number;
  readonly problem: string | null;
  readonly topics: readonly (readonly [TopicId, caughtUpMs: number | null, lag: number])[];
}

/**
 * One record for all the topics, so that no crash leaves some of them switched. Their partitions get a
 * new leader epoch, which ends the writes in flight.
 */
export interface MirrorsSwitchedRecord {
  readonly type: "mirrors-switched";
  readonly isWritable: boolean;
  readonly isFailover?: boolean;
  /** Rewinds the mirrors that have a cut. */
  readonly toCut?: boolean;
  readonly atMs: number;
  readonly topicIds: readonly TopicId[];
}

export type MirrorRecord =
  TopicMirrorRecord | MirrorProgressRecord | MirrorsSwitchedRecord | MirrorCutsRecord;

interface Image {
  readonly topics: ReadonlyMap<
    TopicId,
    {
      readonly name: string;
      readonly mirror?: StoredMark;
      readonly settingOrigins?: SettingOrigins;
    }
  >;
}

export function mirrorOf(image: Image, topicId: TopicId): StoredMark | undefined {
  return image.topics.get(topicId)?.mirror;
}

interface ConfiguredImage extends Image {
  readonly configs: ReadonlyMap<string, ReadonlyMap<string, string>>;
}

/** The copied settings to which an operator or `--config` gave another value. */
export function overriddenKeys(image: ConfiguredImage, topicId: TopicId): string[] {
  const topic = image.topics.get(topicId);
  if (topic?.mirror === undefined) return [];
  const { settings, state } = topic.mirror;
  const local = settingsFrom(image, topicId, "local");
  const own = image.configs.get(`topic:${topic.name}`);
  // A promoted topic lacks the settings that it inherits again.
  const keys = Object.keys(settings).filter((key) => state !== "promoted" || own?.has(key));
  return keys.filter((key) => own?.get(key) !== settings[key] || key in local);
}

const LIMIT_KEYS: readonly string[] = ["retention.bytes", "retention.ms"];

/** A mirror applies only the limits that were set on it. A copied one could delete what the source still has. */
export function suspendedLimits(image: ConfiguredImage, topicId: TopicId): string[] {
  if (!isMirror(mirrorOf(image, topicId))) return [];
  const own = overriddenKeys(image, topicId);
  return LIMIT_KEYS.filter((key) => !own.includes(key));
}

export function isRetentionKey(key: string): boolean {
  return key === "cleanup.policy" || LIMIT_KEYS.includes(key);
}

/** Warns of the copied limits that stop bounding a mirror, because with `ownKeys` it ignores the source's deletions. */
export function otherLimitWarnings(
  ownKeys: readonly string[],
  settings: Readonly<Record<string, string | null>>,
): string[] {
  const own = ownKeys.find(isRetentionKey);
  if (own === undefined || settings["cleanup.policy"] === "compact") return [];
  return LIMIT_KEYS.filter((key) => !ownKeys.includes(key) && Number(settings[key] ?? -1) >= 0).map(
    (key) =>
      `with its own ${own}, the mirror keeps the records that the source deletes, and applies ${key}=${settings[key]} only if you set that on it too; a copied limit waits for the promotion or failover`,
  );
}

/** Whether the topic's next offsets belong to a source, so that not even a marker may be written. */
export function isMirror(mark: MirrorMark | undefined): boolean {
  return mark?.state === "mirroring" || mark?.state === "stopped";
}

/** Whether the topic refuses every writer but a copier. */
export function isReadOnly(image: Image, topicId: TopicId): boolean {
  const mark = mirrorOf(image, topicId);
  return mark !== undefined && mark.state !== "promoted";
}

/** The error for any other writer of a read-only topic. Kafka's clients do not retry its code. */
export function readOnlyError(image: Image, topicId: TopicId): OttlaError | undefined {
  if (!isReadOnly(image, topicId)) return undefined;
  const { mirror, name } = image.topics.get(topicId)!;
  const message = mirror?.source
    ? `topic ${name} is a read-only mirror of cluster ${mirror.source.clusterId}; write to that cluster, or run \`ottla mirror promote\``
    : `topic ${name} is read-only because it was demoted; write to the promoted cluster, or undo it with \`ottla mirror failover\``;
  return new OttlaError("POLICY_VIOLATION", message, { field: "topic" });
}

/** Without a source, it is the mark of a demoted topic. */
export function newMark(
  source: MirrorOrigin | null,
  sinceMs: number,
  ownEpoch: LeaderEpoch,
): StoredMark {
  return {
    state: source === null ? "demoted" : "mirroring",
    source,
    sinceMs,
    ownEpoch,
    wasDemoted: source === null,
    reportedMs: null,
    caughtUpMs: null,
    lag: 0,
    problem: null,
    stop: null,
    settings: {},
    endOffsets: null,
  };
}

export function switchedMark(
  mark: StoredMark | undefined,
  { atMs, isFailover, isWritable, toCut }: MirrorsSwitchedRecord,
  partitionsCount: number,
): { readonly mark?: StoredMark; readonly rewind?: Rewind } {
  if (!isWritable) return { mark: newMark(null, atMs, mark?.ownEpoch ?? 0) };
  if (!mark?.source) return {};
  const { cut, ...rest } = mark;
  const promoted = { ...rest, state: "promoted", ...(isFailover && { failoverMs: atMs }) } as const;
  if (!toCut || cut === undefined || cut.atMs === null) return { mark: promoted };
  assert(cut.isFrozen, "a mirror is frozen while the records past its cut are saved");
  const endOffsets = Array.from({ length: partitionsCount }, (_, at) => cut.endOffsets[at] ?? 0);
  return {
    mark: { ...promoted, caughtUpMs: cut.atMs, cut: { ...cut, positions: "" } },
    rewind: { epoch: mark.ownEpoch, endOffsets },
  };
}

/** What a cluster tells a copier about a topic that is or was a mirror. */
export interface SourceMark
  extends Pick<StoredMark, "state" | "ownEpoch" | "caughtUpMs" | "endOffsets"> {
  /** The id of the topic that it copied. */
  readonly origin: TopicId | undefined;
  /** Empty unless it failed over to a cut. */
  readonly stableOffsets: readonly Offset[];
}

export function sourceMarksOf({ topics }: Image): (readonly [TopicId, SourceMark])[] {
  return [...topics].flatMap(([topicId, { mirror }]) => {
    if (mirror === undefined) return [];
    const { caughtUpMs, cut, endOffsets, ownEpoch, source, state } = mirror;
    const stableOffsets = cut?.stableOffsets ?? [];
    return [
      [
        topicId,
        { state, ownEpoch, caughtUpMs, endOffsets, origin: source?.topicId, stableOffsets },
      ] as const,
    ];
  });
}

/** The invariants of every mark, and of every change from one to the next. */
export function assertMark(
  name: string,
  old: StoredMark | undefined,
  mark: StoredMark | undefined,
): void {
  const check = (holds: boolean, fault: string): void => {
    if (!holds) assert(false, `topic ${name} (${old?.state}, then ${mark?.state}) ${fault}`);
  };
  check(mark !== undefined || !old?.source, "loses its source without a demotion");
  if (mark === undefined) return;
  const { endOffsets, ownEpoch, source, state, stop } = mark;
  check((source === null) === (state === "demoted"), "must have a source unless it is demoted");
  check(state === "promoted" || (stop !== null) === (state === "stopped"), "has the wrong stop");
  check(state === "promoted" || endOffsets === null, "has end offsets before its promotion");
  if (old === undefined) return;
  check(ownEpoch >= old.ownEpoch, "lowers its epoch, so copied batches would count as its own");
  check(old.state !== "promoted" || !isMirror(mark), "mirrors again without a demotion");
  check(!old.source || !source || old.source.topicId === source.topicId, "changes its source");
}

export function lastFailoverMs({ topics }: Image): number | undefined {
  let lastMs: number | undefined;
  for (const { mirror } of topics.values())
    if (mirror?.failoverMs !== undefined) lastMs = Math.max(lastMs ?? 0, mirror.failoverMs);
  return lastMs;
}

export interface DescribedMirror extends MirrorMark {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitionsCount: number;
  /** No partition has a lower epoch, and copied batches must have one. */
  readonly leaderEpoch: LeaderEpoch;
  /** Keys of `settings` to which an operator gave another value here. The copier leaves them alone. */
  readonly overridden: readonly string[];
  readonly hasFailedOver: boolean;
  readonly followsCuts?: boolean;
  /** The time of the newest whole cut, or of the one to which the topic failed over. */
  readonly cutMs?: number;
  /** Keys that are set here because they are defaults of the source. */
  readonly inherited?: readonly string[] | undefined;
  /** What is set on the topic and does not follow the source. */
  readonly ownSettings?: Readonly<Record<string, string>> | undefined;
  readonly replicationFactor?: number | undefined;
}

/** Creates the mirror, or brings its partitions, leader epochs and settings up to the source's. */
export interface FollowedTopic {
  readonly name: string;
  /** Null creates the topic. With the id of a demoted or stopped topic, it starts mirroring. */
  readonly topicId: TopicId | null;
  /** The state in which the copier saw that topic. The request is refused if it has another. */
  readonly state: MirrorState | null;
  readonly source: MirrorOrigin;
  readonly partitionsCount: number;
  /** The highest of the source's partitions. Epochs here stay well above it. */
  readonly sourceEpoch: LeaderEpoch;
  readonly settings: Readonly<Record<string, string>>;
  /** The `SettingOrigin` of those settings that have one on the source. */
  readonly origins?: Readonly<Record<string, string>> | undefined;
  /** Only for a new topic. -1 is the cluster's default. */
  readonly replicationFactor: number;
  /** Only for a new topic. They win over `settings`. */
  readonly overrides: Readonly<Record<string, string>>;
  /** Only for a demoted topic: where the source took over, and in which epoch. Later records are removed. */
  readonly rewind?: Rewind | undefined;
  /** With `rewind`: the source's own writes began later, so it has kept their tombstones since. */
  readonly caughtUpMs?: number | undefined;
}

/** `progress` and `stop` count only while the topic is mirroring, and `endOffsets` once it is promoted. */
export interface MirrorReport {
  readonly topicId: TopicId;
  readonly progress?: MirrorProgress | undefined;
  readonly stop?: MirrorStop | undefined;
  readonly endOffsets?: readonly Offset[] | undefined;
}

/** Every request can be repeated. */
export interface MirrorRequests extends CutRequests {
  readonly "describe-mirrors": {
    /** With `statesOnly`, a caller without Describe on the cluster gets the states of its topics. */
    readonly request: { readonly statesOnly?: boolean | undefined };
    readonly reply: {
      readonly clusterId: ClusterId;
      readonly nowMs: number;
      readonly mirrors: readonly DescribedMirror[];
      /** Always true. The copier of release 0.6.0 uses origins and `uncopied` only if it is. */
      readonly hasOrigins?: boolean;
      readonly uncopied?: readonly UncopiedEntry[];
      /** `nowMs` may be wrong, and the controller refuses the copiers' reports. */
      readonly isClockUnconfirmed?: boolean;
    };
  };
  readonly "follow-topics": {
    readonly request: { readonly topics: readonly FollowedTopic[]; readonly validateOnly: boolean };
    /** In the order of the topics. */
    readonly reply: { readonly errors: readonly ItemOutcome[] };
  };
  readonly "report-mirrors": {
    readonly request: {
      readonly reports: readonly MirrorReport[];
      readonly uncopied?: UncopiedChange | undefined;
    };
    readonly reply: Record<string, never>;
  };
  /**
   * Changes all the topics or none. `promote` takes mirroring topics, and `failover` also stopped and
   * demoted ones. A demoted topic then loses its mark. `failover-to-cut` also rewinds the frozen mirrors.
   */
  readonly "switch-mirrors": {
    readonly request: {
      readonly action: "promote" | "failover" | "failover-to-cut" | "demote";
      readonly topicIds: readonly TopicId[];
      /** What topics inherit. The receiving broker adds it, because a controller has other properties. */
      readonly defaults?: Readonly<Record<string, string>> | undefined;
    };
    readonly reply: Record<string, never>;
  };
}
