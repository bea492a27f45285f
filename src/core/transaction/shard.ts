/**
 * The transactions stored in one partition of `__transaction_state`. No answer and no marker leaves
 * before the record behind it is committed. docs/internals/transactions.md describes the states.
 */
import { assert } from "../base/assert.ts";
import { DeadlineQueue, type Timed } from "../coordinator/deadline-queue.ts";
import type { Now, StateMachine, Token } from "../coordinator/state-machine.ts";
import { NONE, type ProducerEpoch, type ProducerId } from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import type {
  EndTransaction,
  InitTransactions,
  ListedTransaction,
  ProducerIdentity,
  TransactionalProducer,
  TransactionError,
  TransactionVersion,
} from "./calls.ts";
import { decodeKey, decodeValue, encodeKey } from "./records.ts";
import { refused, refusedAbort, refusedDescription, refusedProducer } from "./refusals.ts";
import {
  endStep,
  initStep,
  type NextBegin,
  outdatedAbort,
  producerError,
  renewalError,
  unknownProducer,
} from "./rules.ts";
import {
  isCompleting,
  isSameProducer,
  keyOf,
  LAST_PRODUCER_EPOCH,
  type MarkerIdentity,
  type Transaction,
  type TransactionPartition,
} from "./transaction.ts";
import { type Call, type Logged, TransactionLog } from "./transaction-log.ts";

export interface TransactionShardOptions {
  /** `transactional.id.expiration.ms` */
  readonly idExpirationMs: number;
  readonly expirationCheckIntervalMs: number;
  /** The shard forgets the oldest expired ids beyond this number. */
  readonly maxExpiredIdsCount: number;
  /** The epoch with which a new transactional id begins. */
  readonly firstProducerEpoch: ProducerEpoch;
  /** Returns an unused producer id, or undefined if none is at hand. */
  readonly takeProducerId: () => ProducerId | undefined;
  /** Whether a shard with this many transactional ids must evict one for each new one. */
  readonly isFull: (idsCount: number) => boolean;
  /** Returns an error if the broker may not hold another open transaction. */
  readonly openLimitError: () => TransactionError | undefined;
}

/** Who ended a transaction. `failover`: an earlier coordinator decided it. */
export type DecisionCause = "producer" | "fencing" | "timeout" | "operator" | "failover";

/** A committed decision, whose markers are due. */
export interface Decision {
  readonly transactionalId: string;
  readonly commit: boolean;
  readonly cause: DecisionCause;
  readonly marker: MarkerIdentity;
  readonly partitions: readonly TransactionPartition[];
}

/** An id that the shard has removed. `evicted`: before it expired, to make room for a new one. */
export interface ForgottenId {
  readonly transactionalId: string;
  readonly cause: "expired" | "evicted";
}

interface Entry extends Logged, Timed {
  readonly transactionalId: string;
  /** The calls that wait for the markers, in order of arrival. */
  held: Held[];
  /** The last producer that committed nothing and was asked to retry. */
  askedToRetry: ProducerIdentity | undefined;
  nextBegin: NextBegin;
  /** The latest `startTimeMs` that a new producer has cleared. */
  lastStartMs: number;
}

const START_AHEAD_MS = 60_000;

interface HeldCall extends Call {
  /** When the call stops waiting for markers. */
  readonly untilMs: number;
  readonly addsPartitions?: boolean;
}

interface Held extends Timed {
  readonly entry: Entry;
  readonly call: HeldCall;
  readonly retry: (now: Now) => void;
}

/** How long a call waits for markers before it gets CONCURRENT_TRANSACTIONS. */
export const HOLD_MS = 1_000;
/** A timeout that finds no spare producer id is tried again after this long. */
const TIMEOUT_RETRY_MS = 100;
const NEVER = Number.POSITIVE_INFINITY;
const DONE = { error: undefined };

const NO_PRODUCER_ID: TransactionError = {
  code: "COORDINATOR_NOT_AVAILABLE",
  message: "the coordinator is waiting for a producer id from the controller",
};

export class TransactionShard implements StateMachine {
  readonly #options: TransactionShardOptions;
  readonly #log = new TransactionLog();
  readonly #entries = new Map<string, Entry>();
  /** Those that are ongoing or completing. */
  readonly #open = new Set<Entry>();
  /** The others that have not expired, the longest idle first. */
  #idle = new Set<Entry>();
  /**
   * Oldest first. Operators no longer see them, but only its entry tells the last producer of an id,
   * which may continue, from one that was replaced.
   */
  readonly #expired = new Set<Entry>();
  readonly #forgotten: ForgottenId[] = [];
  readonly #timeouts = new DeadlineQueue<Entry>();
  readonly #holds = new DeadlineQueue<Held>();
  #decisions: Decision[] = [];
  #expirationCheckMs = NEVER;

  constructor(options: TransactionShardOptions) {
    this.#options = options;
  }

  get proposals(): StateMachine["proposals"] {
    return this.#log;
  }

  get nextDeadlineMs(): number {
    const checkMs = this.#entries.size > 0 ? this.#expirationCheckMs : NEVER;
    return Math.min(this.#log.nextDeadlineMs, this.#timeouts.nextMs, this.#holds.nextMs, checkMs);
  }

  /** Without the expired ones. */
  get idsCount(): number {
    return this.#entries.size - this.#expired.size;
  }

  /** The transactions that are ongoing or completing. */
  get open(): ReadonlySet<Readonly<Transaction>> {
    return this.#open;
  }

  has(transactionalId: string): boolean {
    return this.#entries.has(transactionalId);
  }

  replay(key: Uint8Array, value: Uint8Array | null): void {
    const transactionalId = decodeKey(key);
    if (transactionalId === undefined) return;
    if (value === null) this.#entries.delete(transactionalId);
    else this.#put(transactionalId, decodeValue(value));
  }

  loaded(now: Now): void {
    for (const entry of this.#entries.values()) {
      if (isCompleting(entry)) {
        this.#open.add(entry);
        this.#decisions.push(decisionOf(entry, "failover"));
      } else if (entry.state === "Ongoing") {
        this.#open.add(entry);
        // The previous coordinator's clock may have been ahead.
        const ageMs = Math.max(0, now.wallMs - entry.startTimeMs);
        this.#timeouts.set(entry, now.monotonicMs + entry.timeoutMs - ageMs);
      }
    }
    const idle = [...this.#entries.values()].filter((entry) => !this.#open.has(entry));
    this.#idle = new Set(idle.sort((left, right) => left.updateTimeMs - right.updateTimeMs));
    this.#expirationCheckMs = now.monotonicMs;
    this.tick(now);
  }

  tick(now: Now): void {
    const nowMs = now.monotonicMs;
    this.#log.nowMs = nowMs;
    this.#log.tick();
    for (let held = this.#holds.pop(nowMs); held; held = this.#holds.pop(nowMs)) {
      this.#giveUp(held);
    }
    for (let entry = this.#timeouts.pop(nowMs); entry; entry = this.#timeouts.pop(nowMs)) {
      if (this.#decide(entry, { commit: false, cause: "timeout" }, now)) continue;
      this.#timeouts.set(entry, nowMs + TIMEOUT_RETRY_MS);
    }
    if (nowMs >= this.#expirationCheckMs) this.#expireIds(now);
  }

  /** `freshId` is the producer id for a transactional id that is not known yet. */
  init(token: Token, request: InitTransactions, freshId: ProducerId | undefined, now: Now): void {
    const call = this.#begin(token, refusedProducer, now);
    const known = this.#entries.get(request.transactionalId);
    if (known !== undefined) {
      this.#reinit(call, known, request, now);
      return;
    }
    if (freshId === undefined) {
      this.#refuseAtOnce(call, NO_PRODUCER_ID);
      return;
    }
    if (this.#options.isFull(this.idsCount)) {
      // Flink takes a new id for each checkpoint, so a refusal would soon lock out every producer.
      const [longestIdle] = this.#idle;
      if (longestIdle !== undefined) this.#forget(longestIdle, "evicted");
    }
    const entry = this.#put(request.transactionalId, {
      producer: { producerId: freshId, producerEpoch: this.#options.firstProducerEpoch },
      // The producer of a forgotten id may repeat this request too.
      previous: identityOf(request),
      marker: undefined,
      state: "Empty",
      timeoutMs: request.transactionTimeoutMs,
      partitions: new Map(),
      startTimeMs: NONE,
      updateTimeMs: now.wallMs,
    });
    this.#idle.add(entry);
    this.#log.write(entry);
    this.#log.answer(call, entry.sequence, producerOf(entry));
  }

  /** Adds all of the partitions or none, and begins a transaction if none is open. */
  add(
    token: Token,
    request: TransactionalProducer,
    partitions: readonly TransactionPartition[],
    now: Now,
  ): void {
    const call = { addsPartitions: true, ...this.#begin(token, refused, now) };
    this.#asProducer(call, request, now, (entry, at) => this.#add(call, entry, partitions, at));
  }

  /** Succeeds if the partition is in the producer's open transaction. */
  verify(
    token: Token,
    request: TransactionalProducer,
    partition: Omit<TransactionPartition, "topic">,
    now: Now,
  ): void {
    const call = this.#begin(token, refused, now);
    this.#asProducer(call, request, now, (entry) => {
      if (entry.partitions.has(keyOf(partition))) this.#log.answer(call, entry.sequence, DONE);
      else {
        const message = `the partition was not added to an open transaction of ${request.transactionalId}`;
        this.#refuse(call, { code: "TRANSACTION_ABORTABLE", message });
      }
    });
  }

  end(token: Token, request: EndTransaction, now: Now): void {
    const call = this.#begin(token, refusedProducer, now);
    const entry = this.#entries.get(request.transactionalId);
    if (entry === undefined) this.#refuse(call, unknownProducer(request));
    else this.#end(call, entry, request, now);
  }

  /** Counts as a use of the id, and changes nothing else. */
  renew(token: Token, request: TransactionalProducer, now: Now): void {
    const call = this.#begin(token, refused, now);
    const entry = this.#entries.get(request.transactionalId);
    const error = entry && renewalError(entry, request);
    if (entry === undefined || error !== undefined) {
      this.#refuse(call, error ?? unknownProducer(request));
      return;
    }
    if (!this.#open.has(entry)) {
      this.#touch(entry, now);
      this.#log.write(entry);
    }
    this.#log.answer(call, entry.sequence, DONE);
  }

  /** An operator's abort. With `startTimeMs`, it applies only to the transaction that began then. */
  abort(token: Token, transactionalId: string, now: Now, startTimeMs?: number): void {
    const call = this.#begin(token, refusedAbort, now);
    const entry = this.#unexpired(transactionalId);
    const outdated = entry && outdatedAbort(entry, transactionalId, startTimeMs);
    if (entry === undefined) this.#refuse(call, notFound(transactionalId));
    else if (outdated !== undefined) this.#refuse(call, outdated);
    else if (entry.state !== "Ongoing") {
      this.#log.answerConfirmed(call, { error: undefined, aborted: false });
    } else if (this.#decide(entry, { commit: false, cause: "operator" }, now)) {
      this.#log.answer(call, entry.sequence, { error: undefined, aborted: true });
    } else this.#refuseAtOnce(call, NO_PRODUCER_ID);
  }

  describe(token: Token, transactionalId: string, now: Now): void {
    const call = this.#begin(token, (error) => refusedDescription(error, transactionalId), now);
    const entry = this.#unexpired(transactionalId);
    if (entry === undefined) {
      this.#refuseAtOnce(call, notFound(transactionalId));
      return;
    }
    const partitions = [...entry.partitions.values()].map(({ topic, partition }) => ({
      topic,
      partition,
    }));
    this.#log.answer(call, entry.sequence, { ...listedOf(entry), error: undefined, partitions });
  }

  *list(): IterableIterator<ListedTransaction> {
    for (const entry of this.#entries.values())
      if (!this.#expired.has(entry)) yield listedOf(entry);
  }

  /** Removes and returns the ids that were forgotten since the last call. */
  takeForgotten(): readonly ForgottenId[] {
    return this.#forgotten.splice(0);
  }

  /** Removes and returns the decisions that were committed since the last call. */
  takeDecisions(): readonly Decision[] {
    if (this.#decisions.length === 0) return [];
    const decisions = this.#decisions;
    this.#decisions = [];
    return decisions;
  }

  /** The partition has its marker, or needs none. */
  onMarkerWritten(transactionalId: string, partition: TransactionPartition): void {
    this.#completing(transactionalId).partitions.delete(keyOf(partition));
  }

  /** Every partition of a decision has its marker. The calls that waited for this run now. */
  complete(transactionalId: string, now: Now): void {
    const entry = this.#completing(transactionalId);
    assert(entry.partitions.size === 0, `transaction ${transactionalId} still lacks markers`);
    this.#log.nowMs = now.monotonicMs;
    entry.state = entry.state === "PrepareCommit" ? "CompleteCommit" : "CompleteAbort";
    entry.marker = undefined;
    this.#touch(entry, now);
    this.#log.writeCompletion(entry);
    const { held } = entry;
    entry.held = [];
    for (const one of held) {
      this.#holds.set(one, NEVER);
      one.retry(now);
    }
  }

  #begin(token: Token, refuse: Call["refuse"], now: Now): HeldCall {
    this.#log.nowMs = now.monotonicMs;
    return { token, refuse, untilMs: now.monotonicMs + HOLD_MS };
  }

  #put(transactionalId: string, transaction: Transaction): Entry {
    const known = this.#entries.get(transactionalId);
    if (known !== undefined) return Object.assign(known, transaction);
    // With the spread first, V8 needs much more memory for each entry.
    const entry: Entry = {
      transactionalId,
      key: encodeKey(transactionalId),
      sequence: 0,
      held: [],
      askedToRetry: undefined,
      nextBegin: "unknown",
      lastStartMs: NONE,
      deadlineMs: NEVER,
      queuedMs: NEVER,
      ...transaction,
    };
    this.#entries.set(transactionalId, entry);
    return entry;
  }

  #unexpired(transactionalId: string): Entry | undefined {
    const entry = this.#entries.get(transactionalId);
    return entry === undefined || this.#expired.has(entry) ? undefined : entry;
  }

  /** Records a use of the id, and moves it to the set that its state belongs in. */
  #touch(entry: Entry, now: Now): void {
    entry.updateTimeMs = now.wallMs;
    this.#expired.delete(entry);
    this.#idle.delete(entry);
    if (entry.state === "Ongoing" || isCompleting(entry)) this.#open.add(entry);
    else {
      this.#open.delete(entry);
      this.#idle.add(entry);
    }
  }

  #reinit(call: HeldCall, entry: Entry, request: InitTransactions, now: Now): void {
    const step = initStep(entry, request);
    if (typeof step !== "string") {
      this.#refuse(call, step);
      return;
    }
    const previous = identityOf(request);
    if (step === "wait" || step === "abort") {
      const cause = previous === undefined ? "fencing" : "producer";
      if (step === "wait" || this.#decide(entry, { commit: false, cause }, now)) {
        this.#hold(call, entry, (at) => this.#reinit(call, entry, request, at));
      } else this.#refuseAtOnce(call, NO_PRODUCER_ID);
      return;
    }
    const producer = step === "repeat" ? entry.producer : this.#successor(entry.producer);
    if (producer === undefined) {
      this.#refuseAtOnce(call, NO_PRODUCER_ID);
      return;
    }
    entry.producer = producer;
    entry.previous = previous;
    entry.state = "Empty";
    entry.timeoutMs = request.transactionTimeoutMs;
    entry.lastStartMs = Math.max(entry.lastStartMs, entry.startTimeMs);
    entry.startTimeMs = NONE;
    this.#touch(entry, now);
    this.#log.write(entry);
    this.#log.answer(call, entry.sequence, producerOf(entry));
  }

  /** Runs `action` if the request comes from the current producer, once no markers are due. */
  #asProducer(
    call: HeldCall,
    request: TransactionalProducer,
    now: Now,
    action: (entry: Entry, now: Now) => void,
  ): void {
    const entry = this.#entries.get(request.transactionalId);
    const error = entry && producerError(entry, request);
    if (entry === undefined || error !== undefined) {
      this.#refuse(call, error ?? unknownProducer(request));
    } else if (isCompleting(entry)) {
      this.#hold(call, entry, (at) => this.#asProducer(call, request, at, action));
    } else action(entry, now);
  }

  #add(call: Call, entry: Entry, partitions: readonly TransactionPartition[], now: Now): void {
    const added = new Map<string, TransactionPartition>();
    for (const partition of partitions) {
      const key = keyOf(partition);
      if (!entry.partitions.has(key)) added.set(key, partition);
    }
    if (added.size > 0) {
      const begins = entry.state !== "Ongoing";
      const error =
        sizeError(entry.partitions.size + added.size) ??
        (begins ? this.#options.openLimitError() : undefined);
      if (error !== undefined) {
        this.#refuseAtOnce(call, error);
        return;
      }
      if (begins) this.#beginTransaction(entry, now);
      for (const [key, partition] of added) entry.partitions.set(key, partition);
      this.#touch(entry, now);
      this.#log.write(entry);
    }
    this.#log.answer(call, entry.sequence, DONE);
  }

  #beginTransaction(entry: Entry, now: Now): void {
    entry.state = "Ongoing";
    entry.previous = undefined;
    markStart(entry, now);
    this.#timeouts.set(entry, now.monotonicMs + entry.timeoutMs);
  }

  #end(call: HeldCall, entry: Entry, request: EndTransaction, now: Now): void {
    const step = endStep(entry, request, {
      wasAskedToRetry: isSameProducer(request, entry.askedToRetry),
      nextBegin: entry.nextBegin,
    });
    const { commit, transactionVersion } = request;
    if (typeof step !== "string") this.#refuse(call, step);
    else if (step === "retry") {
      entry.askedToRetry = entry.producer;
      const message = `no write of the transaction of ${entry.transactionalId} has arrived yet`;
      this.#refuseAtOnce(call, { code: "CONCURRENT_TRANSACTIONS", message });
    } else if (step === "wait")
      this.#hold(call, entry, (at) => this.#end(call, entry, request, at));
    else if (step === "repeat") this.#log.answerConfirmed(call, producerOf(entry));
    else if (this.#decide(entry, { commit, cause: "producer", transactionVersion }, now)) {
      this.#log.answer(call, entry.sequence, producerOf(entry));
    } else this.#refuseAtOnce(call, NO_PRODUCER_ID);
  }

  /**
   * Proposes the outcome. Except for a producer's own end under transaction version 1, this raises the
   * epoch. Returns false, with nothing changed, if that needs a producer id and none is at hand.
   */
  #decide(
    entry: Entry,
    outcome: { commit: boolean; cause: DecisionCause; transactionVersion?: TransactionVersion },
    now: Now,
  ): boolean {
    const { cause, commit, transactionVersion = 2 } = outcome;
    const { producerId, producerEpoch } = entry.producer;
    if (transactionVersion === 1) entry.marker = { producerId, producerEpoch, transactionVersion };
    else {
      const successor = this.#successor(entry.producer);
      if (successor === undefined) return false;
      entry.marker = { producerId, producerEpoch: producerEpoch + 1, transactionVersion };
      entry.previous = cause === "fencing" ? undefined : entry.producer;
      entry.producer = successor;
    }
    if (entry.state !== "Ongoing") markStart(entry, now);
    entry.state = commit ? "PrepareCommit" : "PrepareAbort";
    entry.nextBegin = "none";
    this.#touch(entry, now);
    this.#timeouts.set(entry, NEVER);
    const decision = decisionOf(entry, cause);
    this.#log.write(entry, () => this.#decisions.push(decision));
    return true;
  }

  /** The next epoch, or a new producer id if the epochs have run out. */
  #successor({ producerId, producerEpoch }: ProducerIdentity): ProducerIdentity | undefined {
    if (producerEpoch < LAST_PRODUCER_EPOCH)
      return { producerId, producerEpoch: producerEpoch + 1 };
    const spare = this.#options.takeProducerId();
    return spare === undefined ? undefined : { producerId: spare, producerEpoch: 0 };
  }

  #completing(transactionalId: string): Entry {
    const entry = this.#entries.get(transactionalId);
    assert(entry !== undefined && isCompleting(entry), `${transactionalId} is not completing`);
    return entry;
  }

  #hold(call: HeldCall, entry: Entry, retry: Held["retry"]): void {
    const held: Held = { entry, call, retry, deadlineMs: NEVER, queuedMs: NEVER };
    entry.held.push(held);
    this.#holds.set(held, call.untilMs);
  }

  #giveUp(held: Held): void {
    const { call, entry } = held;
    entry.held.splice(entry.held.indexOf(held), 1);
    if (call.addsPartitions) entry.nextBegin = "refused";
    const message = `the markers of the previous transaction of ${entry.transactionalId} are still being written`;
    this.#refuseAtOnce(call, { code: "CONCURRENT_TRANSACTIONS", message });
  }

  /** For an error that says something about the transaction or its producer. */
  #refuse(call: Call, error: TransactionError): void {
    this.#log.answerConfirmed(call, call.refuse(error));
  }

  #refuseAtOnce(call: Call, error: TransactionError): void {
    this.#log.answer(call, 0, call.refuse(error));
  }

  #expireIds(now: Now): void {
    const { expirationCheckIntervalMs, idExpirationMs, maxExpiredIdsCount } = this.#options;
    this.#expirationCheckMs = now.monotonicMs + expirationCheckIntervalMs;
    for (const entry of this.#idle) {
      if (now.wallMs - entry.updateTimeMs < idExpirationMs) continue;
      this.#idle.delete(entry);
      this.#expired.add(entry);
    }
    for (const entry of this.#expired) {
      if (this.#expired.size <= maxExpiredIdsCount) break;
      this.#forget(entry, "expired");
    }
  }

  #forget(entry: Entry, cause: ForgottenId["cause"]): void {
    const { transactionalId } = entry;
    this.#forgotten.push({ transactionalId, cause });
    this.#entries.delete(transactionalId);
    this.#expired.delete(entry);
    this.#idle.delete(entry);
    this.#log.remove(entry);
  }
}

/**
 * Start times of one id rise, so they identify its transactions. An epoch may span several. After a clock
 * that was far ahead, they return to the present, or no transaction would ever look old.
 */
function markStart(entry: Entry, now: Now): void {
  const nextMs = Math.max(now.wallMs, entry.startTimeMs + 1, entry.lastStartMs + 1);
  entry.startTimeMs = nextMs - now.wallMs > START_AHEAD_MS ? now.wallMs : nextMs;
}

function identityOf({ producerId, producerEpoch }: ProducerIdentity): ProducerIdentity | undefined {
  return producerId === NONE ? undefined : { producerId, producerEpoch };
}

function producerOf({ producer }: Transaction): unknown {
  return { error: undefined, ...producer };
}

function listedOf(entry: Entry): ListedTransaction {
  const { producer, startTimeMs, state, timeoutMs, transactionalId } = entry;
  return { transactionalId, ...producer, state, timeoutMs, startTimeMs };
}

function decisionOf(entry: Entry, cause: DecisionCause): Decision {
  const { marker, partitions, state, transactionalId } = entry;
  assert(marker !== undefined, `transaction ${transactionalId} is not decided`);
  const commit = state === "PrepareCommit";
  return { transactionalId, commit, cause, marker, partitions: [...partitions.values()] };
}

function sizeError(partitionsCount: number): TransactionError | undefined {
  if (partitionsCount <= LIMITS.transactionPartitionsCount) return undefined;
  const message = `the transaction would have ${partitionsCount} partitions; the limit is ${LIMITS.transactionPartitionsCount}`;
  return { code: "POLICY_VIOLATION", message };
}

function notFound(transactionalId: string): TransactionError {
  const message = `transactional id ${transactionalId} is not known`;
  return { code: "TRANSACTIONAL_ID_NOT_FOUND", message };
}
