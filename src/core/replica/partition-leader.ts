/**
 * The state of a partition leader during one leader epoch: each follower's durable offset, the high
 * watermark, and the ISR to propose. The class is pure, so callers pass in events and the time.
 *
 * Terms and invariants:
 * - The committed ISR is the one that the controller decided. The maximal ISR adds the members of
 *   every unresolved proposal. The high watermark waits for the maximal ISR (P4, P10), because the
 *   controller may elect from a proposal that it applied before the leader got the response.
 * - The high watermark never decreases within the epoch (P5). It advances only while the committed
 *   ISR has `min.insync.replicas` members, and never past the durable end of a maximal ISR member.
 * - A follower's progress is what it has fsynced in this epoch, never what it has only received.
 *   A power loss on all replicas would otherwise lose acknowledged records.
 * - A follower joins the ISR once it has every record that all members have. Under steady writes a
 *   follower with a slower disk would never get there, so acknowledgements wait briefly for one that is close.
 */

import { assert } from "../base/assert.ts";
import type { PartitionState } from "../metadata/records.ts";
import type { BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionEpoch } from "../model/ids.ts";
import { SLOW } from "../model/slow-brokers.ts";

export interface PartitionLeaderOptions {
  readonly self: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
  readonly state: PartitionState;
  /** min(`min.insync.replicas`, replicas). */
  readonly minIsr: number;
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  readonly durableEndOffset: Offset;
  /** The value that this replica knew as a follower or had saved. It may lag the last leader's. */
  readonly highWatermark: Offset;
  readonly nowMs: number;
  /** `replica.lag.time.max.ms` */
  readonly lagTimeMaxMs: number;
  /** How long a follower's fetch stream may be broken before the follower leaves the ISR. */
  readonly brokenStreamMs: number;
}

export interface IsrMember {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
}

export interface Leaving {
  readonly brokerId: BrokerId;
  readonly reason: string;
}

export interface FollowerProgress {
  readonly durableEnd: Offset;
  readonly logStartOffset: Offset;
}

interface Follower {
  /** -1 until its first progress in this epoch. */
  durableEnd: Offset;
  logStartOffset: Offset;
  /** The epoch of the broker incarnation that is fetching, or -1 before the first stream. */
  brokerEpoch: BrokerEpoch;
  /** The last time at which the follower had every record that the leader had. */
  caughtUpMs: number;
  /** The leader's log end at `sampleMs`. A follower that reaches it was caught up at that time. */
  sampleEnd: Offset;
  sampleMs: number;
  /** When the follower's fetch stream broke, or undefined while it has one. */
  brokenSinceMs: number | undefined;
  /** The follower lost fsynced records. Cleared when it reaches the log end as of that time. */
  lostTail: boolean;
  /**
   * Whether the broker was eligible for the ISR at the last check. If not, it is not waited for.
   */
  admissible: boolean;
  /** `JOINING_MS` plus a round trip, or longer for a slow broker that would never be that close. */
  joiningMs: number;
  /** The high watermark waits until this time for the follower to join the ISR. */
  joiningUntilMs: number;
}

/** A follower that lags by at most this time is close, and is waited for for the same time. */
const JOINING_MS = 200;
/** The pause before a follower is waited for again, because each wait also delays producers. */
const JOINING_PAUSE_MS = 5_000;
const LAGGING = "it has lagged for replica.lag.time.max.ms";

export class PartitionLeader {
  readonly leaderEpoch: LeaderEpoch;
  readonly #self: BrokerId;
  readonly #lagTimeMaxMs: number;
  readonly #brokenStreamMs: number;
  /** The log end offset when the epoch began. The epoch's first batch cannot be below it. */
  readonly #epochStartOffset: Offset;
  readonly #followers = new Map<BrokerId, Follower>();
  #state: PartitionState;
  #minIsr: number;
  #logStartOffset: Offset;
  #logEndOffset: Offset;
  #durableEndOffset: Offset;
  #highWatermark: Offset;
  #isrEndOffset: Offset;
  #inFlight: readonly BrokerId[] | undefined;
  #leaving: readonly Leaving[] = [];
  /** Members of proposals whose responses were lost. They count until newer metadata arrives. */
  #uncertain: readonly BrokerId[] = [];
  /**
   * The union of the ISR, `#inFlight` and `#uncertain`. Cached, as every progress report reads it.
   */
  #maximalIsr: readonly BrokerId[] = [];
  /** Followers outside the maximal ISR that are close enough for the high watermark to wait. */
  #joining: readonly BrokerId[] = [];
  /** The brokers that were set aside at the last call of `proposeIsr`. */
  #slow: ReadonlySet<BrokerId> = new Set();
  /** How many members lagged at that call. They count as no copy, so one that is set aside can replace them. */
  #laggingCount = 0;

  constructor(options: PartitionLeaderOptions) {
    assert(options.state.leader === options.self, "a leader's state names itself as the leader");
    assert(options.highWatermark <= options.logEndOffset, "high watermark above the log end");
    this.leaderEpoch = options.leaderEpoch;
    this.#self = options.self;
    this.#lagTimeMaxMs = options.lagTimeMaxMs;
    this.#brokenStreamMs = options.brokenStreamMs;
    this.#epochStartOffset = options.logEndOffset;
    this.#state = options.state;
    this.#minIsr = options.minIsr;
    this.#logStartOffset = options.logStartOffset;
    this.#logEndOffset = options.logEndOffset;
    this.#durableEndOffset = options.durableEndOffset;
    this.#highWatermark = options.highWatermark;
    this.#isrEndOffset = options.logEndOffset;
    this.#updateMaximalIsr();
    this.#syncFollowers(options.nowMs);
    this.#maybeRaiseHighWatermark();
  }

  get highWatermark(): Offset {
    return this.#highWatermark;
  }

  /** The committed ISR. */
  get isr(): readonly BrokerId[] {
    return this.#state.isr;
  }

  get partitionEpoch(): PartitionEpoch {
    return this.#state.partitionEpoch;
  }

  get underMinIsr(): boolean {
    return this.#state.isr.length < this.#minIsr;
  }

  /**
   * Whether the high watermark has reached the epoch's start offset. Until then a previous leader
   * may have exposed more records, so the "latest" offset is not known (P5, KIP-207).
   */
  get settled(): boolean {
    return this.#highWatermark >= this.#epochStartOffset;
  }

  /** The committed ISR plus the members of unresolved proposals. */
  get maximalIsr(): readonly BrokerId[] {
    return this.#maximalIsr;
  }

  /**
   * The log end that all members have, and at least the epoch's start. Unlike the high watermark, it
   * advances below `min.insync.replicas`.
   */
  get isrEndOffset(): Offset {
    return this.#isrEndOffset;
  }

  *followers(): IterableIterator<{
    readonly id: BrokerId;
    readonly durableEnd: Offset;
    readonly logStartOffset: Offset;
    readonly lagRecords: number;
    /** The last time at which the follower had every record that the leader had. */
    readonly caughtUpMs: number;
    /** The follower lost fsynced records and has not caught up since. */
    readonly lostTail: boolean;
  }> {
    for (const [id, { caughtUpMs, durableEnd, logStartOffset, lostTail }] of this.#followers) {
      const lagRecords = Math.max(0, this.#logEndOffset - Math.max(durableEnd, 0));
      yield { id, durableEnd, logStartOffset, lagRecords, caughtUpMs, lostTail };
    }
  }

  /**
   * Kafka's low watermark: the smallest log start offset among the replicas that could become the
   * next leader. No future leader has records below it, except after an unclean election.
   */
  get lowWatermark(): Offset {
    const { elr, failed = [] } = this.#state;
    let lowest = this.#logStartOffset;
    for (const id of [...this.#maximalIsr, ...elr, ...failed]) {
      if (id === this.#self) continue;
      lowest = Math.min(lowest, this.#followers.get(id)?.logStartOffset ?? 0);
    }
    return lowest;
  }

  /**
   * How far a follower may fetch. One that is set aside and not needed gets no uncommitted records of
   * this epoch. After a leader change it would have to truncate them, with several slow syncs for each
   * partition, just when the ISR needs it.
   */
  fetchLimitOf(id: BrokerId): Offset {
    if (!this.getsOnlyCommitted(id)) return this.#logEndOffset;
    return Math.max(this.#highWatermark, this.#epochStartOffset);
  }

  getsOnlyCommitted(id: BrokerId): boolean {
    if (!this.#slow.has(id) || this.#needsSlow) return false;
    if (this.#maximalIsr.includes(id) || this.#joining.includes(id)) return false;
    // A follower that lost its tail may join the ISR only after it has reached the log end.
    return this.#followers.get(id)?.lostTail === false;
  }

  onLogStartRaised(logStartOffset: Offset): void {
    this.#logStartOffset = logStartOffset;
  }

  onAppend(logEndOffset: Offset, nowMs: number): void {
    assert(logEndOffset >= this.#logEndOffset, "the leader's log end offset decreased");
    for (const follower of this.#followers.values()) {
      if (follower.durableEnd >= this.#logEndOffset) follower.caughtUpMs = nowMs;
    }
    this.#logEndOffset = logEndOffset;
  }

  /** True if the high watermark rose. */
  onOwnDurable(durableEndOffset: Offset): boolean {
    assert(durableEndOffset <= this.#logEndOffset, "durable beyond the log end");
    if (durableEndOffset > this.#durableEndOffset) this.#durableEndOffset = durableEndOffset;
    return this.#maybeRaiseHighWatermark();
  }

  /**
   * Called when a follower starts fetching at `fetchOffset`, its log end. If that is below what it
   * reported as durable in this epoch, it has lost its tail and the next proposal removes it from
   * the ISR.
   */
  onStreamStarted(
    id: BrokerId,
    start: { readonly brokerEpoch: BrokerEpoch; readonly fetchOffset: Offset },
    nowMs: number,
  ): void {
    const follower = this.#followers.get(id);
    if (follower === undefined) return;
    if (start.fetchOffset < follower.durableEnd) follower.lostTail = true;
    // On an idle partition the follower was caught up until now, however old its last report is.
    else if (follower.durableEnd >= this.#logEndOffset) follower.caughtUpMs = nowMs;
    follower.brokenSinceMs = undefined;
    follower.brokerEpoch = start.brokerEpoch;
    follower.admissible = false;
    follower.durableEnd = -1;
    this.#sample(follower, nowMs);
  }

  /** A disconnected follower is no longer waited for. Returns true if the high watermark rose. */
  onStreamBroken(id: BrokerId, nowMs: number): boolean {
    const follower = this.#followers.get(id);
    if (follower !== undefined) follower.brokenSinceMs ??= nowMs;
    if (!this.#joining.includes(id)) return false;
    this.#joining = this.#joining.filter((other) => other !== id);
    return this.#maybeRaiseHighWatermark();
  }

  /** True if the high watermark rose. */
  onProgress(id: BrokerId, progress: FollowerProgress, nowMs: number): boolean {
    const follower = this.#followers.get(id);
    if (follower === undefined || follower.brokenSinceMs !== undefined) return false;
    // A follower that is ahead of the leader has not truncated its log, so its report is ignored.
    if (progress.durableEnd > this.#logEndOffset) return false;
    if (progress.durableEnd < follower.durableEnd) {
      follower.lostTail = true;
      this.#sample(follower, nowMs);
    }
    follower.durableEnd = progress.durableEnd;
    follower.logStartOffset = progress.logStartOffset;
    if (follower.durableEnd >= this.#logEndOffset) follower.caughtUpMs = nowMs;
    if (follower.durableEnd >= follower.sampleEnd) {
      follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.sampleMs);
      follower.lostTail = false;
      const isClose = nowMs - follower.sampleMs <= this.#joiningMsOf(follower);
      if (isClose && follower.admissible) this.#awaitJoining(id, follower, nowMs);
      this.#sample(follower, nowMs);
    }
    return this.#maybeRaiseHighWatermark();
  }

  /**
   * The earliest time at which a wait for a joining follower ends, or Infinity if there is none.
   */
  get joiningUntilMs(): number {
    const untilMs = (id: BrokerId): number => this.#followers.get(id)?.joiningUntilMs ?? 0;
    return Math.min(...this.#joining.map(untilMs));
  }

  /** Stops waiting for followers whose time to join is up. True if the high watermark rose. */
  endJoining(nowMs: number): boolean {
    this.#joining = this.#joining.filter(
      (id) => (this.#followers.get(id)?.joiningUntilMs ?? 0) > nowMs,
    );
    return this.#maybeRaiseHighWatermark();
  }

  /** Newer metadata of the same leader epoch. True if the high watermark rose. */
  onMetadata(state: PartitionState, minIsr: number, nowMs: number): boolean {
    assert(state.leaderEpoch === this.leaderEpoch, "metadata of another leader epoch");
    if (state.partitionEpoch > this.#state.partitionEpoch) {
      // A proposal made against the older partition epoch is now either in `state` or refused.
      this.#inFlight = undefined;
      this.#uncertain = [];
    }
    this.#state = state;
    this.#minIsr = minIsr;
    this.#updateMaximalIsr();
    this.#syncFollowers(nowMs);
    for (const follower of this.#followers.values()) {
      const latestMs = nowMs + this.#joiningMsOf(follower);
      follower.joiningUntilMs = Math.min(follower.joiningUntilMs, latestMs);
    }
    return this.#maybeRaiseHighWatermark();
  }

  /**
   * Returns the ISR to propose and marks it as in flight. Returns undefined if a proposal is
   * already in flight, or if the ISR is correct and the controller needs no update. `epochOf`
   * returns a broker's current epoch if it is eligible for an ISR (registered, unfenced, not
   * shutting down).
   *
   * A follower joins (P8) when its current incarnation has an open stream, it is durable up to
   * `isrEndOffset`, and it has deleted the records that the leader has deleted.
   * It must also have a directory: without one its storage has failed and its reports are stale.
   *
   * A follower leaves when its stream has been broken for `brokenStreamMs`, it has lost its tail, or
   * it is not eligible. Followers that have lagged for `replica.lag.time.max.ms`, or are set aside
   * as `slow`, are left out only if the others can commit without them.
   */
  proposeIsr(
    nowMs: number,
    epochOf: (id: BrokerId) => BrokerEpoch | undefined,
    slow: ReadonlySet<BrokerId> = new Set(),
    roundTripMs: (id: BrokerId) => number = () => 0,
  ): readonly IsrMember[] | undefined {
    this.#slow = slow;
    this.#laggingCount = this.laggingMembers(nowMs).length;
    if (this.#inFlight !== undefined) return undefined;
    const ownEpoch = epochOf(this.#self);
    if (ownEpoch === undefined) return undefined;
    const needsSlow = this.#needsSlow;
    const leaving: Leaving[] = [];
    const slowOnes: Leaving[] = [];
    const lagging: Leaving[] = [];
    let members: IsrMember[] = [];
    for (const [place, id] of this.#state.replicas.entries()) {
      const follower = this.#followers.get(id);
      if (follower === undefined) {
        members.push({ brokerId: id, brokerEpoch: ownEpoch });
        continue;
      }
      const brokerEpoch = epochOf(id);
      follower.admissible = brokerEpoch === follower.brokerEpoch && (needsSlow || !slow.has(id));
      follower.joiningMs = slow.has(id) ? SLOW.stuckMs : JOINING_MS + roundTripMs(id);
      // A lagging member holds the high watermark back, so it would pass the rule for joining.
      // Members are therefore checked only against the rule for leaving.
      if (this.#state.isr.includes(id)) {
        const fault = this.#faultOf(follower, nowMs);
        if (brokerEpoch === undefined || fault !== undefined) {
          leaving.push({ brokerId: id, reason: fault ?? "it is fenced or shutting down" });
          continue;
        }
        if (this.#isLagging(follower, nowMs)) lagging.push({ brokerId: id, reason: LAGGING });
      } else if (
        brokerEpoch === undefined ||
        this.#state.directories[place] === "" ||
        !this.#mayJoin(follower, brokerEpoch)
      )
        continue;
      members.push({ brokerId: id, brokerEpoch });
      if (slow.has(id)) slowOnes.push({ brokerId: id, reason: "it is set aside as slow" });
    }
    const dropAll = (group: readonly Leaving[], neededCount: number): void => {
      if (group.length === 0) return;
      const rest = members.filter(
        (member) => !group.some(({ brokerId }) => brokerId === member.brokerId),
      );
      if (rest.length < neededCount) return;
      members = rest;
      leaving.push(...group);
    };
    dropAll(lagging, this.#minIsr);
    if (!this.#moveWaitsOnlyForSlow) dropAll(slowOnes, this.#copiesNeeded);
    const same =
      members.length === this.#state.isr.length &&
      members.every(({ brokerId }) => this.#state.isr.includes(brokerId));
    if (same && !this.#mustProposeAnyway()) return undefined;
    this.#inFlight = members.map(({ brokerId }) => brokerId);
    this.#updateMaximalIsr();
    this.#leaving = leaving;
    return members;
  }

  /** All replicas are in the ISR, connected and caught up, so time alone changes nothing. */
  get isComplete(): boolean {
    const { isr, replicas } = this.#state;
    if (isr.length < replicas.length || this.#maximalIsr.length > isr.length) return false;
    for (const { brokenSinceMs, durableEnd, lostTail } of this.#followers.values()) {
      if (brokenSinceMs !== undefined || lostTail || durableEnd < this.#logEndOffset) return false;
    }
    return true;
  }

  /** Why the last proposal leaves followers out. */
  get leaving(): readonly Leaving[] {
    return this.#leaving;
  }

  /** The ISR members that have lagged for `replica.lag.time.max.ms`. */
  laggingMembers(nowMs: number): readonly BrokerId[] {
    return this.#state.isr.filter((id) => {
      const follower = this.#followers.get(id);
      return follower !== undefined && this.#isLagging(follower, nowMs);
    });
  }

  /** Lower latency is never a reason to keep only one copy. */
  get #copiesNeeded(): number {
    return Math.max(this.#minIsr, 2);
  }

  get #needsSlow(): boolean {
    const copiesCount = this.#state.isr.length - this.#laggingCount;
    return this.#moveWaitsOnlyForSlow || copiesCount < this.#copiesNeeded;
  }

  /** A reassignment ends only when all target replicas are in the ISR, so a slow one joins last. */
  get #moveWaitsOnlyForSlow(): boolean {
    const { adding, isr, removing, replicas } = this.#state;
    if (adding.length === 0 && removing.length === 0) return false;
    return replicas.every((id) => isr.includes(id) || removing.includes(id) || this.#slow.has(id));
  }

  /** Whether a proposal is needed even though the ISR is unchanged. */
  #mustProposeAnyway(): boolean {
    // Only a newer partition epoch resolves an unanswered proposal, whose members may have died
    // since. Proposing the current ISR again produces that epoch.
    if (this.#maximalIsr.length > this.#state.isr.length) return true;
    // A follower that lost its tail must also be removed from the ELR.
    return this.#state.elr.some((id) => this.#followers.get(id)?.lostTail === true);
  }

  /**
   * Called when the controller rejected the proposal without applying it. Returns true if the high
   * watermark rose. It is recomputed here because the proposed follower may be dead, and no other
   * follower reports before the next append.
   */
  onProposalRefused(): boolean {
    for (const id of this.#inFlight ?? []) {
      const follower = this.#followers.get(id);
      if (follower !== undefined) follower.admissible = false;
    }
    this.#inFlight = undefined;
    this.#updateMaximalIsr();
    return this.#maybeRaiseHighWatermark();
  }

  /** The proposal may still be applied, so its members count until newer metadata arrives. */
  onProposalLost(): void {
    this.#uncertain = [...new Set([...this.#uncertain, ...(this.#inFlight ?? [])])];
    this.#inFlight = undefined;
  }

  #updateMaximalIsr(): void {
    this.#maximalIsr = [
      ...new Set([...this.#state.isr, ...(this.#inFlight ?? []), ...this.#uncertain]),
    ];
    this.#joining = this.#joining.filter((id) => !this.#maximalIsr.includes(id));
  }

  #faultOf({ lostTail, brokenSinceMs }: Follower, nowMs: number): string | undefined {
    if (lostTail) return "its replica lost records";
    const isGone = nowMs - (brokenSinceMs ?? nowMs) > this.#brokenStreamMs;
    return isGone ? "it is not fetching from the leader" : undefined;
  }

  #isLagging(follower: Follower, nowMs: number): boolean {
    if (follower.brokenSinceMs !== undefined) return false;
    if (follower.durableEnd >= this.#logEndOffset) return false;
    return nowMs - follower.caughtUpMs > this.#lagTimeMaxMs;
  }

  /**
   * Any member can be elected, so it needs every acknowledged record. Reaching the high watermark does
   * not prove that. A new leader's may lag what its predecessor committed (KAFKA-7128), and below
   * `min.insync.replicas` it stands still while acks=1 may still be acknowledged.
   */
  #mayJoin(follower: Follower, brokerEpoch: BrokerEpoch): boolean {
    return (
      follower.brokenSinceMs === undefined &&
      !follower.lostTail &&
      follower.brokerEpoch === brokerEpoch &&
      follower.durableEnd >= this.#isrEndOffset &&
      follower.logStartOffset >= this.#logStartOffset
    );
  }

  /** Below `min.insync.replicas` no commit can be delayed, so any follower that is not lagging is close. */
  #joiningMsOf({ joiningMs }: Follower): number {
    return this.underMinIsr ? Math.max(joiningMs, this.#lagTimeMaxMs) : joiningMs;
  }

  #awaitJoining(id: BrokerId, follower: Follower, nowMs: number): void {
    if (this.#maximalIsr.includes(id) || nowMs < follower.joiningUntilMs + JOINING_PAUSE_MS) return;
    const { directories, replicas } = this.#state;
    if (directories[replicas.indexOf(id)] === "") return;
    follower.joiningUntilMs = nowMs + this.#joiningMsOf(follower);
    this.#joining = [...this.#joining, id];
  }

  #sample(follower: Follower, nowMs: number): void {
    follower.sampleEnd = this.#logEndOffset;
    follower.sampleMs = nowMs;
  }

  #syncFollowers(nowMs: number): void {
    for (const id of this.#followers.keys()) {
      if (!this.#state.replicas.includes(id)) this.#followers.delete(id);
    }
    for (const id of this.#state.replicas) {
      if (id === this.#self || this.#followers.has(id)) continue;
      this.#followers.set(id, {
        durableEnd: -1,
        logStartOffset: 0,
        brokerEpoch: -1,
        caughtUpMs: nowMs,
        sampleEnd: this.#logEndOffset,
        sampleMs: nowMs,
        brokenSinceMs: nowMs,
        lostTail: false,
        admissible: false,
        joiningMs: JOINING_MS,
        joiningUntilMs: Number.NEGATIVE_INFINITY,
      });
    }
  }

  /**
   * The commit rule: a record is committed once it is durable on the leader and on every member of the
   * maximal ISR, while the committed ISR has `min.insync.replicas` members.
   */
  #maybeRaiseHighWatermark(): boolean {
    let lowest = this.#durableEndOffset;
    const { length } = this.#joining;
    for (const id of length === 0 ? this.#maximalIsr : [...this.#maximalIsr, ...this.#joining]) {
      if (id === this.#self) continue;
      // A disconnected member counts until the controller removes it. An isolated leader would otherwise
      // acknowledge records alone, while the controller elects a member that lacks them.
      const durableEnd = this.#followers.get(id)?.durableEnd ?? -1;
      if (durableEnd < lowest) lowest = durableEnd;
    }
    if (lowest > this.#isrEndOffset) this.#isrEndOffset = lowest;
    // A replica that leaves such an ISR stays eligible to lead (the ELR). If the high watermark rose
    // without it, its election would take back records that consumers have read (KAFKA-15583).
    if (this.underMinIsr) return false;
    if (lowest <= this.#highWatermark) return false;
    assert(lowest <= this.#logEndOffset, "the high watermark stays within the log");
    this.#highWatermark = lowest;
    return true;
  }
}
