/** Runs the lanes of one partition of `__scheduled`, for one leadership and one opening of its index. */

import { isReadOnly, readOnlyError } from "../../core/metadata/mirrors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { BrokerId, Offset, TopicId } from "../../core/model/ids.ts";
import type { DuePlace, ScheduleStop } from "../../core/model/schedules.ts";
import { readBatchHeader } from "../../core/record/batch.ts";
import { BatchBuilder } from "../../core/record/records.ts";
import type { AwaitedDeliveries } from "../../core/schedule/awaited-deliveries.ts";
import { boundTopic } from "../../core/schedule/binding.ts";
import { type Entry, FIRST_PLACE } from "../../core/schedule/index-draft.ts";
import type { RecentWrites } from "../../core/schedule/recent-writes.ts";
import {
  type Binding,
  bindingKey,
  type Change,
  laneTarget,
  type PendingRecord,
  pack,
  recordKey,
} from "../../core/schedule/records.ts";
import { hasRevision } from "../../core/schedule/revision.ts";
import type { Ports } from "../../ports/ports.ts";
import { Semaphore } from "../concurrency/semaphore.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";
import type { LeaderListener } from "../replication/readable-replica.ts";
import { type BrokerServices, Lane, type LaneHost } from "./lane.ts";
import { listPending } from "./listing.ts";
import type { CancelSchedule, ListSchedules, ScheduleList } from "./schedule-api.ts";
import type { ScheduleIndex } from "./schedule-index.ts";

export interface SchedulerOptions {
  readonly leader: LeaderReplica;
  readonly index: ScheduleIndex;
  readonly writes: RecentWrites;
  readonly broker: BrokerServices;
}

const NO_PRODUCER = { codec: "none", producerId: -1, producerEpoch: -1, baseSequence: -1 } as const;
/** Batches in flight to one broker. Each broker has its own, so a frozen one holds up no other. */
const SENDS_PER_BROKER_COUNT = 8;
const WAIT_MS = 5_000;
const STANDBY: ScheduleStop = {
  reason: "standby",
  message: "this cluster delivers nothing until its schedules are promoted",
};

export class Scheduler implements LaneHost, LeaderListener {
  readonly leader: LeaderReplica;
  readonly index: ScheduleIndex;
  readonly writes: RecentWrites;
  readonly broker: BrokerServices;
  readonly standby: ScheduleStop | undefined;
  readonly #ports: Ports;
  readonly #lanes = new Map<string, Lane>();
  readonly #sends = new Map<BrokerId, Semaphore>();
  readonly #startedMs: number;
  #isLoaded = false;
  #closed = false;

  constructor(ports: Ports, { broker, index, leader, writes }: SchedulerOptions) {
    this.#ports = ports;
    this.leader = leader;
    this.index = index;
    this.writes = writes;
    this.broker = broker;
    // A promotion or a demotion starts a new leadership.
    this.standby = isReadOnly(broker.image(), leader.name.topicId) ? STANDBY : undefined;
    this.#startedMs = ports.clock.monotonicMs();
    leader.addReader(this);
    this.onWatermark();
    // An index that fails reports that itself, and its owner closes this scheduler.
    this.#load(leader.log.logEndOffset).catch(() => undefined);
  }

  get closed(): boolean {
    return this.#closed || this.leader.closed;
  }

  /** How long this leader has been waiting for its index, or 0. */
  get loadingMs(): number {
    return this.#isLoaded ? 0 : this.#ports.clock.monotonicMs() - this.#startedMs;
  }

  lane(name: string): Lane | undefined {
    return this.#lanes.get(name);
  }

  lanes(): Iterable<Lane> {
    return this.#lanes.values();
  }

  onWatermark(): void {
    this.index.follow(this.leader.highWatermark);
  }

  onLeaderGone(): void {
    this.close();
  }

  onMetadata(): void {
    for (const lane of this.#lanes.values()) lane.onMetadata();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.leader.removeReader(this);
    for (const lane of this.#lanes.values()) lane.close();
    this.#lanes.clear();
  }

  /** Appends the changes as one batch, and returns the offset after it. */
  append(changes: readonly Change[]): Offset {
    if (this.closed) throw this.#gone();
    const readOnly = readOnlyError(this.broker.image(), this.leader.name.topicId);
    if (readOnly !== undefined) throw readOnly;
    const { clock, codecs } = this.#ports;
    const builder = new BatchBuilder(
      changes.reduce((sum, [key, value]) => sum + 16 + key.length + (value?.length ?? 0), 64),
    );
    const nowMs = Math.floor(clock.wallMs());
    for (const [key, value] of changes) builder.appendFields(nowMs, key, value, []);
    const bytes = builder.seal({ crc32c: codecs.crc32c, ...NO_PRODUCER });
    this.leader.append({ bytes, header: readBatchHeader(bytes) });
    return this.leader.log.logEndOffset;
  }

  /** Returns the id of the lane's topic, as `boundTopic` decides it. The log remembers the choice. */
  async bind(lane: string): Promise<TopicId | undefined> {
    const home = this.leader.name.topicId;
    const own = laneTarget(lane);
    if (own.home === home && this.broker.image().topics.has(own.topicId)) return own.topicId;
    const key = bindingKey(lane);
    const stored = await this.index.head<Binding>(key);
    const { isNew, topicId } = boundTopic(this.broker.image(), home, lane, stored);
    if (isNew) await this.indexed(this.append([[key, pack({ home, topicId })]]));
    return topicId;
  }

  /** An appended batch is either committed or lost with the leadership, so only that ends the wait. */
  async committed(endOffset: Offset): Promise<void> {
    while (!this.closed && this.leader.highWatermark < endOffset) {
      const deadlineMs = this.#ports.clock.monotonicMs() + WAIT_MS;
      await new Promise((settle) =>
        this.leader.waitForHighWatermark({ endOffset, deadlineMs, settle }),
      );
    }
    if (this.closed) throw this.#gone();
  }

  async indexed(endOffset: Offset): Promise<void> {
    while (!this.closed && !(await this.index.reach(endOffset, WAIT_MS)));
    if (this.closed) throw this.#gone();
  }

  /** Offers the records of a client's batch to their lanes, unless earlier records are not indexed yet. */
  onAppended(records: readonly PendingRecord[], baseOffset: Offset): void {
    if (this.closed || this.index.offset < baseOffset) return;
    for (const [lane, own] of Map.groupBy(records, ({ timing }) => timing.lane))
      this.#lanes.get(lane)?.onAppended(own);
  }

  hasTurn(target: BrokerId): boolean {
    return this.#sends.get(target)?.isFree ?? true;
  }

  inTurn<Result>(target: BrokerId, work: () => Promise<Result>): Promise<Result> {
    const sends = this.#sends.get(target) ?? new Semaphore(SENDS_PER_BROKER_COUNT);
    this.#sends.set(target, sends);
    return sends.run(work);
  }

  remove(lane: string): void {
    this.#lanes.delete(lane);
  }

  /** Waits for records that lie below `endOffset`. Returns why they are not delivered, if they are not. */
  async undelivered(
    awaited: AwaitedDeliveries,
    endOffset: Offset,
    timeoutMs: number,
  ): Promise<string | undefined> {
    const isIndexed = await this.index.reach(endOffset, timeoutMs);
    if (!isIndexed || !this.#isLoaded || this.closed) return "the index is not ready";
    const reasons = [...awaited].map(async ([name, dueMs]) => {
      const lane = this.#lanes.get(name);
      if (lane === undefined || (await lane.delivered(dueMs, timeoutMs))) return undefined;
      return (
        lane.stop?.message ??
        `${lane.target.topic}-${lane.target.partition} has not acknowledged it`
      );
    });
    return (await Promise.all(reasons)).find((reason) => reason !== undefined);
  }

  async list(request: ListSchedules): Promise<ScheduleList> {
    await this.#current(this.leader.highWatermark);
    return await listPending(this, request);
  }

  async cancel({ id, revision, topic }: CancelSchedule): Promise<boolean> {
    const key = recordKey(topic, id);
    const { leader, writes } = this;
    // From here on no lane claims the record, and every earlier claim is in the log.
    writes.begin(key);
    try {
      const { logEndOffset } = leader.log;
      await this.#current(logEndOffset);
      const entry = await this.index.head<Entry>(key);
      if (revision !== undefined) {
        const isReplaced = await this.#isReplaced(entry, revision);
        if (isReplaced || !writes.areOthersSeen(key, logEndOffset)) {
          const message = `the scheduled record ${id} has been replaced since it was listed, or is being changed; nothing was cancelled`;
          throw new OttlaError("PREVIEW_OUTDATED", message, { field: "revision" });
        }
      }
      // Even without a pending record: a deposed leader must not answer for its successor.
      await this.#current(this.append([[key, null]]));
      return entry?.pending !== undefined;
    } finally {
      writes.end([key], leader.log.logEndOffset);
    }
  }

  /** A cancellation would also override what an open transaction has written. */
  async #isReplaced(entry: Entry | undefined, revision: string): Promise<boolean> {
    if (entry === undefined) return false;
    const { holds, offset, pending } = entry;
    if (holds > 0 || pending === undefined) return holds > 0;
    let isSame = false;
    await this.index.scan(pending.lane, { dueMs: pending.dueMs, offset }, (record) => {
      isSame = record.offset === offset && hasRevision(record, revision);
      return false;
    });
    return !isSame;
  }

  /** Everything that earlier leaders appended must be in the index before a lane runs. */
  async #load(endOffset: Offset): Promise<void> {
    await this.indexed(endOffset);
    const claimed = new Set(await this.index.claimedLanes());
    if (this.closed) return;
    this.#isLoaded = true;
    if (this.standby !== undefined) return;
    this.index.onAdded = (added) => {
      for (const [lane, place] of added) this.#wake(lane, place, false);
    };
    for (const lane of new Set([...claimed, ...this.index.counts.keys()])) {
      this.#wake(lane, FIRST_PLACE, claimed.has(lane));
    }
  }

  #wake(name: string, place: DuePlace, hasClaim: boolean): void {
    if (this.closed) return;
    const lane = this.#lanes.get(name) ?? new Lane(this.#ports, this, name, hasClaim);
    this.#lanes.set(name, lane);
    lane.onAdded(place);
  }

  async #current(offset: Offset): Promise<void> {
    const hasReached = await this.index.reach(offset, WAIT_MS);
    if (this.closed) throw this.#gone();
    if (hasReached && this.#isLoaded) return;
    const { partition, topic } = this.leader.name;
    const why = this.leader.underMinIsr ? "has too few in-sync replicas" : "is loading its index";
    throw new OttlaError("LEADER_NOT_AVAILABLE", `${topic}-${partition} ${why}`);
  }

  #gone(): OttlaError {
    const { partition, topic } = this.leader.name;
    return new OttlaError(
      "NOT_LEADER_OR_FOLLOWER",
      `the leader of ${topic}-${partition} has changed`,
    );
  }
}
