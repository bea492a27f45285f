/**
 * Runs a producer's transactions, one at a time, and performs the I/O for
 * `core/transaction-core.ts`. A transaction costs its Produce requests, one request for each group
 * with offsets, in parallel with them, and one request to the coordinator.
 */
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { ClusterClient } from "../../cluster/cluster-client.ts";
import { CoordinatorLink } from "../../cluster/coordinator-link.ts";
import type { CallOptions, Connection } from "../../cluster/transport.ts";
import { closedError } from "../../errors.ts";
import type { ProducerIdentity } from "../core/producer-identity.ts";
import {
  type CoordinatorStep,
  isTransient,
  TransactionCore,
  type TransactionOutcome,
} from "../core/transaction-core.ts";
import type { ProducerDriver } from "../driver.ts";
import type { TransactionOptions } from "../options.ts";
import { OffsetCommits } from "./offset-commits.ts";
import { OpenTransaction, type Sender } from "./open-transaction.ts";
import { Turns } from "./turns.ts";
import type { Transaction } from "./types.ts";

export interface TransactionParts<Key, Value> {
  readonly cluster: ClusterClient;
  readonly driver: ProducerDriver;
  readonly options: TransactionOptions;
  readonly maxBlockMs: number;
  readonly sender: Sender<Key, Value>;
  /** Fails every pending send. */
  readonly discard: (error: OttlaError) => void;
}

type Callback<Key, Value, Result> = (transaction: Transaction<Key, Value>) => Result;
type Returned<Result> = { readonly value: Result } | { readonly thrown: unknown };

/** Far below the id's expiration, because a coordinator with too many ids evicts the longest idle. */
const RENEWAL_INTERVAL_MS = 300_000;

export class Transactions<Key, Value> {
  readonly #parts: TransactionParts<Key, Value>;
  readonly #core: TransactionCore;
  readonly #link: CoordinatorLink;
  readonly #offsets: OffsetCommits;
  readonly #turns: Turns;
  readonly #renewals: Timer;
  readonly #closed = new AbortController();
  /** Stops waiting for the running callback. */
  #interrupt: ((error: OttlaError) => void) | undefined;
  #isClosing = false;

  constructor(parts: TransactionParts<Key, Value>) {
    const { cluster, maxBlockMs, options } = parts;
    const { transactionalId: id } = options;
    this.#parts = parts;
    this.#core = new TransactionCore(id);
    this.#link = new CoordinatorLink(cluster, { type: "transaction", id });
    this.#offsets = new OffsetCommits(cluster);
    this.#turns = new Turns(cluster.environment.timers, maxBlockMs);
    this.#renewals = cluster.environment.timers.every(RENEWAL_INTERVAL_MS, () => this.#renew());
  }

  async init(): Promise<void> {
    await this.#turns.run(() => this.#prepare());
  }

  run<Result>(callback: Callback<Key, Value, Result>): Promise<Awaited<Result>> {
    const { cluster, options } = this.#parts;
    const { tracing } = cluster.observer;
    if (tracing === undefined) return this.#turns.run(() => this.#run(callback));
    return tracing.transaction(options.transactionalId, (inSpan) =>
      this.#turns.run(() => this.#run((transaction) => inSpan(() => callback(transaction)))),
    );
  }

  /** Aborts a transaction whose callback is running. Resolves when every transaction has ended. */
  finish(): Promise<void> {
    this.#isClosing = true;
    this.#interrupt?.(closedError("producer"));
    if (this.#core.next()?.kind === "init") this.close();
    return this.#turns.idle();
  }

  /** Ends the requests to coordinators. */
  close(): void {
    this.#renewals.cancel();
    this.#closed.abort();
  }

  /** A renewal changes no epoch, so it can overlap a transaction. */
  #renew(): void {
    const { identity } = this.#core;
    if (identity === undefined) return;
    const { cluster, options } = this.#parts;
    const request = { transactionalId: options.transactionalId, ...identity };
    this.#link
      .call(
        {
          send: (connection, call) => connection.call("RenewTransactionalId", request, call),
          shouldRetry: isTransient,
        },
        { timeoutMs: cluster.options.requestTimeoutMs, signal: this.#closed.signal },
      )
      // If the id is lost, the next transaction reports that.
      .catch(() => undefined);
  }

  /** Gets a producer id, or finishes an end that timed out. */
  async #prepare(): Promise<ProducerIdentity> {
    const failure = this.#isClosing ? undefined : await this.#settle();
    if (this.#isClosing) throw closedError("producer");
    if (failure !== undefined) throw failure;
    return this.#core.begin();
  }

  async #run<Result>(callback: Callback<Key, Value, Result>): Promise<Awaited<Result>> {
    const { cluster, discard, driver, options, sender } = this.#parts;
    const identity = await this.#prepare();
    if (this.#isClosing) throw closedError("producer");
    const startMs = cluster.nowMs();
    driver.core.setIdentity(identity);
    const transaction = new OpenTransaction(sender, options.transactionTimeoutMs, (cause) =>
      discard(this.#aborted(cause)),
    );
    const returned = await this.#call(callback, transaction);
    // A send's failure that the callback lets escape is not the application's own error.
    const isOwnError = "thrown" in returned && transaction.failure === undefined;
    if (isOwnError) transaction.fail(new OttlaError("ABORTED", "its callback threw"));
    await this.#write(transaction, identity);

    const { failure, recordsCount } = transaction;
    let outcome: TransactionOutcome = failure === undefined ? "committed" : "aborted";
    let cause = failure;
    if (!transaction.isEmpty) {
      this.#core.end(failure === undefined ? "commit" : "abort");
      const unsettled = await this.#settle();
      outcome = this.#core.outcome;
      cause ??= this.#core.refusal ?? unsettled ?? this.#core.fenced;
    }
    const { transactionalId } = options;
    const event = { transactionalId, outcome, recordsCount, durationMs: cluster.nowMs() - startMs };
    if (outcome === "committed" && "value" in returned) {
      cluster.observer.emit("transaction", event);
      return returned.value;
    }
    const error =
      isOwnError && outcome === "aborted" ? returned.thrown : this.#errorOf(outcome, cause);
    cluster.observer.emit("transaction", { ...event, error });
    throw error;
  }

  async #call<Result>(
    callback: Callback<Key, Value, Result>,
    transaction: OpenTransaction<Key, Value>,
  ): Promise<Returned<Awaited<Result>>> {
    try {
      const value = await new Promise<Awaited<Result>>((resolve, reject) => {
        this.#interrupt = (error) => {
          transaction.fail(error);
          reject(error);
        };
        Promise.resolve(callback(transaction)).then(resolve, reject);
      });
      return { value };
    } catch (thrown) {
      return { thrown };
    } finally {
      this.#interrupt = undefined;
    }
  }

  /** Resolves when the records and offsets are stored, or the transaction has failed. */
  async #write(
    transaction: OpenTransaction<Key, Value>,
    identity: ProducerIdentity,
  ): Promise<void> {
    const { driver, options } = this.#parts;
    const sent = driver.withoutLinger(transaction.seal());
    if (transaction.groups.size > 0 && transaction.failure === undefined) {
      const producer = { transactionalId: options.transactionalId, ...identity };
      await this.#offsets
        .send(producer, transaction.groups, this.#callOptions())
        .catch((thrown: unknown) => transaction.fail(toOttlaError(thrown)));
    }
    await sent;
  }

  /** Sends the core's pending requests. Returns the last error if one of them stays pending. */
  async #settle(): Promise<OttlaError | undefined> {
    const core = this.#core;
    for (let step = core.next(); step !== undefined; step = core.next()) {
      const pending = step;
      let hasChanged = false;
      try {
        const { producerEpoch, producerId } = await this.#link.call(
          {
            send: (connection, options) => this.#request(pending, connection, options),
            shouldRetry: (error) => {
              const verdict = core.onError(error);
              hasChanged = verdict === "continue";
              return verdict === "retry";
            },
          },
          this.#callOptions(),
        );
        core.onAnswer({ producerId, producerEpoch });
      } catch (thrown) {
        if (hasChanged) continue;
        return this.#closed.signal.aborted ? closedError("producer") : toOttlaError(thrown);
      }
    }
    return undefined;
  }

  #request(
    step: CoordinatorStep,
    connection: Connection,
    options: CallOptions,
  ): Promise<ProducerIdentity> {
    const { transactionalId, transactionTimeoutMs } = this.#parts.options;
    if (step.kind === "init") {
      return connection.call(
        "InitTransactions",
        { transactionalId, transactionTimeoutMs },
        options,
      );
    }
    const request = { transactionalId, ...step.identity, commit: step.kind === "commit" };
    return connection.call("EndTransaction", request, options);
  }

  #callOptions(): CallOptions {
    const { cluster, maxBlockMs } = this.#parts;
    // `maxBlockMs` may be 0, to make sends fail fast.
    const timeoutMs = Math.max(maxBlockMs, cluster.options.requestTimeoutMs);
    return { timeoutMs, signal: this.#closed.signal };
  }

  #errorOf(outcome: TransactionOutcome, cause: OttlaError | undefined): OttlaError | undefined {
    if (outcome === "fenced") return this.#core.fenced;
    if (outcome !== "unknown") return this.#aborted(cause);
    const message = `the transaction of ${this.#parts.options.transactionalId} may or may not have committed: ${cause?.message}`;
    return new OttlaError("TRANSACTION_OUTCOME_UNKNOWN", message, { cause });
  }

  #aborted(cause: OttlaError | undefined): OttlaError {
    const { transactionTimeoutMs } = this.#parts.options;
    const isLate = cause?.code === "INVALID_TXN_STATE" || cause?.code === "INVALID_PRODUCER_EPOCH";
    const hint = isLate ? ` (transactionTimeoutMs is ${transactionTimeoutMs})` : "";
    const message = `the transaction was aborted: ${cause?.message}${hint}`;
    return new OttlaError("TRANSACTION_ABORTED", message, { cause });
  }
}
