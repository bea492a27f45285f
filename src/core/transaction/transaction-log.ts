/**
 * Proposes the records of one shard and holds its answers. It keeps the number of synced writes low:
 * partitions that are added together share one record, and a completion waits for the next change.
 */
import { ProposalQueue, type ProposedRecord } from "../coordinator/proposal-queue.ts";
import type { CallAnswer, StateMachine, Token } from "../coordinator/state-machine.ts";
import type { TransactionError } from "./calls.ts";
import { BARRIER, encodeValue } from "./records.ts";
import type { Transaction } from "./transaction.ts";

export interface Logged extends Transaction {
  readonly key: Uint8Array;
  /** The sequence number of its latest proposal. 0 if it has none since the load. */
  sequence: number;
}

/** A call that has not been answered yet. */
export interface Call {
  readonly token: Token;
  readonly refuse: (error: TransactionError) => unknown;
}

type Answer = Call & CallAnswer;

interface Growing {
  readonly record: { readonly key: Uint8Array; value: Uint8Array };
  isStale: boolean;
}

/** How long an answer may wait for its record to be committed. */
const COMMIT_TIMEOUT_MS = 5_000;
/** How long the record of a completion waits for the producer's next transaction. */
const COMPLETION_LINGER_MS = 250;

const TIMED_OUT: TransactionError = {
  code: "COORDINATOR_NOT_AVAILABLE",
  message: `the in-sync replicas of the transaction log have not confirmed within ${COMMIT_TIMEOUT_MS} ms`,
};

type Proposals = StateMachine["proposals"];

export class TransactionLog implements Proposals {
  readonly #queue = new ProposalQueue<Answer>({
    commitTimeoutMs: COMMIT_TIMEOUT_MS,
    timedOut: (answer) => ({ ...answer, result: answer.refuse(TIMED_OUT) }),
  });
  /** Records of open transactions that the runtime has not taken yet. */
  readonly #growing = new Map<Logged, Growing>();
  /** Completions that are not proposed yet, oldest first. */
  readonly #completions = new Map<Logged, { record: ProposedRecord; dueMs: number }>();

  get waitingBytes(): number {
    return this.#queue.waitingBytes;
  }

  get nextDeadlineMs(): number {
    const [oldest] = this.#completions.values();
    return Math.min(this.#queue.nextDeadlineMs, oldest?.dueMs ?? Number.POSITIVE_INFINITY);
  }

  set nowMs(nowMs: number) {
    this.#queue.nowMs = nowMs;
  }

  take(): ReturnType<Proposals["take"]> {
    for (const [transaction, { isStale, record }] of this.#growing) {
      if (isStale) record.value = encodeValue(transaction);
    }
    this.#growing.clear();
    return this.#queue.take();
  }

  takeAnswers(): readonly CallAnswer[] {
    return this.#queue.takeAnswers();
  }

  onCommitted(sequence: number): void {
    this.#queue.onCommitted(sequence);
  }

  /** Proposes the transaction as it is. */
  write(transaction: Logged, onCommitted?: () => void): void {
    const growing = this.#growing.get(transaction);
    if (growing !== undefined && transaction.state === "Ongoing") {
      growing.isStale = true;
      return;
    }
    // A stale record can stay as it is. This one has all the partitions, and the answers to both
    // wait for the same append.
    this.#growing.delete(transaction);
    const record = { key: transaction.key, value: encodeValue(transaction) };
    if (transaction.state === "Ongoing") this.#growing.set(transaction, { record, isStale: false });
    this.#proposeCompletion(transaction);
    transaction.sequence = this.#queue.propose([record], onCommitted);
  }

  /**
   * Proposes a completion later, at the latest before the next change. Until then a new coordinator
   * would write the markers again, which is harmless because no other transaction has begun.
   */
  writeCompletion(transaction: Logged): void {
    const record = { key: transaction.key, value: encodeValue(transaction) };
    this.#completions.set(transaction, { record, dueMs: this.#queue.nowMs + COMPLETION_LINGER_MS });
  }

  remove(transaction: Logged): void {
    this.#proposeCompletion(transaction);
    this.#queue.propose([{ key: transaction.key, value: null }]);
  }

  /** Answers once that proposal is committed. Sequence 0 answers at once. */
  answer({ refuse, token }: Call, sequence: number, result: unknown): void {
    this.#queue.answerAfter(sequence, { token, refuse, result });
  }

  /**
   * Answers once a record that is appended after this call is committed. A coordinator that has been
   * replaced without knowing it therefore never reports an outcome from its outdated state.
   */
  answerConfirmed(call: Call, result: unknown): void {
    if (this.#queue.waitingBytes === 0) this.#queue.propose([BARRIER]);
    this.answer(call, this.#queue.lastSequence, result);
  }

  tick(): void {
    this.#queue.expireAnswers();
    for (const [transaction, { dueMs }] of this.#completions) {
      if (dueMs > this.#queue.nowMs) return;
      this.#proposeCompletion(transaction);
    }
  }

  #proposeCompletion(transaction: Logged): void {
    const completion = this.#completions.get(transaction);
    if (completion === undefined) return;
    this.#completions.delete(transaction);
    this.#queue.propose([completion.record]);
  }
}
