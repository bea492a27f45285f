/**
 * The schema registry's access to `_schemas`, on the partition's leader. A record in the topic marks
 * it as Ottla's. Without that record it is an ordinary topic, which another registry may be writing.
 */

import { utf8 } from "../../core/base/bytes.ts";
import type { GroupsConfig } from "../../core/config/groups-config.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../core/metadata/image.ts";
import { lastFailoverMs, mirrorOf, readOnlyError } from "../../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type LeaderEpoch, NONE, type Offset, type TopicId } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { isAssignable } from "../../core/model/schema-limits.ts";
import { OWNER_KEY, ownerValue, SCHEMAS_TOPIC } from "../../core/model/schemas-topic.ts";
import {
  type Batch,
  compressionOf,
  isControl,
  lastOffset,
  recordsSection,
  splitBatches,
} from "../../core/record/batch.ts";
import { decodeRecords } from "../../core/record/records.ts";
import { idFloorRecord, readEntry } from "../../core/registry/records.ts";
import type { Ports } from "../../ports/ports.ts";
import { sealBatches } from "../coordinator/batches.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";
import { checkSettled } from "./fetch/offset-lookup.ts";
import type { MetadataBarrier } from "./metadata-barrier.ts";
import { epochRefusal, itemError, type Partitions, topicRefusal } from "./partitions.ts";
import type { PartitionProduce, ProduceResult } from "./produce/produce-api.ts";
import type { Topics } from "./topics.ts";

export { SCHEMAS_TOPIC };

/** A lost record would free an id, so the topic ignores the cluster's relaxed defaults. */
export const SCHEMAS_TOPIC_CONFIGS: Readonly<Record<string, string>> = {
  "cleanup.policy": "compact",
  "delete.retention.ms": "86400000",
  "flush.messages": "1",
  "segment.bytes": "16777216",
  "unclean.leader.election.enable": "false",
};

const PAGE_BYTES = 256 * 1024;
/** Far more ids than a source assigns while its mirror is behind. */
const SKIPPED_IDS_COUNT = 10_000;
const decoder = new TextDecoder();

type TextRecord = readonly [key: string, value: string | null];

/** How far a reader has read. */
export interface LogPosition {
  readonly topicId: TopicId;
  readonly offset: Offset;
  /** The leader epoch of the record before `offset`. */
  readonly lastEpoch: LeaderEpoch;
}

export interface LogPage {
  readonly records: readonly TextRecord[];
  /** The page starts at the log's beginning, and replaces what the reader has. */
  readonly isFirst: boolean;
  readonly next: LogPosition;
  readonly highWatermark: Offset;
  /** The registry may write. */
  readonly isWritable: boolean;
}

export interface PageRequest {
  readonly topicId: TopicId;
  readonly leaderEpoch: LeaderEpoch;
  readonly from: LogPosition | undefined;
}

export interface SchemaLogOptions {
  readonly image: () => MetadataImage;
  readonly partitions: Partitions;
  readonly topics: Pick<Topics, "ensure">;
  readonly barrier: Pick<MetadataBarrier, "pass">;
  readonly groups: GroupsConfig;
  readonly produce: (request: PartitionProduce) => Promise<ProduceResult>;
}

export class SchemaLog {
  readonly #ports: Ports;
  readonly #options: SchemaLogOptions;
  readonly #scans = new WeakMap<LeaderReplica, Promise<void>>();
  readonly #owned = new WeakSet<LeaderReplica>();
  /** The metadata whose failovers the leader's log is known to account for. */
  readonly #checked = new WeakMap<
    LeaderReplica,
    { topics: MetadataImage["topics"]; failoverMs: number | undefined }
  >();

  constructor(ports: Ports, options: SchemaLogOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  get isLeader(): boolean {
    return this.#options.partitions.leader(SCHEMAS_TOPIC, 0) !== undefined;
  }

  /** Set while the topic is a mirror, or is demoted. */
  get readOnlyReason(): string | undefined {
    const image = this.#options.image();
    return readOnlyError(image, image.topicIds.get(SCHEMAS_TOPIC) ?? "")?.message;
  }

  /** Adopts a promoted topic at once, so that a backup or a mirror of it has this cluster's record. */
  onLeaderStarted(leader: LeaderReplica): void {
    const isPromoted = mirrorOf(this.#options.image(), leader.name.topicId)?.state === "promoted";
    // The first request repeats a scan that failed, and reports the error.
    if (isPromoted)
      this.#scan(leader)
        .then(() => this.#skipLostIds(leader))
        .catch(() => undefined);
  }

  /** Returns undefined only if the controller confirms that the topic does not exist. */
  async topic(): Promise<TopicImage | undefined> {
    const { barrier, image } = this.#options;
    if (image().topicIds.has(SCHEMAS_TOPIC) || (await barrier.pass())) {
      return topicByName(image(), SCHEMAS_TOPIC);
    }
    throw new OttlaError("LEADER_NOT_AVAILABLE", "the controller does not answer");
  }

  create(): Promise<TopicImage> {
    const { groups, topics } = this.#options;
    return topics.ensure({
      name: SCHEMAS_TOPIC,
      partitionsCount: 1,
      replicationFactor: groups.offsetsTopicReplicationFactor,
      clampReplicationFactor: groups.offsetsTopicReplicationFactorIsSet !== true,
      assignment: [],
      configs: SCHEMAS_TOPIC_CONFIGS,
    });
  }

  /** A client's batch. All batches wait for the same scan, so they keep their order. */
  async produce(request: PartitionProduce): Promise<ProduceResult> {
    const leader = this.#options.partitions.leader(SCHEMAS_TOPIC, request.partition);
    try {
      if (leader !== undefined) await this.#scan(leader);
      if (leader?.closed) throw leaderChanged();
      if (leader !== undefined && this.#owned.has(leader)) {
        const message = `topic ${SCHEMAS_TOPIC} is internal: only the schema registry writes to it`;
        throw new OttlaError("INVALID_TOPIC_EXCEPTION", message, { field: "topic" });
      }
    } catch (thrown) {
      const error = itemError(leader?.closed ? leaderChanged() : toOttlaError(thrown));
      return {
        error,
        baseOffset: NONE,
        logAppendTimeMs: NONE,
        logStartOffset: NONE,
        leader: undefined,
      };
    }
    return await this.#options.produce(request);
  }

  /** Returns committed records. A reader whose position is not in this log starts again. */
  async read({ from, leaderEpoch, topicId }: PageRequest): Promise<LogPage> {
    const leader = this.#options.partitions.require(SCHEMAS_TOPIC, 0);
    const refusal = topicRefusal(topicId, leader) ?? epochRefusal(leaderEpoch, leader);
    if (refusal !== undefined) throw new OttlaError(refusal.code, refusal.message);
    await this.#scan(leader);
    await this.#skipLostIds(leader);
    checkSettled(leader);
    const { highWatermark, log } = leader;
    const epochBefore = (offset: Offset) =>
      offset > log.logStartOffset ? log.epochs.epochAt(offset - 1) : NONE;
    const continues =
      from?.topicId === topicId &&
      from.offset >= log.logStartOffset &&
      from.offset <= highWatermark &&
      from.lastEpoch === epochBefore(from.offset);
    const start = continues ? from.offset : log.logStartOffset;
    const { offset, records } = await this.#page(leader, start, highWatermark);
    if (leader.closed) throw leaderChanged();
    const next = { topicId, offset, lastEpoch: epochBefore(offset) };
    const isWritable = this.#isWritable(leader);
    return { records, isFirst: !continues, next, highWatermark, isWritable };
  }

  /**
   * Appends only if the log still ends at `end`, where the caller decided, and marks the topic as
   * Ottla's. Resolves false if nothing was appended, and true once the records are committed.
   */
  async append(
    end: LogPosition,
    records: readonly TextRecord[],
    deadlineMs: number,
  ): Promise<boolean> {
    const leader = this.#options.partitions.leader(SCHEMAS_TOPIC, 0);
    if (leader?.name.topicId !== end.topicId) return false;
    const mark: TextRecord[] = this.#owned.has(leader)
      ? []
      : [[OWNER_KEY, ownerValue(leader.name.topicId)]];
    const batches = await this.#seal([...mark, ...records]);
    const { log } = leader;
    if (leader.closed || this.readOnlyReason || log.logEndOffset !== end.offset) return false;
    if (end.offset > log.logStartOffset && log.epochs.epochAt(end.offset - 1) !== end.lastEpoch)
      return false;
    if (leader.underMinIsr) {
      const message = `${SCHEMAS_TOPIC}-0 has ${leader.isr.length} in-sync replicas, min.insync.replicas is ${leader.config.minInsyncReplicas}`;
      throw new OttlaError("NOT_ENOUGH_REPLICAS", message);
    }
    for (const batch of batches) leader.append(batch);
    this.#owned.add(leader);
    return await new Promise((resolve, reject) => {
      const message = `the change was appended to ${SCHEMAS_TOPIC}, but its commit was not confirmed`;
      leader.waitForHighWatermark({
        endOffset: log.logEndOffset,
        deadlineMs,
        settle: (code) =>
          code === undefined ? resolve(true) : reject(new OttlaError(code, message)),
      });
    });
  }

  async #seal(records: readonly TextRecord[]): Promise<Batch[]> {
    const proposals = records.map(([key, value]) => [
      { key: utf8(key), value: value === null ? null : utf8(value) },
    ]);
    return (await sealBatches(proposals, this.#ports, "none")).flatMap(splitBatches);
  }

  #isWritable(leader: LeaderReplica): boolean {
    return !this.readOnlyReason && (this.#owned.has(leader) || this.#isNew(leader));
  }

  /** Between its creation and its first record, only the settings show that the registry made the topic. */
  #isNew({ log }: LeaderReplica): boolean {
    const configs = this.#options.image().configs.get(`topic:${SCHEMAS_TOPIC}`);
    const wanted = Object.entries(SCHEMAS_TOPIC_CONFIGS);
    return log.logEndOffset === 0 && wanted.every(([key, value]) => configs?.get(key) === value);
  }

  /**
   * Looks for the owner's record, once per leadership. A promoted topic is taken over if the source's
   * registry owned it. It may also have an older record of this cluster, which compaction will remove.
   */
  #scan(leader: LeaderReplica): Promise<void> {
    const scan = async (): Promise<void> => {
      const mark = ownerValue(leader.name.topicId);
      const mirror = mirrorOf(this.#options.image(), leader.name.topicId);
      const source = mirror?.state === "promoted" ? mirror.source : null;
      let owner: string | null = null;
      let isOwn = false;
      for await (const [key, value] of this.#records(leader)) {
        if (key === OWNER_KEY) owner = value;
        isOwn ||= owner === mark;
        if (isOwn && source === null) break;
      }
      if (source !== null && owner === ownerValue(source.topicId)) await this.#takeOver(leader, []);
      if (isOwn) this.#owned.add(leader);
    };
    const scanned =
      this.#scans.get(leader) ??
      scan().catch((thrown: unknown) => {
        this.#scans.delete(leader);
        throw thrown;
      });
    this.#scans.set(leader, scanned);
    return scanned;
  }

  /**
   * After a failover, copied records can have the id of a schema that was not copied. Another schema
   * with that id would decode them wrongly. Any topic's failover counts, because the schemas may have
   * come from an import, or `_schemas` may have been too new to have a mirror.
   */
  async #skipLostIds(leader: LeaderReplica): Promise<void> {
    const { topics } = this.#options.image();
    const { topicId } = leader.name;
    const checked = this.#checked.get(leader);
    if (
      checked?.topics === topics ||
      topics.get(topicId)?.restoring !== undefined ||
      !this.#isWritable(leader)
    )
      return;
    const failoverMs = lastFailoverMs({ topics });
    if (failoverMs !== undefined && failoverMs !== checked?.failoverMs) {
      let highestId = 0;
      let isSkipped = false;
      for await (const record of this.#records(leader)) {
        const entry = readEntry(record);
        const holder = entry?.kind === "version" ? entry.version : entry;
        if (holder !== undefined && "id" in holder && isAssignable(holder.id))
          highestId = Math.max(highestId, holder.id);
        isSkipped ||= entry?.kind === "idFloor" && entry.failoverMs === failoverMs;
      }
      if (!isSkipped)
        await this.#takeOver(leader, [idFloorRecord(highestId + SKIPPED_IDS_COUNT, failoverMs)]);
    }
    this.#checked.set(leader, { topics, failoverMs });
  }

  async #takeOver(leader: LeaderReplica, records: readonly TextRecord[]): Promise<void> {
    const batches = await this.#seal([[OWNER_KEY, ownerValue(leader.name.topicId)], ...records]);
    if (leader.closed || this.readOnlyReason) throw leaderChanged();
    for (const batch of batches) leader.append(batch);
    this.#owned.add(leader);
  }

  /** Includes uncommitted records. */
  async *#records(leader: LeaderReplica): AsyncGenerator<TextRecord> {
    const { logEndOffset, logStartOffset } = leader.log;
    for (let at = logStartOffset; at < logEndOffset;) {
      // Retention may delete the beginning of a user's topic during the scan.
      const from = Math.max(at, leader.log.logStartOffset);
      const { offset, records } = await this.#page(leader, from, logEndOffset);
      yield* records;
      at = offset;
      await this.#ports.timers.yield();
    }
  }

  async #page({ log }: LeaderReplica, from: Offset, upTo: Offset) {
    const batches = from < upTo ? await log.read(from, { maxBytes: PAGE_BYTES, upTo }) : [];
    const records: TextRecord[] = [];
    let bytes = 0;
    for (const batch of batches.filter(({ header }) => !isControl(header))) {
      const codec = compressionOf(batch.header) ?? "none";
      const stored = recordsSection(batch);
      const section =
        codec === "none"
          ? stored
          : await this.#ports.codecs.decompress(codec, stored, LIMITS.decompressedBatchBytes);
      for (const { key, offset, value } of decodeRecords(batch.header, section)) {
        if (offset < from || key === null) continue;
        if (bytes >= PAGE_BYTES) return { records, offset };
        bytes += key.length + (value?.length ?? 0);
        records.push([decoder.decode(key), value && decoder.decode(value)]);
      }
    }
    const last = batches.at(-1);
    return {
      records,
      offset: last === undefined ? upTo : Math.max(from + 1, lastOffset(last.header) + 1),
    };
  }
}

function leaderChanged(): OttlaError {
  return new OttlaError("NOT_LEADER_OR_FOLLOWER", `the leader of ${SCHEMAS_TOPIC} has changed`);
}
