/**
 * Delivers the records of one partition of `__scheduled` to one target partition. It performs the
 * steps that `LaneState` decides.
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
import type { DuePlace } from "../../../core/model/schedules.ts";
import type { DeadLetters } from "../../../core/replica/share-messages.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { MetadataBarrier } from "../metadata-barrier.ts";
import { draftClaim } from "./core/claim.ts";
import { DueRecords, type PendingRecord } from "./core/due-records.ts";
import { LAST_PLACE } from "./core/index-draft.ts";
import {
  isSequenceGap,
  LaneState,
  type LaneView,
  LONGEST_SLEEP_MS,
  mayReclaim,
  PACE_MS,
} from "./core/lane-state.ts";
import type { RecentWrites } from "./core/recent-writes.ts";
import {
  type Binding,
  batchOfClaim,
  bindingKey,
  type Change,
  type Claim,
  claimKey,
  type LaneTarget,
  laneTarget,
  type Packed,
  pack,
} from "./core/records.ts";
import type { TimeBounds } from "./core/steady-clock.ts";
import type { ScheduleIndex } from "./schedule-index.ts";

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

export class Lane {
  readonly target: LaneTarget;
  readonly #ports: Ports;
  readonly #owner: LaneOwner;
  readonly name: string;
  /** The target's id in this cluster. Undefined until a restored lane is bound. */
  #topicId: TopicId | undefined;
  readonly #state: LaneState;
  #timer: Timer | undefined;
  #isRunning = false;

  constructor(ports: Ports, owner: LaneOwner, name: string, hasClaim: boolean) {
    this.#ports = ports;
    this.#owner = owner;
    this.name = name;
    this.target = laneTarget(name);
    this.#state = new LaneState(owner.leader.name.topicId, hasClaim);
    if (this.target.home === owner.leader.name.topicId) this.#topicId = this.target.topicId;
  }

  get state(): Pick<LaneState, "lowerBound" | "oldestDueMs"> {
    return this.#state;
  }

  onAdded(place: DuePlace): void {
    if (this.#state.onAdded(place)) this.#arm();
  }

  onMetadata(): void {
    if (this.#state.onMetadata(this.#view())) this.#arm();
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Derives the next step's time from the lane's state, after every change of it. */
  #arm(): void {
    if (this.#isRunning || this.#owner.closed) return;
    this.#timer?.cancel();
    const waitMs = this.#state.waitMs(this.#view());
    if (waitMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#ports.timers.after(Math.min(Math.ceil(waitMs), LONGEST_SLEEP_MS), () => {
      if (this.#state.waitMs(this.#view()) > 0) this.#arm();
      else
        this.#run().catch((thrown: unknown) =>
          this.#ports.fatal("a lane of schedules failed", thrown),
        );
    });
  }

  #view(): LaneView {
    const leader = this.#partition()?.leader;
    return {
      monotonicMs: this.#ports.clock.monotonicMs(),
      nowMs: this.#owner.broker.now().earliestMs,
      target: leader === undefined ? "missing" : leader === NONE ? "offline" : "online",
    };
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    try {
      if ((await this.#step()) === "ended") {
        this.#owner.remove(this.name);
        return;
      }
      this.#state.onStepDone();
    } catch (thrown) {
      if (!this.#owner.closed) this.#onFailure(toOttlaError(thrown));
    }
    this.#isRunning = false;
    this.#arm();
  }

  async #step(): Promise<"ended" | undefined> {
    const owner = this.#owner;
    this.#topicId ??= await this.#bind();
    const leader = this.#partition()?.leader ?? NONE;
    const step = this.#state.beginStep(this.#view());
    if (step === "drop") return await this.#drop();
    if (step === "deliver") await owner.inTurn(leader, () => this.#deliver());
    else if (step === "resend") await owner.inTurn(leader, () => this.#resend());
    else if (step === "clear claim") {
      owner.append([[claimKey(this.name), null]]);
      this.#state.onClaimCleared();
    } else if (step === "await leader") {
      // The records stay pending, so they can still be cancelled. The alert needs the first one's time.
      await this.#take(Number.NEGATIVE_INFINITY, () => undefined);
      if (this.#state.lowerBound.dueMs <= owner.broker.now().earliestMs) throw this.#noLeader();
    }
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
    claim: (records: readonly PendingRecord[]) => Result,
  ): Promise<Result> {
    const { index, writes } = this.#owner;
    await this.#owner.indexed(writes.floor);
    const { hasHolds, offset: indexOffset } = index;
    const due = new DueRecords(untilMs, this.#partition() && this.#config().maxMessageBytes);
    await index.scan(this.name, this.#state.beginRead(), (record) => due.offer(record));
    const entries = hasHolds ? await index.entries(due.keys) : undefined;
    const { free, next, outcome } = due.take({ writes, indexOffset, entries });
    const result = claim(free);
    this.#state.endRead(next, outcome);
    return result;
  }

  #config(): TopicConfig {
    return this.#owner.broker.topicConfig(this.target.topic);
  }

  async #deliver(): Promise<void> {
    const owner = this.#owner;
    if (!this.#state.hasProducer) this.#state.onProducerId(await owner.broker.newProducerId());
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

  #appendClaim(records: readonly PendingRecord[], nowMs: number) {
    if (records.length === 0) return undefined;
    const { calendar } = this.#ports;
    const options = { topic: this.target.topic, config: this.#config(), nowMs, calendar };
    const { body, changes, dueTimes, refusals } = draftClaim(records, options);
    const [dueMs] = dueTimes;
    const claim =
      dueMs === undefined
        ? undefined
        : { head: this.#state.newClaim(dueTimes.length, dueMs), body };
    const endOffset = this.#append(changes, claim);
    if (refusals[0] !== undefined) this.#onDropped("refused", refusals.length, refusals[0].message);
    return { claim, dueTimes, endOffset };
  }

  #append(changes: readonly Change[], claim: Packed<Claim> | undefined): Offset {
    if (claim === undefined) return this.#owner.append(changes);
    const endOffset = this.#owner.append([
      ...changes,
      [claimKey(this.name), pack(claim.head, claim.body)],
    ]);
    this.#state.onClaimed(claim.head);
    return endOffset;
  }

  /** The batch is read again for each attempt, so a target that is down holds no memory. */
  async #resend(): Promise<void> {
    const claim = await this.#owner.index.get<Claim>(claimKey(this.name));
    if (claim === undefined)
      throw new OttlaError("CORRUPT_MESSAGE", "the index lacks the lane's claim");
    await this.#send({ head: this.#state.resend(claim.head), body: claim.body });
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
      this.#state.onSent(clock.monotonicMs());
      meter.count("ottla_scheduled_delivered_total", {}, claim.head.recordsCount);
      return;
    }
    if (isSequenceGap(error.code)) {
      const confirmed = (await broker.barrier.pass()) ? this.#partition() : undefined;
      if (mayReclaim(before.leaderEpoch, confirmed?.leaderEpoch)) await this.#reclaim(claim);
    }
    throw new OttlaError(error.code, error.message);
  }

  /** The target has lost this producer's earlier batches, so the batch needs a new one. */
  async #reclaim({ body, head }: Packed<Claim>): Promise<void> {
    this.#state.onProducerId(await this.#owner.broker.newProducerId());
    const fresh = this.#state.newClaim(head.recordsCount, head.dueMs);
    await this.#owner.indexed(this.#append([], { head: fresh, body }));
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
    const unsent = this.#state.claim === "unsent" ? await owner.index.get<Claim>(key) : undefined;
    const endOffset = await this.#take(LAST_PLACE.dueMs - 1, (records) => {
      const keys = [
        ...records.map((record) => record.key),
        ...(this.#state.claim === "none" ? [] : [key]),
      ];
      if (keys.length === 0) return 0;
      const end = owner.append(keys.map((each) => [each, null]));
      this.#state.onClaimCleared();
      const count = records.length + (unsent?.head.recordsCount ?? 0);
      if (count > 0) this.#onDropped("deleted", count, "the topic was deleted");
      return end;
    });
    await owner.indexed(endOffset);
    return this.#state.isEmpty ? "ended" : undefined;
  }

  #onDropped(reason: "deleted" | "refused", recordsCount: number, cause: string): void {
    const { partition, topic } = this.target;
    this.#ports.meter.count("ottla_scheduled_dropped_total", { reason }, recordsCount);
    this.#ports.logger.warn("dropped scheduled records", { topic, partition, recordsCount, cause });
  }

  #onFailure({ code, message }: OttlaError): void {
    if (!this.#state.onStepFailed(this.#ports.clock.monotonicMs())) return;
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
