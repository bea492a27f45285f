/** A transaction shard whose log, clock and markers are driven by the test. */
import type { ProposedRecord } from "../../../../src/core/coordinator/proposal-queue.ts";
import type { Now, Token } from "../../../../src/core/coordinator/state-machine.ts";
import type { ProducerIdentity, ProducerResult } from "../../../../src/core/transaction/calls.ts";
import {
  type Decision,
  TransactionShard,
  type TransactionShardOptions,
} from "../../../../src/core/transaction/shard.ts";

export const ID = "ledger";
export const TIMEOUT_MS = 10_000;
const NEW = { producerId: -1, producerEpoch: -1 };

/** A call's result. Undefined until the call is answered. */
export type Reply = () => ProducerResult | undefined;

export const partitionOf = (partition: number) => ({ topic: "t", topicId: "t-id", partition });

export class ShardFixture {
  readonly log: ProposedRecord[] = [];
  /** Those whose markers are not written yet. */
  decisions: Decision[] = [];
  spareIds = [900, 901];
  shard: TransactionShard;
  readonly #options: TransactionShardOptions;
  readonly #answers = new Map<Token, unknown>();
  #nowMs = 0;
  #token = 0;

  constructor(options: Partial<TransactionShardOptions> = {}) {
    this.#options = {
      idExpirationMs: 100_000,
      expirationCheckIntervalMs: 1_000,
      maxExpiredIdsCount: 0,
      firstProducerEpoch: 0,
      takeProducerId: () => this.spareIds.shift(),
      isFull: () => false,
      openLimitError: () => undefined,
      ...options,
    };
    this.shard = this.failOver();
  }

  get now(): Now {
    return { monotonicMs: this.#nowMs, wallMs: 1_000_000 + this.#nowMs };
  }

  /** Loads a new shard from the committed records. */
  failOver(): TransactionShard {
    this.shard = new TransactionShard(this.#options);
    for (const { key, value } of this.log) this.shard.replay(key, value);
    this.shard.loaded(this.now);
    this.decisions = [...this.shard.takeDecisions()];
    return this.shard;
  }

  commitLog(): void {
    const taken = this.shard.proposals.take();
    if (taken === undefined) return;
    this.log.push(...taken.proposals.flat());
    this.shard.proposals.onCommitted(taken.sequence);
    this.decisions.push(...this.shard.takeDecisions());
  }

  writeMarkers(): void {
    for (const { partitions, transactionalId } of this.decisions.splice(0)) {
      for (const one of partitions) this.shard.onMarkerWritten(transactionalId, one);
      this.shard.complete(transactionalId, this.now);
    }
  }

  advance(ms: number): void {
    this.#nowMs += ms;
    if (this.shard.nextDeadlineMs <= this.#nowMs) this.shard.tick(this.now);
  }

  /** Commits the log and returns the answer. */
  logged(reply: Reply): ProducerResult {
    this.commitLog();
    const result = reply();
    if (result === undefined) throw new Error("the call has no answer");
    return result;
  }

  /** Like `logged`, and writes the markers too. */
  settled(reply: Reply): ProducerResult {
    this.commitLog();
    this.writeMarkers();
    return this.logged(reply);
  }

  call(run: (token: Token) => void): Reply {
    const own = ++this.#token;
    run(own);
    return () => {
      for (const { result, token } of this.shard.proposals.takeAnswers()) {
        this.#answers.set(token, result);
      }
      return this.#answers.get(own) as ProducerResult | undefined;
    };
  }

  init(producer: ProducerIdentity = NEW, transactionalId = ID): Reply {
    const request = { ...named(producer), transactionalId, transactionTimeoutMs: TIMEOUT_MS };
    return this.call((token) => this.shard.init(token, request, 7, this.now));
  }

  add(producer: ProducerIdentity, ...partitions: number[]): Reply {
    const added = partitions.map(partitionOf);
    return this.call((token) => this.shard.add(token, named(producer), added, this.now));
  }

  verify(producer: ProducerIdentity, partition: number): Reply {
    const one = partitionOf(partition);
    return this.call((token) => this.shard.verify(token, named(producer), one, this.now));
  }

  end(producer: ProducerIdentity, commit: boolean, transactionVersion: 1 | 2 = 2): Reply {
    const request = { ...named(producer), commit, transactionVersion };
    return this.call((token) => this.shard.end(token, request, this.now));
  }

  renew(producer: ProducerIdentity): Reply {
    return this.call((token) => this.shard.renew(token, named(producer), this.now));
  }

  /** Returns a producer with a transaction that is open on partition 0. */
  begun(): ProducerResult {
    const producer = this.logged(this.init());
    this.logged(this.add(producer, 0));
    return producer;
  }

  get state(): string | undefined {
    return [...this.shard.list()][0]?.state;
  }
}

function named({ producerEpoch, producerId }: ProducerIdentity) {
  return { transactionalId: ID, producerId, producerEpoch };
}
