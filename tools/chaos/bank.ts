/**
 * The transactional workload. Tellers move money between accounts with the SDK's transactions, and
 * read_committed auditors check the sum. Every transaction and read also goes into the history.
 */

import {
  Admin,
  type MessageBatch,
  Producer,
  type TopicPartition,
  type Transaction,
} from "../../src/client/index.ts";
import { text } from "../../src/core/base/bytes.ts";
import type { ClientInstance } from "../sim/clients/client-process.ts";
import { type ClientShared, errorCode } from "../sim/clients/client-shared.ts";
import { HistoryReader } from "../sim/clients/history-reader.ts";
import {
  expectPossible,
  RecordedTransaction,
} from "../sim/clients/transactions/transaction-history.ts";
import { type Entry, Ledger } from "./ledger.ts";
import { until } from "./waiting.ts";

export const ACCOUNTS_TOPIC = "accounts";
/** Each teller has one account in each partition. */
export const ACCOUNTS = 6;
export const TELLERS: readonly string[] = ["teller-1", "teller-2", "teller-3"];
/** A complaint that begins with this makes the run invalid. */
export const BANK_RULE = "transfers are atomic";

const PARTITIONS: readonly TopicPartition[] = Array.from({ length: ACCOUNTS }, (_, partition) => ({
  topic: ACCOUNTS_TOPIC,
  partition,
}));
const ENTRY_HEADER = "entry";
const ON_PURPOSE = new Error("the teller aborts its transfer");
const ABORT_ONE_IN = 8;
const FENCE_ONE_IN = 100;
const PAUSE_MS = [5, 60] as const;
const TRANSACTION_TIMEOUT_MS = 15_000;
const REQUEST_MS = 5_000;
const POLL_MS = 200;
const SETTLED_MS = 120_000;

export class Bank {
  readonly #shared: ClientShared;
  #transfers = 0;
  readonly #counts = { committed: 0, aborted: 0, unknown: 0, fenced: 0, during: 0, after: 0 };

  constructor(shared: ClientShared) {
    this.#shared = shared;
  }

  get summary(): string {
    const { aborted, after, committed, during, fenced, unknown } = this.#counts;
    return `transfers: ${committed} committed, ${aborted} aborted, ${fenced} fenced, ${unknown} unknown; ${during} audited during the faults, ${after} afterwards`;
  }

  /** Runs one producer until it is fenced or the run ends. */
  async transfer(teller: string, life: ClientInstance): Promise<void> {
    await using producer = this.#producer(teller);
    while (!life.ending && (await this.#transferOnce(producer, teller, life))) {
      await life.sleep(life.prng.between(...PAUSE_MS));
    }
  }

  /** Follows the accounts while faults are injected. */
  async audit(life: ClientInstance): Promise<void> {
    const ledger = this.#ledger();
    await this.#read(life, ledger, () => life.ending);
    this.#counts.during += ledger.audited;
  }

  /** Once the tellers have stopped: waits until no transaction is open, and audits everything. */
  async auditFinally(life: ClientInstance): Promise<void> {
    const { bootstrapServers, cluster } = this.#shared;
    await using admin = new Admin({ bootstrapServers, requestTimeoutMs: REQUEST_MS });
    let obstacle = "no broker answered";
    const isSettled = async (): Promise<boolean> => {
      const open = (await admin.describeProducers(PARTITIONS)).filter(({ producers }) =>
        producers.some(({ transactionStartOffset }) => transactionStartOffset !== null),
      );
      obstacle = JSON.stringify(open);
      return open.length === 0;
    };
    if (!(await until(isSettled, { timeoutMs: SETTLED_MS, periodMs: 500 }))) {
      cluster.fail(BANK_RULE, `a transaction is still open after ${SETTLED_MS} ms: ${obstacle}`);
      return;
    }
    const ends = await admin.listOffsets(PARTITIONS.map((each) => ({ ...each, offset: "end" })));
    const ledger = this.#ledger();
    const dueMs = performance.now() + SETTLED_MS;
    let isAtEnd = false;
    await this.#read(life, ledger, ({ consumer }) => {
      isAtEnd = ends.every((end) => (consumer.position(end) ?? 0) >= end.offset);
      return isAtEnd || performance.now() > dueMs;
    });
    if (!isAtEnd) {
      cluster.fail(BANK_RULE, "a read_committed consumer does not reach the end of the accounts");
      return;
    }
    ledger.close();
    const { audited } = ledger;
    const { committed, during, unknown } = this.#counts;
    this.#counts.after = audited;
    if (audited < committed || audited > committed + unknown) cluster.fail(BANK_RULE, this.summary);
    if (during === 0) cluster.fail("the transactional workload makes progress", this.summary);
  }

  /** Returns false if the producer is fenced. */
  async #transferOnce(producer: Producer, teller: string, life: ClientInstance): Promise<boolean> {
    const { prng, process } = life;
    const recorded = new RecordedTransaction(this.#shared, process);
    const transfer = this.#transfers++;
    const from = prng.below(ACCOUNTS);
    const to = (from + prng.between(1, ACCOUNTS - 1)) % ACCOUNTS;
    const amount = prng.between(1, 1_000);
    let isFenced = false;
    try {
      await producer.transaction(async (transaction) => {
        const entry = { teller, transfer, account: from, amount: -amount };
        const debit = send(transaction, recorded, entry);
        // An abort or a fence comes between the two entries, so a leaked debit changes the sum.
        if (prng.chance(1, ABORT_ONE_IN)) {
          await debit;
          throw ON_PURPOSE;
        }
        if (prng.chance(1, FENCE_ONE_IN)) {
          await debit;
          await using successor = this.#producer(teller);
          await successor.initTransactions();
          isFenced = true;
        }
        void send(transaction, recorded, { ...entry, account: to, amount });
        recorded.committing();
      });
      recorded.committed();
      this.#counts.committed++;
      if (isFenced) this.#shared.cluster.fail(BANK_RULE, `${process} committed after its fencing`);
    } catch (thrown) {
      const code = thrown === ON_PURPOSE ? "TRANSACTION_ABORTED" : errorCode(thrown);
      const isUnknown = code === "TRANSACTION_OUTCOME_UNKNOWN";
      isFenced ||= code === "PRODUCER_FENCED";
      recorded.ended(isUnknown ? "info" : "fail", code);
      this.#counts[isUnknown ? "unknown" : isFenced ? "fenced" : "aborted"]++;
      // Only these two wrap another error of the SDK. The cause of a network error is gRPC's status.
      const isWrapped = isUnknown || code === "TRANSACTION_ABORTED";
      if (isWrapped && thrown instanceof Error && thrown.cause !== undefined) {
        expectPossible(this.#shared, `${process} (${String(thrown)})`, errorCode(thrown.cause));
      }
    }
    return !isFenced;
  }

  #producer(transactionalId: string): Producer {
    return new Producer({
      bootstrapServers: this.#shared.bootstrapServers,
      transactionalId,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      requestTimeoutMs: REQUEST_MS,
      deliveryTimeoutMs: TRANSACTION_TIMEOUT_MS,
      // Shorter than some faults, so that some outcomes are unknown.
      maxBlockMs: REQUEST_MS,
    });
  }

  #ledger(): Ledger {
    return new Ledger(ACCOUNTS, (detail) => this.#shared.cluster.fail(BANK_RULE, detail));
  }

  async #read(
    life: ClientInstance,
    ledger: Ledger,
    isDone: (reader: HistoryReader) => boolean,
  ): Promise<void> {
    const reader = new HistoryReader(this.#shared, life, {
      protocol: "grpc",
      prefetchBytes: 1024 * 1024,
      autoOffsetReset: "none",
    });
    const add = ({ messages }: MessageBatch<unknown, unknown>): void => {
      for (const { headers } of messages) {
        const entry = headers.find(({ key }) => key === ENTRY_HEADER)?.value as Uint8Array;
        ledger.add(JSON.parse(text(entry)) as Entry);
      }
    };
    try {
      while (!(await reader.assign(PARTITIONS, "beginning"))) {
        if (isDone(reader)) return;
        await life.sleep(POLL_MS);
      }
      while (!isDone(reader)) {
        if ((await reader.poll(POLL_MS, add)) !== undefined) await reader.recover();
      }
    } finally {
      await reader.consumer.close();
    }
  }
}

/** Never rejects: a failed send aborts the transaction, which reports it. */
function send(
  transaction: Transaction,
  recorded: RecordedTransaction,
  entry: Entry,
): Promise<void> {
  const partition = { topic: ACCOUNTS_TOPIC, partition: entry.account };
  const { record, acknowledge, giveUp } = recorded.send(partition, {});
  const headers = { [ENTRY_HEADER]: JSON.stringify(entry) };
  return transaction.send({ ...partition, ...record, headers }).then(
    ({ offset }) => acknowledge(offset),
    (thrown: unknown) => giveUp(errorCode(thrown)),
  );
}
