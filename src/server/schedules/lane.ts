/**
 * Delivers the records of one partition of `__scheduled` to one target partition. It performs the
 * steps that `LaneState` decides.
 */

import { AssertionError, assert } from "../../core/base/assert.ts";
import type { TopicConfig } from "../../core/config/topic-config.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import { type MetadataImage, type PartitionImage, topicByName } from "../../core/metadata/image.ts";
import { mirrorOf, readOnlyError } from "../../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import {
  type BrokerId,
  NONE,
  type Offset,
  type ProducerId,
  type TopicId,
} from "../../core/model/ids.ts";
import type { DuePlace, ScheduleStop } from "../../core/model/schedules.ts";
import type { BrokerBatch } from "../../core/replica/share-messages.ts";
import { draftClaim, refusalOfPending } from "../../core/schedule/claim.ts";
import { DueRecords, type Taken } from "../../core/schedule/due-records.ts";
import { LAST_PLACE } from "../../core/schedule/index-draft.ts";
import {
  isSequenceGap,
  LaneState,
  type LaneView,
  LONGEST_SLEEP_MS,
  mayReclaim,
  PACE_MS,
} from "../../core/schedule/lane-state.ts";
import { chargeRuns, type OwnerAccess, OwnerGate } from "../../core/schedule/owners.ts";
import type { RecentWrites } from "../../core/schedule/recent-writes.ts";
import type { PendingRecord } from "../../core/schedule/records.ts";
import {
  batchOfClaim,
  type Change,
  type Claim,
  claimKey,
  type LaneTarget,
  laneTarget,
  type Owner,
  type Packed,
  pack,
} from "../../core/schedule/records.ts";
import {
  isRefusedLane,
  parkedOwner,
  type RouteOptions,
  route,
} from "../../core/schedule/routing.ts";
import type { TimeBounds } from "../../core/schedule/steady-clock.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import { Condition } from "../concurrency/condition.ts";
import type { MetadataBarrier } from "../operations/metadata-barrier.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";
import type { ScheduleIndex } from "./schedule-index.ts";

/** What lanes need from the rest of the broker. */
export interface BrokerServices {
  readonly image: () => MetadataImage;
  readonly topicConfig: (topic: string) => TopicConfig;
  readonly barrier: Pick<MetadataBarrier, "pass">;
  readonly access: OwnerAccess;
  readonly newProducerId: () => Promise<ProducerId>;
  readonly send: (
    leader: BrokerId,
    batch: BrokerBatch,
  ) => Promise<{ readonly error: ItemError | undefined }>;
  readonly now: () => TimeBounds;
  /** A backup is taking its cut, so nothing may be sent. */
  readonly isHeld: () => boolean;
}

export interface LaneHost {
  readonly leader: LeaderReplica;
  readonly index: ScheduleIndex;
  readonly writes: RecentWrites;
  readonly broker: BrokerServices;
  readonly closed: boolean;
  /** Set while `__scheduled` is read-only. No lane exists then. */
  readonly standby: ScheduleStop | undefined;
  bind(lane: string): Promise<TopicId | undefined>;
  append(changes: readonly Change[]): Offset;
  committed(endOffset: Offset): Promise<void>;
  indexed(endOffset: Offset): Promise<void>;
  /** Whether `inTurn` would start its work at once. */
  hasTurn(target: BrokerId): boolean;
  inTurn<Result>(target: BrokerId, work: () => Promise<Result>): Promise<Result>;
  lane(name: string): Lane | undefined;
  lanes(): Iterable<Lane>;
  remove(lane: string): void;
}

/** What a step has appended. It has no claim if all its records have moved. */
interface Claimed {
  readonly claim: Packed<Claim> | undefined;
  readonly dueTimes: readonly number[];
  readonly endOffset: Offset;
}

export class Lane {
  readonly target: LaneTarget;
  readonly #ports: Ports;
  readonly #host: LaneHost;
  readonly name: string;
  /** The target's id in this cluster. Undefined until a lane from another cluster is bound. */
  #topicId: TopicId | undefined;
  readonly #state: LaneState;
  /** Only an owner's parking lane has one. */
  readonly #gate: OwnerGate | undefined;
  readonly #progress: Condition;
  #timer: Timer | undefined;
  #isRunning = false;

  constructor(ports: Ports, host: LaneHost, name: string, hasClaim: boolean) {
    this.#ports = ports;
    this.#host = host;
    this.#progress = new Condition(ports.timers);
    this.name = name;
    this.target = laneTarget(name);
    const owner = parkedOwner(name);
    const hasOwner = owner !== undefined && !isRefusedLane(name);
    this.#gate = hasOwner ? new OwnerGate(host.broker.access, owner, this.target.topic) : undefined;
    this.#state = new LaneState({
      home: host.leader.name.topicId,
      isPromoted: mirrorOf(host.broker.image(), host.leader.name.topicId) !== undefined,
      hasClaim,
      isParking: owner !== undefined,
      partitionsCount: this.#partitionsCount(),
    });
    if (this.target.home === host.leader.name.topicId) this.#topicId = this.target.topicId;
  }

  get state(): Pick<LaneState, "lowerBound" | "oldestDueMs" | "isEmpty" | "unsentCount"> {
    return this.#state;
  }

  /** What holds up the lane's records. */
  get stop(): ScheduleStop | undefined {
    const { name, underMinIsr } = this.#host.leader;
    const message = underMinIsr
      ? `${name.topic}-${name.partition} has too few in-sync replicas`
      : this.#state.failure;
    const reason = isRefusedLane(this.name) && !underMinIsr ? "refused" : "unavailable";
    return this.#blocker() ?? (message === undefined ? undefined : { reason, message });
  }

  onAdded(place: DuePlace): void {
    if (this.#state.onAdded(place)) this.#arm();
  }

  /**
   * An idle lane claims these records in the turn of their append, so both share one write. The index
   * must have everything before them. Records that the lane leaves reach it through the index.
   */
  onAppended(records: readonly PendingRecord[]): void {
    const host = this.#host;
    const leader = this.#partition()?.leader ?? NONE;
    const view = this.#view();
    if (this.#isRunning || !host.hasTurn(leader) || !this.#state.isIdle(view)) return;
    const due = new DueRecords(view.nowMs, this.#config().maxMessageBytes);
    records.every((record) => due.offer(record));
    const rivals = { writes: host.writes, indexOffset: host.index.offset, entries: undefined };
    const { free } = due.take(rivals);
    this.#timer?.cancel();
    this.#start(() =>
      host.inTurn(leader, () => this.#complete(this.#appendClaim(free, view.nowMs))),
    );
  }

  onMetadata(): void {
    if (this.#state.onMetadata(this.#view())) this.#arm();
  }

  /** Waits for the indexed records up to `dueMs`. Resolves false at the timeout, or if the lane closes. */
  delivered(dueMs: number, timeoutMs: number): Promise<boolean> {
    if (this.#state.onAwaited()) this.#arm();
    return this.#progress.wait(
      () => (this.#host.closed ? false : this.#state.hasDelivered(dueMs) || undefined),
      timeoutMs,
    );
  }

  close(): void {
    this.#timer?.cancel();
    this.#progress.onChange();
  }

  /** Derives the next step's time from the lane's state, after every change of it. */
  #arm(): void {
    if (this.#isRunning || this.#host.closed) return;
    this.#timer?.cancel();
    const waitMs = this.#state.waitMs(this.#view());
    if (waitMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#ports.timers.after(Math.min(Math.ceil(waitMs), LONGEST_SLEEP_MS), () => {
      if (this.#state.waitMs(this.#view()) > 0) this.#arm();
      else this.#start(() => this.#step());
    });
  }

  #blocker(): ScheduleStop | undefined {
    const { partition, topic } = this.target;
    const readOnly = readOnlyError(this.#host.broker.image(), this.#topicId ?? "");
    if (readOnly !== undefined) return { reason: "unavailable", message: readOnly.message };
    if (this.#isAwaited())
      return {
        reason: "unavailable",
        message: `${topic}-${partition} was not mirrored to this cluster; create it, or cancel its records`,
      };
    if (this.#partition()?.leader === NONE) return this.#noLeader();
    return this.#gate?.stop(this.#ports.clock.monotonicMs());
  }

  /** Whether the target partition has not been deleted, but has yet to be created in this cluster. */
  #isAwaited(): boolean {
    if (this.#partition() !== undefined) return false;
    const image = this.#host.broker.image();
    if (this.#topicId === undefined) return !image.topicIds.has(this.target.topic);
    const isPromoted = mirrorOf(image, this.#host.leader.name.topicId) !== undefined;
    return isPromoted && image.topics.has(this.#topicId);
  }

  #view(): LaneView {
    const isMissing = this.#partition() === undefined && !this.#isAwaited();
    return {
      monotonicMs: this.#ports.clock.monotonicMs(),
      nowMs: this.#host.broker.now().earliestMs,
      target: isMissing ? "missing" : this.#blocker() ? "blocked" : "open",
      partitionsCount: this.#partitionsCount(),
    };
  }

  #start(step: () => Promise<"ended" | undefined>): void {
    this.#run(step).catch((thrown: unknown) =>
      this.#ports.fatal("a lane of schedules failed", thrown),
    );
  }

  async #run(step: () => Promise<"ended" | undefined>): Promise<void> {
    assert(!this.#isRunning, "a lane runs one step at a time");
    this.#isRunning = true;
    try {
      if ((await step()) === "ended" && this.#state.isEmpty) {
        this.#host.remove(this.name);
        return;
      }
      this.#state.onStepDone();
    } catch (thrown) {
      if (thrown instanceof AssertionError) throw thrown;
      if (!this.#host.closed) this.#onFailure(toOttlaError(thrown));
    } finally {
      this.#progress.onChange();
    }
    this.#isRunning = false;
    this.#arm();
  }

  async #step(): Promise<"ended" | undefined> {
    const host = this.#host;
    if (this.#partition() === undefined) this.#topicId = await host.bind(this.name);
    if (this.#state.sweepFrom !== undefined) await this.#sweep(this.#state.sweepFrom);
    const leader = this.#partition()?.leader ?? NONE;
    const step = this.#state.beginStep(this.#view());
    if (step === "drop") return await this.#drop();
    if (step === "end") return "ended";
    if (step === "deliver") await host.inTurn(leader, () => this.#deliver());
    else if (step === "resend") await host.inTurn(leader, () => this.#resend());
    else if (step === "clear claim") {
      assert(this.#state.claim === "sent", "a claim stays in the log until it is delivered");
      host.append([[claimKey(this.name), null]]);
      this.#state.onClaimCleared();
    } else if (step === "wait") {
      // The records stay pending, so they can still be cancelled. The alert needs the first one's time.
      await this.#take(Number.NEGATIVE_INFINITY, () => undefined);
      const stop = this.#blocker();
      if (stop && this.#state.lowerBound.dueMs <= host.broker.now().earliestMs) throw errorOf(stop);
    }
    return undefined;
  }

  #partition(): PartitionImage | undefined {
    return this.#host.broker.image().topics.get(this.#topicId ?? "")?.partitions[
      this.target.partition
    ];
  }

  #partitionsCount(): number {
    return topicByName(this.#host.broker.image(), this.target.topic)?.partitions.length ?? 0;
  }

  /** Calls `claim` with the records that are due at `untilMs`, and moves past them. */
  #take<Result>(
    untilMs: number,
    claim: (records: readonly PendingRecord[]) => Result,
  ): Promise<Result> {
    const due = new DueRecords(untilMs, this.#partition() && this.#config().maxMessageBytes);
    return this.#read(this.#state.beginRead(), due, (taken) => {
      const result = claim(taken.free);
      this.#state.endRead(taken);
      return result;
    });
  }

  /** `use` must append in the same turn, so that no cancellation gets between. */
  async #read<Result>(
    from: DuePlace,
    due: DueRecords,
    use: (taken: Taken) => Result,
  ): Promise<Result> {
    const { index, writes } = this.#host;
    await this.#host.indexed(writes.floor);
    const { hasHolds, offset: indexOffset } = index;
    await index.scan(this.name, from, (record) => due.offer(record));
    const entries = hasHolds ? await index.entries(due.keys) : undefined;
    return use(due.take({ writes, indexOffset, entries }));
  }

  /**
   * Moves a page of records to their keys' new partitions, so that they are in order with later
   * records there. A record that the sweep misses moves when it is due.
   */
  async #sweep(from: DuePlace): Promise<void> {
    const page = new DueRecords(LAST_PLACE.dueMs - 1);
    const endOffset = await this.#read(from, page, ({ free }) => {
      const moves = this.#topicId === undefined ? [] : this.#route(free).moves;
      return moves.length === 0 ? 0 : this.#host.append(moves);
    });
    await this.#host.indexed(endOffset);
    this.#state.onSwept(from, page.end);
  }

  #config(): TopicConfig {
    return this.#host.broker.topicConfig(this.target.topic);
  }

  async #deliver(): Promise<void> {
    const host = this.#host;
    if (!this.#state.hasProducer) this.#state.onProducerId(await host.broker.newProducerId());
    const nowMs = host.broker.now().earliestMs;
    await this.#complete(await this.#take(nowMs, (records) => this.#appendClaim(records, nowMs)));
  }

  /** Sends the claim once it is committed. */
  async #complete(claimed: Claimed | undefined): Promise<undefined> {
    const host = this.#host;
    if (claimed === undefined) return;
    try {
      await host.committed(claimed.endOffset);
      if (claimed.claim === undefined) return;
      await this.#send(claimed.claim);
      const sentMs = host.broker.now().earliestMs;
      for (const dueMs of claimed.dueTimes) {
        this.#ports.meter.observe(
          "ottla_scheduled_lateness_seconds",
          {},
          Math.max(0, sentMs - dueMs) / 1_000,
        );
      }
    } finally {
      // The next step reads the index, and must not find these records there again.
      await host.indexed(claimed.endOffset);
    }
  }

  #appendClaim(records: readonly PendingRecord[], nowMs: number): Claimed | undefined {
    if (records.length === 0) return undefined;
    assert(this.#state.claim !== "unsent", "a new claim never replaces an unsent one");
    const { calendar } = this.#ports;
    const { metadataVersion } = this.#host.broker.image();
    const { moves, staying } = this.#admit(records);
    const { body, changes, dueTimes } = draftClaim(staying, { nowMs, metadataVersion, calendar });
    const [dueMs] = dueTimes;
    const claim =
      dueMs === undefined
        ? undefined
        : { head: this.#state.newClaim(dueTimes.length, dueMs), body };
    const endOffset = this.#append([...moves, ...changes], claim);
    this.#warnOfZones(staying, nowMs);
    return { claim, dueTimes, endOffset };
  }

  #warnOfZones(records: readonly PendingRecord[], nowMs: number): void {
    const { calendar, logger, meter } = this.#ports;
    for (const {
      timing: { timeZone },
    } of records) {
      if (timeZone === undefined || !calendar.isOutdated(timeZone, nowMs)) continue;
      meter.count("ottla_scheduled_outdated_zone_runs_total", {}, 1);
      const message =
        "a recurring record may run at the wrong hour; upgrade Node for new time zone data";
      logger.warn(message, { topic: this.target.topic, timeZone });
    }
  }

  /** Applies the target's settings, and the owners' rights and quotas. A shared lane parks what must wait, and a parking lane throws. */
  #admit(records: readonly PendingRecord[]) {
    const config = this.#config();
    const isRefused = (record: PendingRecord): boolean => {
      const refusal = refusalOfPending(record, this.target.topic, config);
      if (refusal !== undefined && isRefusedLane(this.name)) throw refusal;
      return refusal !== undefined;
    };
    if (this.#gate === undefined) {
      const mustPark = (owner: Owner, lane: string): boolean => this.#mustPark(owner, lane);
      const routed = this.#route(records, { isRefused, mustPark });
      chargeRuns(this.#host.broker.access, routed.staying);
      return routed;
    }
    const routed = this.#route(records, { isRefused });
    const stop = this.#gate.pass(routed.staying, this.#ports.clock.monotonicMs());
    if (stop !== undefined) throw errorOf(stop);
    return routed;
  }

  #mustPark(owner: Owner, parkingLane: string): boolean {
    const { access } = this.#host.broker;
    if (!access.mayWrite(owner, this.target.topic, true)) return true;
    // A record must not overtake its owner's parked ones.
    return access.charge(owner, 0) > 0 || this.#host.lane(parkingLane)?.state.isEmpty === false;
  }

  #route(records: readonly PendingRecord[], rules?: Pick<RouteOptions, "isRefused" | "mustPark">) {
    const ids = { topicId: this.#topicId as TopicId, home: this.#host.leader.name.topicId };
    return route(records, {
      target: { ...this.target, ...ids },
      partitionsCount: this.#partitionsCount(),
      ...rules,
    });
  }

  #append(changes: readonly Change[], claim: Packed<Claim> | undefined): Offset {
    if (claim === undefined) return this.#host.append(changes);
    const endOffset = this.#host.append([
      ...changes,
      [claimKey(this.name), pack(claim.head, claim.body)],
    ]);
    this.#state.onClaimed(claim.head);
    return endOffset;
  }

  /** The batch is read again for each attempt, so a target that is down holds no memory. */
  async #resend(): Promise<void> {
    const claim = await this.#host.index.claim(this.name);
    if (claim === undefined)
      throw new OttlaError("CORRUPT_MESSAGE", "the index lacks the lane's claim");
    await this.#send({ head: this.#state.resend(claim.head), body: claim.body });
  }

  async #send(claim: Packed<Claim>): Promise<void> {
    const { clock, codecs, meter, timers } = this.#ports;
    const { broker } = this.#host;
    const { partition, topic } = this.target;
    while (broker.isHeld()) await timers.sleep(PACE_MS);
    const before = this.#partition();
    if (before === undefined || before.leader === NONE) throw errorOf(this.#noLeader());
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
    this.#state.onProducerId(await this.#host.broker.newProducerId());
    const fresh = this.#state.newClaim(head.recordsCount, head.dueMs);
    await this.#host.indexed(this.#append([], { head: fresh, body }));
  }

  /** Removes the records of a deleted topic, whether or not they are due. */
  async #drop(): Promise<"ended" | undefined> {
    const host = this.#host;
    // An earlier leader's metadata may have been newer than this one's.
    if (!(await host.broker.barrier.pass())) {
      throw new OttlaError(
        "LEADER_NOT_AVAILABLE",
        "the topic is not known, and the controller does not answer",
      );
    }
    this.#topicId = await host.bind(this.name);
    if (this.#view().target !== "missing" || this.#topicId === undefined) return undefined;
    const key = claimKey(this.name);
    const unsent = this.#state.claim === "unsent" ? await host.index.claim(this.name) : undefined;
    const endOffset = await this.#take(LAST_PLACE.dueMs - 1, (records) => {
      const keys = [
        ...records.map((record) => record.key),
        ...(this.#state.claim === "none" ? [] : [key]),
      ];
      if (keys.length === 0) return 0;
      const end = host.append(keys.map((each) => [each, null]));
      this.#state.onClaimCleared();
      const count = records.length + (unsent?.head.recordsCount ?? 0);
      if (count > 0) this.#onDropped(count);
      return end;
    });
    await host.indexed(endOffset);
    return "ended";
  }

  #onDropped(recordsCount: number): void {
    const { partition, topic } = this.target;
    this.#ports.meter.count("ottla_scheduled_dropped_total", { reason: "deleted" }, recordsCount);
    const cause = "the topic was deleted";
    this.#ports.logger.warn("dropped scheduled records", { topic, partition, recordsCount, cause });
  }

  #onFailure({ code, message }: OttlaError): void {
    // `stop` asks for a blocker itself, and must not repeat it once it has gone.
    const cause = this.#blocker() === undefined ? message : undefined;
    if (!this.#state.onStepFailed(this.#ports.clock.monotonicMs(), cause)) return;
    const { partition, topic } = this.target;
    this.#ports.logger.warn("scheduled records cannot be delivered; retrying", {
      topic,
      partition,
      code,
      cause: message,
    });
  }

  #noLeader(): ScheduleStop {
    const { partition, topic } = this.target;
    return { reason: "unavailable", message: `${topic}-${partition} has no leader` };
  }
}

function errorOf({ message, reason }: ScheduleStop): OttlaError {
  if (reason === "unauthorized") return new OttlaError("TOPIC_AUTHORIZATION_FAILED", message);
  return new OttlaError(
    reason === "throttled" ? "THROTTLING_QUOTA_EXCEEDED" : "LEADER_NOT_AVAILABLE",
    message,
  );
}
