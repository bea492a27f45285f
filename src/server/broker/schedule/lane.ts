/**
 * Delivers the records of one partition of `__scheduled` to one target partition.
 *
 * A *claim* moves due records out of the pending set and into one batch with a producer id and a
 * sequence, in one atomic append. The batch is sent only once the claim is committed, and until the
 * target has acknowledged it. Any leader, deposed or new, therefore sends the same batch, and the
 * target's check of sequences writes it once.
 */
import type { TopicConfig } from "../../../config/topic-config.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { MetadataImage, PartitionImage } from "../../../core/metadata/image.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import {
  type BrokerId,
  NONE,
  type Offset,
  type ProducerId,
  type TopicId,
} from "../../../core/model/ids.ts";
import { compareDue, type DuePlace } from "../../../core/model/schedules.ts";
import { BatchBuilder } from "../../../core/record/records.ts";
import type { DeadLetters } from "../../../core/replica/share-messages.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { RETIRED_PRODUCER_IDS } from "../../tiering/restore/core/batches.ts";
import type { MetadataBarrier } from "../metadata-barrier.ts";
import { FIRST_PLACE, LAST_PLACE } from "./core/index-draft.ts";
import type { RecentWrites } from "./core/recent-writes.ts";
import {
  appendDelivery,
  type Binding,
  batchOfClaim,
  bindingKey,
  type Change,
  type Claim,
  claimKey,
  decodeContent,
  deliveredBytes,
  idOfKey,
  type LaneTarget,
  laneTarget,
  type Packed,
  pack,
} from "./core/records.ts";
import { targetRefusal } from "./core/request.ts";
import type { TimeBounds } from "./core/steady-clock.ts";
import type { IndexedRecord, ScheduleIndex } from "./schedule-index.ts";

/** What lanes need from the rest of the broker. */
export interface BrokerServices {
  readonly image: () => MetadataImage;
  readonly topicConfig: (topic: string) => TopicConfig;
  readonly barrier: Pick<MetadataBarrier, "pass">;
  readonly newProducerId: () => Promise<ProducerId>;
  readonly send: (
    leader: BrokerId,
    batch: DeadLetters,
  ) => Promise<{ readonly error: ItemError | undefined }>;
  readonly now: () => TimeBounds;
  /** A backup is taking its cut, so nothing may be sent. */
  readonly isHeld: () => boolean;
}

export interface LaneOwner {
  readonly leader: LeaderReplica;
  readonly index: ScheduleIndex;
  readonly writes: RecentWrites;
  readonly broker: BrokerServices;
  readonly closed: boolean;
  append(changes: readonly Change[]): Offset;
  committed(endOffset: Offset): Promise<void>;
  indexed(endOffset: Offset): Promise<void>;
  inTurn<Result>(target: BrokerId, work: () => Promise<Result>): Promise<Result>;
  remove(lane: string): void;
}

interface Taken {
  readonly records: readonly IndexedRecord[];
  /** The first record that was not looked at. */
  readonly next: DuePlace;
  readonly isFull: boolean;
}

const BATCH_COUNT = 1_000;
const BATCH_BYTES = 512 * 1024;
/** The least time between two claims that are not full. It bounds the fixed cost of small batches. */
const PACE_MS = 25;
/** A timer counts monotonic time, so the wall clock is read again this often. */
const LONGEST_SLEEP_MS = 1_000;
const RETRY_MS = 20;
/** The next claim replaces a delivered one. A lane that stays idle this long writes a tombstone. */
const IDLE_MS = 1_000;
const WARN_AFTER_MS = 10_000;
const WARN_EVERY_MS = 60_000;
const CRON_COUNT = 20;
const SEQUENCE_MODULUS = 0x8000_0000;

export class Lane {
  readonly target: LaneTarget;
  readonly #ports: Ports;
  readonly #owner: LaneOwner;
  readonly name: string;
  /** The target's id in this cluster. Undefined until a restored lane is bound. */
  #topicId: TopicId | undefined;
  /** No pending record lies before this place, except those that the running claim has read. */
  #from = LAST_PLACE;
  /** Where the running claim began to read. */
  #reading: DuePlace | undefined;
  /** What the log's claim needs: to be sent, to be cleared, or nothing. */
  #claim: "unsent" | "sent" | "none";
  #claimDueMs = Number.POSITIVE_INFINITY;
  /** Each leadership takes new ids, so it needs no sequence from an earlier one. */
  #producer: { readonly id: ProducerId; sequence: number } | undefined;
  #sentMs = 0;
  #notBeforeMs = 0;
  #failure: { readonly sinceMs: number; warnedMs: number } | undefined;
  #stalls = 0;
  #timer: Timer | undefined;
  #isRunning = false;

  constructor(ports: Ports, owner: LaneOwner, name: string, hasClaim: boolean) {
    this.#ports = ports;
    this.#owner = owner;
    this.name = name;
    this.target = laneTarget(name);
    this.#claim = hasClaim ? "unsent" : "none";
    if (this.target.home === owner.leader.name.topicId) this.#topicId = this.target.topicId;
  }

  get lowerBound(): DuePlace {
    return earlier(this.#from, this.#reading ?? LAST_PLACE);
  }

  /** The due time of the oldest record that is not delivered, as far as it is known. */
  get oldestDueMs(): number {
    const { dueMs } = this.lowerBound;
    return Math.min(this.#claimDueMs, dueMs === FIRST_PLACE.dueMs ? LAST_PLACE.dueMs : dueMs);
  }

  onAdded(place: DuePlace): void {
    if (compareDue(place, this.#from) >= 0) return;
    this.#from = place;
    this.#arm();
  }

  /** The target may have a new leader, or be deleted. */
  onMetadata(): void {
    if (this.#failure === undefined && this.#partition() !== undefined) return;
    this.#notBeforeMs = 0;
    this.#arm();
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Derives the next step's time from the lane's state, after every change of it. */
  #arm(): void {
    if (this.#isRunning || this.#owner.closed) return;
    this.#timer?.cancel();
    const waitMs = this.#waitMs();
    if (waitMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#ports.timers.after(Math.min(Math.ceil(waitMs), LONGEST_SLEEP_MS), () => {
      if (this.#waitMs() > 0) this.#arm();
      else
        this.#run().catch((thrown: unknown) =>
          this.#ports.fatal("a lane of schedules failed", thrown),
        );
    });
  }

  #waitMs(): number {
    const nowMs = this.#ports.clock.monotonicMs();
    const { dueMs } = this.#from;
    let waitMs =
      dueMs === LAST_PLACE.dueMs
        ? Number.POSITIVE_INFINITY
        : dueMs - this.#owner.broker.now().earliestMs;
    if (this.#claim === "sent") waitMs = Math.min(waitMs, this.#sentMs + IDLE_MS - nowMs);
    if (this.#claim === "unsent" || this.#partition() === undefined) waitMs = 0;
    return Math.max(0, waitMs, this.#notBeforeMs - nowMs);
  }

  async #run(): Promise<void> {
    const { clock } = this.#ports;
    this.#isRunning = true;
    this.#notBeforeMs = clock.monotonicMs() + PACE_MS;
    try {
      if ((await this.#step()) === "ended") {
        this.#owner.remove(this.name);
        return;
      }
      this.#failure = undefined;
    } catch (thrown) {
      if (!this.#owner.closed) this.#onFailure(toOttlaError(thrown));
    }
    this.#isRunning = false;
    this.#arm();
  }

  async #step(): Promise<"ended" | undefined> {
    const owner = this.#owner;
    this.#topicId ??= await this.#bind();
    const partition = this.#partition();
    if (partition === undefined) return await this.#drop();
    if (this.#claim === "sent" && this.#from.dueMs > owner.broker.now().earliestMs) {
      if (this.#ports.clock.monotonicMs() < this.#sentMs + IDLE_MS) return undefined;
      owner.append([[claimKey(this.name), null]]);
      this.#claim = "none";
      return undefined;
    }
    if (partition.leader === NONE && this.#claim !== "unsent") {
      // The records stay pending, so they can still be cancelled. The alert needs the first one's time.
      await this.#take(Number.NEGATIVE_INFINITY, () => undefined);
      if (this.#from.dueMs > owner.broker.now().earliestMs) return undefined;
      throw this.#noLeader();
    }
    await owner.inTurn(partition.leader, () =>
      this.#claim === "unsent" ? this.#resend() : this.#deliver(),
    );
    return undefined;
  }

  #partition(): PartitionImage | undefined {
    return this.#owner.broker.image().topics.get(this.#topicId ?? "")?.partitions[
      this.target.partition
    ];
  }

  /** After a restore, the lane's topic is the one that first has its name. The log remembers which. */
  async #bind(): Promise<TopicId> {
    const { broker, index, leader } = this.#owner;
    const key = bindingKey(this.name);
    const home = leader.name.topicId;
    const known = (await index.get<Binding>(key))?.head;
    if (known?.home === home) return known.topicId;
    const topicId = broker.image().topicIds.get(this.target.topic) ?? "";
    await this.#owner.indexed(
      this.#owner.append([[key, pack({ home, topicId } satisfies Binding)]]),
    );
    return topicId;
  }

  /**
   * Reads the records that are due at `untilMs`, and calls `claim` with those that no client is
   * changing. `claim` must append in the same turn, so that no cancellation gets between.
   */
  async #take<Result>(
    untilMs: number,
    claim: (records: readonly IndexedRecord[]) => Result,
  ): Promise<Result> {
    const { index, writes } = this.#owner;
    await this.#owner.indexed(writes.floor);
    const { hasHolds, offset: indexOffset } = index;
    const from = this.#from;
    this.#reading = from;
    this.#from = LAST_PLACE;
    try {
      const { isFull, next, records } = await this.#read(from, untilMs);
      const entries = hasHolds ? await index.entries(records.map(({ key }) => key)) : undefined;
      const free: IndexedRecord[] = [];
      let first = next;
      for (const record of records) {
        const entry = entries?.get(record.key);
        const isHeld =
          entries !== undefined && (entry?.offset !== record.offset || entry.holds > 0);
        if (!isHeld && writes.isSeen(record.key, indexOffset)) free.push(record);
        else first = earlier(first, record);
      }
      const result = claim(free);
      this.#from = earlier(this.#from, first);
      this.#stalls = free.length === 0 && records.length > 0 ? this.#stalls + 1 : 0;
      if (this.#stalls > 0) this.#notBeforeMs += Math.min(this.#stalls * PACE_MS, 100);
      else if (isFull) this.#notBeforeMs = 0;
      return result;
    } catch (thrown) {
      this.#from = earlier(this.#from, from);
      throw thrown;
    } finally {
      this.#reading = undefined;
    }
  }

  async #read(from: DuePlace, untilMs: number): Promise<Taken> {
    const records: IndexedRecord[] = [];
    const { maxMessageBytes } =
      this.#partition() === undefined ? { maxMessageBytes: BATCH_BYTES } : this.#config();
    // The margin is for the batch's header, and for a codec that enlarges its input.
    let leftBytes = Math.min(BATCH_BYTES, maxMessageBytes * 0.8 - 128);
    let leftCrons = CRON_COUNT;
    let next = LAST_PLACE;
    await this.#owner.index.scan(this.name, from, (record) => {
      leftBytes -= deliveredBytes(record.content, idOfKey(record.key));
      if (record.timing.cron !== undefined) leftCrons--;
      const fits =
        records.length === 0 || (records.length < BATCH_COUNT && leftBytes >= 0 && leftCrons >= 0);
      if (record.dueMs <= untilMs && fits) return records.push(record) > 0;
      next = earlier(next, record);
      return false;
    });
    return { records, next, isFull: next.dueMs <= untilMs };
  }

  #config(): TopicConfig {
    return this.#owner.broker.topicConfig(this.target.topic);
  }

  async #deliver(): Promise<void> {
    const owner = this.#owner;
    this.#producer ??= { id: await owner.broker.newProducerId(), sequence: 0 };
    const nowMs = owner.broker.now().earliestMs;
    const claimed = await this.#take(nowMs, (records) => this.#appendClaim(records, nowMs));
    if (claimed === undefined) return;
    try {
      await owner.committed(claimed.endOffset);
      if (claimed.claim === undefined) return;
      await this.#send(claimed.claim);
      const sentMs = owner.broker.now().earliestMs;
      for (const dueMs of claimed.dueTimes) {
        this.#ports.meter.observe(
          "ottla_scheduled_lateness_seconds",
          {},
          Math.max(0, sentMs - dueMs) / 1_000,
        );
      }
    } finally {
      // The next step reads the index, and must not find these records there again.
      await owner.indexed(claimed.endOffset);
    }
  }

  #appendClaim(records: readonly IndexedRecord[], nowMs: number) {
    if (records.length === 0) return undefined;
    const { topic } = this.target;
    const config = this.#config();
    const builder = new BatchBuilder(
      records.reduce((sum, { content }) => sum + content.length + 64, 64),
    );
    const changes: Change[] = [];
    const dueTimes: number[] = [];
    const refusals: OttlaError[] = [];
    for (const record of records) {
      const id = idOfKey(record.key);
      const content = decodeContent(record.content);
      const size = { hasKey: content.key !== null, sizeBytes: deliveredBytes(record.content, id) };
      const refused = targetRefusal(topic, config, size);
      if (refused === undefined) {
        appendDelivery(builder, content, id, record.dueMs);
        dueTimes.push(record.dueMs);
      } else refusals.push(refused);
      changes.push([record.key, this.#nextOccurrence(record, nowMs)]);
    }
    const [dueMs] = dueTimes;
    const claim =
      dueMs === undefined ? undefined : this.#claimOf(builder.section(), dueTimes.length, dueMs);
    if (claim !== undefined) changes.push([claimKey(this.name), pack(claim.head, claim.body)]);
    const endOffset = this.#owner.append(changes);
    if (claim !== undefined) this.#onClaimed(claim.head);
    if (refusals[0] !== undefined) this.#onDropped("refused", refusals.length, refusals[0].message);
    return { claim, dueTimes, endOffset };
  }

  /** Counted from now, so times that were missed during an outage fire once. */
  #nextOccurrence({ content, timing }: IndexedRecord, nowMs: number): Uint8Array | null {
    const { cron, timeZone = "UTC" } = timing;
    const dueMs = cron === undefined ? undefined : this.#ports.calendar.next(cron, timeZone, nowMs);
    return dueMs === undefined ? null : pack({ ...timing, dueMs }, content);
  }

  #claimOf(body: Uint8Array, recordsCount: number, dueMs: number): Packed<Claim> {
    const { id: producerId, sequence } = this.#producer as { id: ProducerId; sequence: number };
    return {
      head: { home: this.#owner.leader.name.topicId, producerId, sequence, recordsCount, dueMs },
      body,
    };
  }

  #onClaimed({ dueMs, producerId, recordsCount, sequence }: Claim): void {
    this.#producer = { id: producerId, sequence: (sequence + recordsCount) % SEQUENCE_MODULUS };
    this.#claim = "unsent";
    this.#claimDueMs = dueMs;
  }

  /** The batch is read again for each attempt, so a target that is down holds no memory. */
  async #resend(): Promise<void> {
    const claim = await this.#owner.index.get<Claim>(claimKey(this.name));
    if (claim === undefined)
      throw new OttlaError("CORRUPT_MESSAGE", "the index lacks the lane's claim");
    const { dueMs, home, producerId } = claim.head;
    this.#claimDueMs = dueMs;
    // A restore has changed the producer ids in the target's log, which may hold this batch.
    const isRestored = home !== this.#owner.leader.name.topicId;
    const head = isRestored
      ? { ...claim.head, producerId: producerId + RETIRED_PRODUCER_IDS }
      : claim.head;
    await this.#send({ head, body: claim.body });
  }

  async #send(claim: Packed<Claim>): Promise<void> {
    const { clock, codecs, meter, timers } = this.#ports;
    const { broker } = this.#owner;
    const { partition, topic } = this.target;
    while (broker.isHeld()) await timers.sleep(PACE_MS);
    const before = this.#partition();
    if (before === undefined || before.leader === NONE) throw this.#noLeader();
    const batch = batchOfClaim(claim, Math.floor(clock.wallMs()), codecs.crc32c);
    const topicId = this.#topicId as TopicId;
    const { error } = await broker.send(before.leader, { topic, topicId, partition, batch });
    if (error === undefined) {
      this.#claim = "sent";
      this.#claimDueMs = Number.POSITIVE_INFINITY;
      this.#sentMs = clock.monotonicMs();
      meter.count("ottla_scheduled_delivered_total", {}, claim.head.recordsCount);
      return;
    }
    const isGap =
      error.code === "OUT_OF_ORDER_SEQUENCE_NUMBER" || error.code === "UNKNOWN_PRODUCER_ID";
    // A deposed leader also sees a gap, while its successor may have the batch.
    if (
      isGap &&
      (await broker.barrier.pass()) &&
      this.#partition()?.leaderEpoch === before.leaderEpoch
    ) {
      await this.#reclaim(claim);
    }
    throw new OttlaError(error.code, error.message);
  }

  /** The target has lost this producer's earlier batches, so the batch needs a new one. */
  async #reclaim({ body, head }: Packed<Claim>): Promise<void> {
    this.#producer = { id: await this.#owner.broker.newProducerId(), sequence: 0 };
    const fresh = this.#claimOf(body, head.recordsCount, head.dueMs).head;
    const endOffset = this.#owner.append([[claimKey(this.name), pack(fresh, body)]]);
    this.#onClaimed(fresh);
    await this.#owner.indexed(endOffset);
  }

  /** Removes the records of a deleted topic, whether or not they are due. */
  async #drop(): Promise<"ended" | undefined> {
    const owner = this.#owner;
    // An earlier leader's metadata may have been newer than this one's.
    if (!(await owner.broker.barrier.pass())) {
      throw new OttlaError(
        "LEADER_NOT_AVAILABLE",
        "the topic is not known, and the controller does not answer",
      );
    }
    if (this.#partition() !== undefined) return undefined;
    const key = claimKey(this.name);
    const unsent = this.#claim === "unsent" ? await owner.index.get<Claim>(key) : undefined;
    const endOffset = await this.#take(LAST_PLACE.dueMs - 1, (records) => {
      const keys = [
        ...records.map((record) => record.key),
        ...(this.#claim === "none" ? [] : [key]),
      ];
      if (keys.length === 0) return 0;
      const end = owner.append(keys.map((each) => [each, null]));
      this.#claim = "none";
      this.#claimDueMs = Number.POSITIVE_INFINITY;
      const count = records.length + (unsent?.head.recordsCount ?? 0);
      if (count > 0) this.#onDropped("deleted", count, "the topic was deleted");
      return end;
    });
    await owner.indexed(endOffset);
    return this.#from.dueMs === LAST_PLACE.dueMs ? "ended" : undefined;
  }

  #onDropped(reason: "deleted" | "refused", recordsCount: number, cause: string): void {
    const { partition, topic } = this.target;
    this.#ports.meter.count("ottla_scheduled_dropped_total", { reason }, recordsCount);
    this.#ports.logger.warn("dropped scheduled records", { topic, partition, recordsCount, cause });
  }

  #onFailure({ code, message }: OttlaError): void {
    const nowMs = this.#ports.clock.monotonicMs();
    this.#failure ??= { sinceMs: nowMs, warnedMs: Number.NEGATIVE_INFINITY };
    const lastedMs = nowMs - this.#failure.sinceMs;
    this.#notBeforeMs = nowMs + Math.min(RETRY_MS + lastedMs / 4, LONGEST_SLEEP_MS);
    if (lastedMs < WARN_AFTER_MS || nowMs < this.#failure.warnedMs + WARN_EVERY_MS) return;
    this.#failure.warnedMs = nowMs;
    const { partition, topic } = this.target;
    this.#ports.logger.warn("scheduled records cannot be delivered; retrying", {
      topic,
      partition,
      code,
      cause: message,
    });
  }

  #noLeader(): OttlaError {
    const { partition, topic } = this.target;
    return new OttlaError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
  }
}

/** Returns a bare place, which keeps no record's bytes alive. */
function earlier(left: DuePlace, right: DuePlace): DuePlace {
  return compareDue(left, right) <= 0 ? left : { dueMs: right.dueMs, offset: right.offset };
}
