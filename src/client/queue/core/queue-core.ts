/**
 * Decides what a queue consumer sends to each leader. It does no I/O and reads no clock.
 *
 * An acquired record is withheld from other members, so credit is scarce. Leaders with a backlog
 * share the credit, and answer at once. A leader without a backlog gets a fetch that waits for one
 * record, and that is stopped when the application wants no more.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import { type BrokerId, NONE, partitionKey } from "../../../core/model/ids.ts";
import { type RetryLimits, retryDelayMs } from "../../cluster/core/retry-delay.ts";
import type {
  ShareCallMessage,
  SharePartitionResultMessage,
  ShareResponse,
} from "../../cluster/messages.ts";
import { errorFrom, isDenied } from "../../errors.ts";
import { groupBy } from "./group-by.ts";
import { acknowledgementsOf, type HeldRecord, type QueuePartition } from "./held-record.ts";
import { isOpen, type LockEvents, Locks } from "./locks.ts";

/** How long a fetch waits at an idle leader. Its response shows that the leader is alive. */
const WAIT_MS = 1_000;
/** A fetch that is this late gives its credit to other leaders, and makes the client check metadata. */
const STALL_MS = 500;
/** The timeout of a broker that leads none of the assigned partitions any more. It may be frozen. */
const FORMER_LEADER_MS = 3_000;
const RETRY: RetryLimits = { minMs: 20, maxMs: 1_000 };
/** Errors of a stream that opening another one cannot cure. */
const FATAL = new Set(["UNSUPPORTED_VERSION", "INVALID_GROUP_ID", "INVALID_REQUEST"]);

export interface QueueCoreOptions {
  readonly maxProcessingMs: number;
  readonly requestTimeoutMs: number;
}

/** The core calls these during its own methods. They must not call the core. */
export interface QueueEffects extends LockEvents {
  /** Opens the leader's stream if there is none. */
  send(brokerId: BrokerId, calls: readonly ShareCallMessage[]): void;
  closeStream(brokerId: BrokerId): void;
  /** The known leaders may be stale. */
  refreshMetadata(): void;
  onFatal(error: OttlaError): void;
}

export interface LedPartition extends QueuePartition {
  /** -1 if it is not known. */
  readonly leader: BrokerId;
}

/** The records that one response acquired in one partition. */
export interface Acquired {
  readonly batches: readonly Uint8Array[];
  /** Ascending. */
  readonly records: readonly HeldRecord[];
}

interface Failure {
  readonly error: OttlaError;
  readonly sinceMs: number;
  readonly retryAtMs: number;
}

interface PartitionState extends QueuePartition {
  leader: BrokerId;
  failure: Failure | undefined;
}

interface Fetch {
  readonly id: number;
  readonly credit: number;
  readonly isWaiting: boolean;
  readonly sentMs: number;
  /** When the fetch counts as stalled, and later when metadata is checked again. */
  stallAtMs: number;
  isStalled: boolean;
  isStopped: boolean;
}

interface Acknowledge {
  readonly records: readonly HeldRecord[];
  readonly isRenewal: boolean;
  readonly sentMs: number;
}

interface Leader {
  readonly brokerId: BrokerId;
  /** The partitions of the stream's last fetch. Empty if there is no stream. */
  fetched: readonly PartitionState[];
  fetch: Fetch | undefined;
  /** Whether the last fetch used all its credit. */
  hasBacklog: boolean;
  failure: Failure | undefined;
  /** In the order in which they were sent. */
  readonly acknowledges: Map<number, Acknowledge>;
  calls: ShareCallMessage[];
}

export class QueueCore {
  readonly locks: Locks;
  readonly #options: QueueCoreOptions;
  readonly #effects: QueueEffects;
  readonly #partitions = new Map<string, PartitionState>();
  /** In the order of their turns: a leader that gets credit moves to the end. */
  readonly #leaders = new Map<BrokerId, Leader>();
  #byLeader = new Map<BrokerId, PartitionState[]>();
  #assigned: readonly PartitionState[] = [];
  #nextId = 1;
  #wakeAtMs = Number.POSITIVE_INFINITY;

  constructor(options: QueueCoreOptions, effects: QueueEffects) {
    this.#options = options;
    this.#effects = effects;
    this.locks = new Locks(options.maxProcessingMs, effects);
  }

  /** Replaces the partitions to fetch from. Records that are held can still be acknowledged. */
  assign(partitions: readonly LedPartition[]): void {
    this.#assigned = partitions.map(({ leader, partition, topic, topicId }) => {
      const key = partitionKey(topicId, partition);
      const state = this.#partitions.get(key) ?? {
        topic,
        topicId,
        partition,
        leader,
        failure: undefined,
      };
      if (state.leader !== leader) state.failure = undefined;
      state.leader = leader;
      this.#partitions.set(key, state);
      return state;
    });
    this.#byLeader = groupBy(this.#assigned, ({ leader }) => leader);
    for (const brokerId of this.#byLeader.keys()) {
      if (brokerId === NONE || this.#leaders.has(brokerId)) continue;
      this.#leaders.set(brokerId, {
        brokerId,
        fetched: [],
        fetch: undefined,
        hasBacklog: true,
        failure: undefined,
        acknowledges: new Map(),
        calls: [],
      });
    }
  }

  /** Sends what is due, and returns when to step again. `wanted` includes the waiting records. */
  step(wanted: number, nowMs: number): number {
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
    for (const leader of this.#leaders.values()) this.#checkDeadlines(leader, nowMs);
    // Renewals go in calls of their own, because a group may forbid them.
    this.#acknowledgeAll(this.locks.advance(nowMs), true, nowMs);
    this.#acknowledgeAll(this.locks.takeOutcomes(), false, nowMs);
    const isIsolated = this.#isBefore(this.locks.isolatedUntilMs(), nowMs);
    this.#fetchAll(isIsolated ? 0 : wanted - this.locks.waitingCount, nowMs);
    for (const leader of this.#leaders.values()) {
      const { brokerId, calls } = leader;
      if (calls.length === 0) continue;
      leader.calls = [];
      this.#effects.send(brokerId, calls);
      this.#isBefore(nowMs + STALL_MS, nowMs);
    }
    return Math.min(this.#wakeAtMs, this.locks.dueAtMs);
  }

  onResponse(brokerId: BrokerId, response: ShareResponse, nowMs: number): Acquired[] {
    const leader = this.#leaders.get(brokerId);
    if (leader === undefined) return [];
    leader.failure = undefined;
    const acknowledge = leader.acknowledges.get(response.correlationId);
    if (acknowledge !== undefined) {
      leader.acknowledges.delete(response.correlationId);
      this.#onAcknowledged(leader, acknowledge, response, nowMs);
      return [];
    }
    const { fetch } = leader;
    if (fetch?.id !== response.correlationId) return [];
    leader.fetch = undefined;
    const acquired = response.partitions.map((result) => ({
      batches: result.batches,
      records: this.#onFetched(brokerId, result, response, nowMs),
    }));
    for (const state of leader.fetched) {
      if (state.failure !== undefined && state.failure.retryAtMs <= nowMs)
        state.failure = undefined;
    }
    const count = acquired.reduce((sum, { records }) => sum + records.length, 0);
    leader.hasBacklog = count >= fetch.credit;
    return acquired.filter(({ records }) => records.length > 0);
  }

  /** The broker releases the stream's records. Outcomes in flight may have been stored. */
  onStreamEnd(brokerId: BrokerId, error: OttlaError, nowMs: number): void {
    const leader = this.#leaders.get(brokerId);
    if (leader === undefined) return;
    this.#reset(leader, error);
    leader.failure = failureAfter(leader.failure, error, nowMs);
    if (isDenied(error) || FATAL.has(error.code)) this.#effects.onFatal(error);
    else this.#effects.refreshMetadata();
  }

  /** Closes every stream, and ends every record with `error`. */
  close(error: OttlaError): void {
    this.assign([]);
    for (const leader of this.#leaders.values()) this.#reset(leader, error);
  }

  /** Whether a fetch or an outcome has no response yet. */
  isBusy(): boolean {
    return (
      this.locks.count > 0 ||
      [...this.#leaders.values()].some(({ fetch }) => fetch?.isStalled === false)
    );
  }

  /** Names the partitions that have failed since before `sinceMs`. */
  problems(sinceMs: number): string[] {
    return this.#assigned.flatMap(({ failure: own, leader: brokerId, partition, topic }) => {
      const leader = this.#leaders.get(brokerId);
      const failure = own ?? leader?.failure;
      const name = `${topic}-${partition}`;
      if (failure !== undefined && failure.sinceMs < sinceMs) {
        return [`${name} cannot be fetched: ${failure.error.message}`];
      }
      if (leader === undefined) return [`${name} has no leader`];
      const isLate = leader.fetch?.isStalled === true && leader.fetch.sentMs < sinceMs;
      return isLate ? [`the leader of ${name} does not answer`] : [];
    });
  }

  #reset(leader: Leader, error: OttlaError): void {
    this.#effects.closeStream(leader.brokerId);
    for (const { records } of leader.acknowledges.values()) {
      for (const record of records) this.locks.end(record, error);
    }
    this.locks.lose(({ brokerId }) => brokerId === leader.brokerId, error);
    leader.acknowledges.clear();
    leader.calls = [];
    leader.fetched = [];
    leader.fetch = undefined;
    leader.hasBacklog = true;
  }

  /** Whether `atMs` is in the future. If so, the core asks to be woken then. */
  #isBefore(atMs: number | undefined, nowMs: number): boolean {
    if (atMs === undefined || atMs <= nowMs) return false;
    this.#wakeAtMs = Math.min(this.#wakeAtMs, atMs);
    return true;
  }

  #checkDeadlines(leader: Leader, nowMs: number): void {
    const { acknowledges, brokerId, fetch } = leader;
    const [oldest] = acknowledges.values();
    const never = Number.POSITIVE_INFINITY;
    const sentMs = Math.min(oldest?.sentMs ?? never, (fetch?.sentMs ?? never) + WAIT_MS);
    const { requestTimeoutMs } = this.#options;
    const isFormer = this.#assigned.length > 0 && !this.#byLeader.has(brokerId);
    const limitMs = isFormer ? Math.min(FORMER_LEADER_MS, requestTimeoutMs) : requestTimeoutMs;
    if (!this.#isBefore(sentMs + limitMs, nowMs)) {
      const message = `broker ${brokerId} did not answer within ${limitMs} ms`;
      this.onStreamEnd(brokerId, new OttlaError("REQUEST_TIMED_OUT", message), nowMs);
    } else if (fetch !== undefined && !this.#isBefore(fetch.stallAtMs, nowMs)) {
      fetch.isStalled = true;
      fetch.stallAtMs = nowMs + STALL_MS;
      this.#isBefore(fetch.stallAtMs, nowMs);
      this.#effects.refreshMetadata();
    }
  }

  #acknowledgeAll(records: readonly HeldRecord[], isRenewal: boolean, nowMs: number): void {
    if (records.length === 0) return;
    for (const [id, own] of groupBy(records, ({ brokerId }) => brokerId)) {
      this.#acknowledge(this.#leaders.get(id) as Leader, own, isRenewal, nowMs);
    }
  }

  #acknowledge(leader: Leader, records: HeldRecord[], isRenewal: boolean, nowMs: number): void {
    const correlationId = this.#newId();
    leader.acknowledges.set(correlationId, { records, isRenewal, sentMs: nowMs });
    const partitions = acknowledgementsOf(records, isRenewal);
    leader.calls.push({ correlationId, acknowledge: { partitions } });
  }

  #onAcknowledged(
    leader: Leader,
    { isRenewal, records, sentMs }: Acknowledge,
    response: ShareResponse,
    nowMs: number,
  ): void {
    const errors = new Map<QueuePartition | undefined, OttlaError>();
    for (const { error, partition, topicId } of response.partitions) {
      if (error === null) continue;
      errors.set(this.#partitions.get(partitionKey(topicId, partition)), errorFrom(error));
    }
    for (const [place, own] of groupBy(records, (record) => record.place)) {
      const error = errors.get(place);
      const isNotHeld = error?.code === "INVALID_RECORD_STATE";
      for (const record of own) {
        if (isRenewal && !isOpen(record)) continue;
        // One lost lock makes the broker refuse the whole partition, so each record is sent alone.
        if (isNotHeld && own.length > 1) this.#acknowledge(leader, [record], isRenewal, nowMs);
        // A group may forbid renewals, so a refused one leaves the lock until it expires.
        else if (!isRenewal || isLeaderLost(error)) this.locks.end(record, error);
        else if (error === undefined) this.locks.renewed(record, response.lockDurationMs, sentMs);
      }
    }
  }

  #onFetched(
    brokerId: BrokerId,
    result: SharePartitionResultMessage,
    { deliveryCountLimit, keepsDelays: keepsDelay, lockDurationMs }: ShareResponse,
    nowMs: number,
  ): HeldRecord[] {
    const place = this.#partitions.get(partitionKey(result.topicId, result.partition));
    if (place === undefined) return [];
    if (result.error !== null) {
      const error = errorFrom(result.error, `${place.topic}-${place.partition}: `);
      if (place.leader === brokerId) place.failure = failureAfter(place.failure, error, nowMs);
      if (isLeaderLost(error)) {
        this.locks.lose((record) => record.place === place && record.brokerId === brokerId, error);
      }
      if (isDenied(error)) this.#effects.onFatal(error);
      else this.#effects.refreshMetadata();
    }
    const records: HeldRecord[] = [];
    for (const { deliveryCount, firstOffset, lastOffset } of result.acquired) {
      const isLastDelivery = deliveryCountLimit > 0 && deliveryCount >= deliveryCountLimit;
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const acquisition = { place, offset, deliveryCount, isLastDelivery, keepsDelay, brokerId };
        records.push(this.locks.acquire(acquisition, lockDurationMs, nowMs));
      }
    }
    return records;
  }

  #fetchAll(missing: number, nowMs: number): void {
    let free = missing;
    const ready: [Leader, PartitionState[]][] = [];
    for (const leader of this.#leaders.values()) {
      const { fetch } = leader;
      const partitions = (this.#byLeader.get(leader.brokerId) ?? []).filter(
        ({ failure }) => !this.#isBefore(failure?.retryAtMs, nowMs),
      );
      if (fetch === undefined) {
        const isResting = this.#isBefore(leader.failure?.retryAtMs, nowMs);
        if (!isResting && partitions.length > 0) ready.push([leader, partitions]);
      } else if (!fetch.isWaiting) free -= fetch.isStalled ? 0 : fetch.credit;
      else if (!fetch.isStopped && (missing <= 0 || !isSame(partitions, leader.fetched))) {
        fetch.isStopped = true;
        leader.calls.push({ correlationId: fetch.id, stopFetch: true });
      }
    }
    if (missing <= 0) return;
    let sharing = ready.filter(([leader]) => leader.hasBacklog).length;
    for (const [leader, partitions] of ready) {
      if (!leader.hasBacklog) this.#fetch(leader, partitions, 1, nowMs);
      else if (free > 0) {
        const credit = Math.ceil(free / sharing--);
        free -= credit;
        this.#fetch(leader, partitions, credit, nowMs);
      }
    }
  }

  #fetch(leader: Leader, partitions: PartitionState[], credit: number, nowMs: number): void {
    const id = this.#newId();
    const isWaiting = !leader.hasBacklog;
    const maxWaitMs = isWaiting ? WAIT_MS : 0;
    const stallAtMs = nowMs + maxWaitMs + STALL_MS;
    const flags = { isWaiting, isStalled: false, isStopped: false };
    leader.fetch = { id, credit, sentMs: nowMs, stallAtMs, ...flags };
    const changed = isSame(partitions, leader.fetched) ? [] : partitions;
    leader.fetched = partitions;
    leader.calls.push({
      correlationId: id,
      fetch: {
        partitions: changed.map(({ partition, topicId }) => ({ topicId, partition })),
        maxRecords: credit,
        maxWaitMs,
      },
    });
    this.#leaders.delete(leader.brokerId);
    this.#leaders.set(leader.brokerId, leader);
  }

  #newId(): number {
    this.#nextId = (this.#nextId % 0xffff_ffff) + 1;
    return this.#nextId;
  }
}

function failureAfter(last: Failure | undefined, error: OttlaError, nowMs: number): Failure {
  const sinceMs = last?.sinceMs ?? nowMs;
  return { error, sinceMs, retryAtMs: nowMs + retryDelayMs(nowMs - sinceMs, RETRY) };
}

/** Locks live in the leader's memory, so they end with its leadership. */
function isLeaderLost(error: OttlaError | undefined): boolean {
  return error?.code === "NOT_LEADER_OR_FOLLOWER" || error?.code === "FENCED_LEADER_EPOCH";
}

function isSame(left: readonly PartitionState[], right: readonly PartitionState[]): boolean {
  return left.length === right.length && left.every((each, index) => each === right[index]);
}
