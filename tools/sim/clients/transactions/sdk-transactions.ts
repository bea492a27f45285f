/** Transactional programs on the SDK: `producer.transaction` and `consumer.transform`. */
import { Consumer, Producer, type Transaction } from "../../../../src/client/index.ts";
import { MAX_BLOCK_MS } from "../client-kinds.ts";
import type { ClientInstance } from "../client-process.ts";
import { type ClientShared, errorCode, historyKey, recordName } from "../client-shared.ts";
import { usesConsumerProtocol } from "../consumer-group-plan.ts";
import {
  drawWrites,
  expectPossible,
  outputsOf,
  RecordedTransaction,
  type Write,
} from "./transaction-history.ts";
import { FENCED_PAUSE_MS, TRANSFORM_GROUP, type TransactorPlan } from "./transaction-plan.ts";

const ON_PURPOSE = new Error("the program aborts its transaction");
const DELIVERY_TIMEOUT_MS = 6_000;
const SESSION_TIMEOUT_MS = 1_500;
const LOOK_MS = 100;

/** A producer whose transactions go into the history, with the outcomes that it reports. */
class RecordedProducer {
  readonly producer: Producer;
  readonly #shared: ClientShared;
  readonly #plan: TransactorPlan;
  readonly #instance: ClientInstance;
  #current: RecordedTransaction | undefined;

  constructor(shared: ClientShared, plan: TransactorPlan, instance: ClientInstance) {
    const { compression, requestTimeoutMs, transactionalId, transactionTimeoutMs } = plan;
    this.#shared = shared;
    this.#plan = plan;
    this.#instance = instance;
    this.producer = new Producer({
      bootstrapServers: shared.bootstrapServers,
      environment: instance.environment,
      transactionalId,
      transactionTimeoutMs,
      requestTimeoutMs,
      compressionType: compression,
      deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
      maxBlockMs: MAX_BLOCK_MS,
      metadataMaxAgeMs: 5_000,
    });
    this.producer.on("transaction", ({ outcome }) => {
      if (outcome === "committed") this.#current?.committed();
      else this.#current?.ended(outcome === "unknown" ? "info" : "fail", outcome);
      this.#current = undefined;
    });
  }

  get current(): RecordedTransaction {
    this.#current ??= new RecordedTransaction(this.#shared, this.#instance.process);
    return this.#current;
  }

  send(transaction: Transaction, write: Write): void {
    const { topic, partition } = write;
    for (const planned of write.records) {
      const { record, acknowledge, giveUp } = this.current.send(write, planned);
      transaction.send({ topic, partition, ...record }).then(
        ({ offset }) => acknowledge(offset),
        (thrown: unknown) => giveUp(errorCode(thrown)),
      );
    }
  }

  /** Sometimes stalls, and sometimes throws, which aborts the transaction. */
  async misbehave(): Promise<void> {
    const { abortOneIn, stallOneIn, transactionTimeoutMs } = this.#plan;
    const { prng } = this.#instance;
    if (prng.chance(1, stallOneIn))
      await this.#instance.sleep(prng.between(1, 2 * transactionTimeoutMs));
    if (!prng.chance(1, abortOneIn)) return;
    // Often the records are in the log by then.
    await this.#instance.sleep(prng.pick([0, 30]));
    throw ON_PURPOSE;
  }

  /** False if the producer is fenced, after which its process ends. */
  async survives(thrown: unknown): Promise<boolean> {
    if (thrown === ON_PURPOSE) return true;
    const code = errorCode(thrown);
    expectPossible(this.#shared, `${this.#instance.process} (${String(thrown)})`, code);
    const isFenced = code === "PRODUCER_FENCED";
    await this.#instance.sleep(
      isFenced ? this.#instance.prng.between(...FENCED_PAUSE_MS) : LOOK_MS,
    );
    return !isFenced;
  }
}

export async function transactOnSdk(
  shared: ClientShared,
  plan: TransactorPlan,
  instance: ClientInstance,
): Promise<void> {
  const { prng } = instance;
  const recorded = new RecordedProducer(shared, plan, instance);
  while (!instance.ending) {
    try {
      await recorded.producer.transaction(async (transaction) => {
        for (const write of drawWrites(shared, prng)) recorded.send(transaction, write);
        await recorded.misbehave();
        recorded.current.committing();
      });
    } catch (thrown) {
      if (!(await recorded.survives(thrown))) break;
    }
    await instance.sleep((plan.intervalMs * prng.between(10, 190)) / 100);
  }
  await recorded.producer.close();
}

export async function transformOnSdk(
  shared: ClientShared,
  plan: TransactorPlan,
  instance: ClientInstance,
): Promise<void> {
  const { environment, process: p } = instance;
  const recorded = new RecordedProducer(shared, plan, instance);
  const consumer = new Consumer({
    bootstrapServers: shared.bootstrapServers,
    environment,
    groupId: TRANSFORM_GROUP,
    clientId: p,
    ...(usesConsumerProtocol(plan.consumerProtocol, instance.prng, shared.cluster.world.nowMs)
      ? { groupProtocol: "consumer" }
      : {
          sessionTimeoutMs: SESSION_TIMEOUT_MS,
          heartbeatIntervalMs: SESSION_TIMEOUT_MS / 4,
          partitionAssignmentStrategy: [plan.strategy ?? "range"],
        }),
    autoOffsetReset: "earliest",
    enableAutoCommit: false,
    requestTimeoutMs: plan.requestTimeoutMs,
  });
  const topics = shared.topics.slice(0, 1).map(({ name }) => name);
  consumer
    .subscribe({ topics })
    .catch((thrown: unknown) => expectPossible(shared, p, errorCode(thrown)));
  const stop = new AbortController();
  const watch = (): void => {
    if (instance.ending) stop.abort();
    else environment.timers.after(LOOK_MS, watch);
  };
  watch();
  while (!stop.signal.aborted) {
    try {
      await consumer.transform({
        producer: recorded.producer,
        commitIntervalMs: plan.intervalMs,
        signal: stop.signal,
        eachBatch: async ({ topic, partition, messages }, transaction) => {
          const given = messages.map((each) => [each.offset, recordName(each)] as const);
          const recs = { [historyKey(topic, partition)]: given };
          shared.history.write({ p, type: "info", f: "deliver", group: TRANSFORM_GROUP, recs });
          // The SDK may commit at any time after this handler.
          recorded.current.committing();
          recorded.send(
            transaction,
            outputsOf(
              { topic, partition },
              given.map(([offset]) => offset),
            ),
          );
          if (instance.prng.chance(1, 4)) await recorded.misbehave();
        },
      });
    } catch (thrown) {
      if (!(await recorded.survives(thrown))) break;
    }
  }
  await consumer.close({ timeoutMs: 5_000 }).catch((thrown: unknown) => recorded.survives(thrown));
  await recorded.producer.close();
}
