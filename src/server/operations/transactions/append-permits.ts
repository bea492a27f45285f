/**
 * Holds a transaction's first batches in a partition until the coordinator permits them. Each producer
 * has its own queue, so a coordinator that is down stalls no other writer. A marker voids the permit:
 * a batch that followed it would open a transaction that the coordinator never ends.
 */
import type { ItemError } from "../../../core/metadata/commands.ts";
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import {
  type LeaderEpoch,
  NONE,
  type Offset,
  type ProducerEpoch,
  type ProducerId,
} from "../../../core/model/ids.ts";
import type { BatchHeader } from "../../../core/record/batch.ts";
import type { Verification, WriteMarker } from "../../../core/replica/transaction-messages.ts";
import type { Timer, Timers } from "../../../ports/clock.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { ProduceTransaction } from "../produce/produce-api.ts";
import type { PermissionRequest } from "./permissions.ts";

/** Gets no error if the batch may go on. It must submit the batch before it returns, to keep the order. */
type Proceed = (error: OttlaError | undefined) => Promise<unknown>;

interface Waiter {
  readonly proceed: Proceed;
  readonly timer: Timer;
}

interface Permit extends ProduceTransaction {
  readonly producerEpoch: ProducerEpoch;
  /** Undefined once the coordinator has answered. */
  waiting: Waiter[] | undefined;
  coordinatorEpoch: LeaderEpoch;
}

type EndingMarker = Pick<WriteMarker, "producerId" | "producerEpoch" | "transactionVersion">;

const COORDINATOR_ERRORS: ReadonlySet<ErrorCode> = new Set([
  "NOT_COORDINATOR",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "COORDINATOR_NOT_AVAILABLE",
]);

export class AppendPermits {
  readonly #timers: Timers;
  readonly #ask: (request: PermissionRequest) => Promise<Verification>;
  /** The permits that batches wait for or hold. A producer rarely has more than one. */
  readonly #permits = new WeakMap<LeaderReplica, Map<ProducerId, Set<Permit>>>();

  constructor(timers: Timers, ask: (request: PermissionRequest) => Promise<Verification>) {
    this.#timers = timers;
    this.#ask = ask;
  }

  /** Whether the batch can join its open transaction without overtaking an earlier batch. */
  mayJoin(leader: LeaderReplica, { producerId, producerEpoch }: BatchHeader): boolean {
    if (!leader.log.producers.hasOpenTransaction(producerId, producerEpoch)) return false;
    return !this.#of(leader, producerId).some(({ waiting }) => waiting !== undefined);
  }

  /**
   * Calls `proceed` once, after those of the producer's earlier batches. When `timeoutMs` is over, all
   * batches that wait for the permit are refused, so that none overtakes another.
   */
  obtain(
    leader: LeaderReplica,
    header: BatchHeader,
    { timeoutMs, ...transaction }: ProduceTransaction & { readonly timeoutMs: number },
    proceed: Proceed,
  ): void {
    const { producerId, producerEpoch } = header;
    const asked = this.#of(leader, producerId).find(
      (one) =>
        one.waiting !== undefined &&
        one.producerEpoch === producerEpoch &&
        one.transactionalId === transaction.transactionalId,
    );
    const permit = asked ?? this.#request(leader, header, transaction);
    const timer = this.#timers.after(timeoutMs, () => {
      this.#remove(leader, producerId, permit);
      void release(permit, unverified(`the coordinator did not answer within ${timeoutMs} ms`));
    });
    permit.waiting?.push({ proceed, timer });
  }

  #request(
    leader: LeaderReplica,
    { producerId, producerEpoch }: BatchHeader,
    transaction: ProduceTransaction,
  ): Permit {
    const { transactionalId, version } = transaction;
    const permit: Permit = { ...transaction, producerEpoch, waiting: [], coordinatorEpoch: NONE };
    const producers = this.#permits.get(leader) ?? new Map<ProducerId, Set<Permit>>();
    this.#permits.set(leader, producers);
    producers.set(producerId, (producers.get(producerId) ?? new Set<Permit>()).add(permit));
    const { topicId, partition } = leader.name;
    const request = { transactionalId, producerId, producerEpoch, version, topicId, partition };
    void this.#ask(request).then(async ({ coordinatorEpoch, error }) => {
      permit.coordinatorEpoch = coordinatorEpoch;
      await release(permit, error === undefined ? undefined : produceError(error, version));
      this.#remove(leader, producerId, permit);
    });
    return permit;
  }

  /**
   * Throws unless the batch may be appended in this turn. A marker may have come while it waited for
   * the coordinator, for decompression or for the disk.
   */
  check(leader: LeaderReplica, { producerId, producerEpoch }: BatchHeader): void {
    const { producers } = leader.log;
    if (producers.hasOpenTransaction(producerId, producerEpoch)) return;
    const granted = this.#of(leader, producerId).findLast(
      (one) => one.producerEpoch === producerEpoch && one.coordinatorEpoch !== NONE,
    );
    if (granted === undefined) throw ended(producerId);
    const lastEpoch = producers.get(producerId)?.lastMarker?.coordinatorEpoch ?? NONE;
    if (granted.coordinatorEpoch < lastEpoch) {
      throw unverified(`the coordinator of epoch ${granted.coordinatorEpoch} has been replaced`);
    }
  }

  /** Call this in the turn in which the marker is appended. */
  onMarker(leader: LeaderReplica, marker: EndingMarker): void {
    const { producerId } = marker;
    // In version 2 a marker carries the epoch of the next transaction, which may already be waiting.
    const endedEpoch = marker.producerEpoch - (marker.transactionVersion === 2 ? 1 : 0);
    for (const permit of this.#of(leader, producerId)) {
      if (permit.producerEpoch > endedEpoch) continue;
      this.#remove(leader, producerId, permit);
      const isFenced = permit.producerEpoch < marker.producerEpoch;
      void release(permit, ended(producerId, isFenced ? "INVALID_PRODUCER_EPOCH" : undefined));
    }
  }

  #of(leader: LeaderReplica, producerId: ProducerId): readonly Permit[] {
    return [...(this.#permits.get(leader)?.get(producerId) ?? [])];
  }

  #remove(leader: LeaderReplica, producerId: ProducerId, permit: Permit): void {
    const producers = this.#permits.get(leader);
    const permits = producers?.get(producerId);
    permits?.delete(permit);
    if (permits?.size === 0) producers?.delete(producerId);
  }
}

/**
 * Refuses a batch that a marker at or after `offset` has overtaken. In version 1 the next transaction has
 * the same epoch, so `check` would let the batch join it.
 */
export function endedSince(
  leader: LeaderReplica,
  { producerId, producerEpoch }: BatchHeader,
  offset: Offset,
): OttlaError | undefined {
  const state = leader.log.producers.get(producerId);
  const hasEnded = state?.epoch === producerEpoch && (state.lastMarker?.offset ?? NONE) >= offset;
  return hasEnded ? ended(producerId) : undefined;
}

/** Settles when the batches no longer need the permit. */
function release(permit: Permit, error: OttlaError | undefined): Promise<unknown> {
  const waiting = permit.waiting ?? [];
  permit.waiting = undefined;
  for (const { timer } of waiting) timer.cancel();
  return Promise.all(waiting.map(({ proceed }) => proceed(error)));
}

function produceError({ code, message }: ItemError, version: 1 | 2): OttlaError {
  const isRetriable =
    COORDINATOR_ERRORS.has(code) || (code === "CONCURRENT_TRANSACTIONS" && version === 1);
  return isRetriable ? unverified(message) : new OttlaError(code, message);
}

/** As in Kafka: every client retries after this error, and none expects a coordinator's error here. */
function unverified(reason: string): OttlaError {
  const message = `could not verify that the partition is in the transaction: ${reason}`;
  return new OttlaError("NOT_ENOUGH_REPLICAS", message);
}

function ended(producerId: ProducerId, code: ErrorCode = "INVALID_TXN_STATE"): OttlaError {
  const message = `the transaction of producer ${producerId} ended before the batch was appended`;
  return new OttlaError(code, message);
}
