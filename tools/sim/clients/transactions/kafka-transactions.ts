/**
 * Transactional programs on the Kafka protocol: a producer, and a consume-transform-produce loop.
 * They recover from errors as Kafka's Java producer does, and start over when they are fenced.
 */
import type { TopicPartition } from "../../../../src/client/index.ts";
import { kafkaOptions } from "../client-kinds.ts";
import type { ClientInstance } from "../client-process.ts";
import { type ClientShared, errorCode } from "../client-shared.ts";
import { HistoryReader } from "../history-reader.ts";
import { KafkaCoordinator, type OffsetOfPartition } from "../kafka/kafka-coordinator.ts";
import { KafkaTransactor, type StepResult } from "../kafka/kafka-transactor.ts";
import {
  drawWrites,
  expectPossible,
  outputsOf,
  RecordedTransaction,
  type Write,
} from "./transaction-history.ts";
import { FENCED_PAUSE_MS, TRANSFORM_GROUP, type TransactorPlan } from "./transaction-plan.ts";

type KafkaPlan = TransactorPlan & { readonly flow: 1 | 2 };

const PATIENCE_MS = 6_000;
const DELAY_MS = [1, 2_000] as const;

export async function transactOnKafka(
  shared: ClientShared,
  plan: KafkaPlan,
  instance: ClientInstance,
): Promise<void> {
  const { prng } = instance;
  const session = new Session(shared, plan, instance);
  while (!instance.ending) {
    // A careless client keeps its epoch after an unanswered request, as Kafka's clients do.
    if (await session.prepare(prng.chance(2, 3))) await session.run(drawWrites(shared, prng), []);
    await instance.sleep((plan.intervalMs * prng.between(10, 190)) / 100);
  }
  session.close();
}

export async function transformOnKafka(
  shared: ClientShared,
  plan: KafkaPlan,
  instance: ClientInstance,
): Promise<void> {
  const session = new Session(shared, plan, instance);
  const options = { prefetchBytes: 4_096, autoOffsetReset: "none", protocol: "kafka" } as const;
  const reader = new HistoryReader(shared, instance, options);
  const group = new KafkaCoordinator({
    ...kafkaOptions(shared, instance, plan.requestTimeoutMs),
    groupId: TRANSFORM_GROUP,
    groupInstanceId: null,
  });
  const inputs = inputPartitions(shared);
  /** Goes back to the group's offsets, or to the log's start if that is higher. */
  const rewind = async (): Promise<boolean> => {
    try {
      const committed = await group.committed(inputs);
      const starts = await reader.consumer.beginningOffsets(committed);
      return await reader.assignAt(
        committed.map((each, at) => ({
          ...each,
          offset: Math.max(each.offset, starts[at]?.offset ?? 0),
        })),
      );
    } catch (thrown) {
      expectPossible(shared, instance.process, errorCode(thrown));
      group.forget();
      return false;
    }
  };
  for (let isPlaced = false; !instance.ending; await instance.sleep(plan.intervalMs)) {
    if (session.needsEpoch(true)) isPlaced = false;
    if (!(await session.prepare(true))) continue;
    isPlaced ||= await rewind();
    if (!isPlaced) continue;
    const writes: Write[] = [];
    const offsets = new Map<number, OffsetOfPartition>();
    const error = await reader.poll(100, ({ topic, partition, messages }) => {
      const read = messages.map(({ offset }) => offset);
      writes.push(outputsOf({ topic, partition }, read));
      offsets.set(partition, { topic, partition, offset: Math.max(...read) + 1 });
    });
    if (error !== undefined) isPlaced = false;
    else if (writes.length > 0) isPlaced = await session.run(merged(writes), [...offsets.values()]);
  }
  session.close();
  group.close();
  await reader.consumer.close();
}

/** The partitions that the run's first topic has. */
export function inputPartitions({ topics }: ClientShared): readonly TopicPartition[] {
  return topics
    .slice(0, 1)
    .flatMap(({ name: topic, partitionsCount: length }) =>
      Array.from({ length }, (_, partition) => ({ topic, partition })),
    );
}

function merged(writes: readonly Write[]): readonly Write[] {
  const byPartition = new Map<number, Write>();
  for (const write of writes) {
    const records = [...(byPartition.get(write.partition)?.records ?? []), ...write.records];
    byPartition.set(write.partition, { ...write, records });
  }
  return [...byPartition.values()];
}

class Session {
  readonly #shared: ClientShared;
  readonly #plan: KafkaPlan;
  readonly #instance: ClientInstance;
  readonly #producer: KafkaTransactor;
  /** The InitProducerId that must come before the next transaction. */
  #due: "fresh" | "recover" | undefined = "fresh";
  /** In flow 1, a request of this epoch may still arrive. */
  #inDoubt = false;
  /** That request is an EndTxn. */
  #endInDoubt = false;

  constructor(shared: ClientShared, plan: KafkaPlan, instance: ClientInstance) {
    const { prng } = instance;
    this.#shared = shared;
    this.#plan = plan;
    this.#instance = instance;
    const isDelayed = (): boolean => plan.delayOneIn > 0 && prng.chance(1, plan.delayOneIn);
    this.#producer = new KafkaTransactor({
      ...plan,
      ...kafkaOptions(shared, instance, plan.requestTimeoutMs),
      patienceMs: PATIENCE_MS,
      delayOf: () => (isDelayed() ? prng.between(...DELAY_MS) : undefined),
    });
  }

  close(): void {
    this.#producer.close();
  }

  needsEpoch(isCareful: boolean): boolean {
    return this.#due !== undefined || (isCareful && this.#inDoubt);
  }

  /** Takes a new epoch if one is needed. False if that failed. */
  async prepare(isCareful: boolean): Promise<boolean> {
    if (!this.needsEpoch(isCareful)) return true;
    this.#due ??= "recover";
    const { error } = await this.#producer.init(this.#due === "recover");
    if (error === undefined) {
      this.#due = undefined;
      this.#inDoubt = false;
      this.#endInDoubt = false;
      return true;
    }
    expectPossible(this.#shared, this.#instance.process, error);
    this.#due = "fresh";
    await this.#instance.sleep(this.#instance.prng.between(...FENCED_PAUSE_MS));
    return false;
  }

  /** Runs one transaction. True if it is known to have committed. */
  async run(writes: readonly Write[], offsets: readonly OffsetOfPartition[]): Promise<boolean> {
    const { abortOneIn, flow, stallOneIn, transactionTimeoutMs } = this.#plan;
    const { prng, process } = this.#instance;
    const transaction = new RecordedTransaction(this.#shared, process, this.#endInDoubt);
    let error: string | undefined;
    for (const write of writes) error ??= await this.#write(transaction, write);
    if (offsets.length > 0) {
      error ??= this.#note(await this.#producer.sendOffsets(TRANSFORM_GROUP, offsets));
    }
    if (prng.chance(1, stallOneIn))
      await this.#instance.sleep(prng.between(1, 2 * transactionTimeoutMs));
    const commits = error === undefined && !prng.chance(1, abortOneIn);
    if (commits) transaction.committing(offsets);
    else transaction.ended("fail", error ?? "ABORTED");
    // After a failed send, only a new epoch settles the sequences.
    if (error !== undefined && flow === 1) this.#due = "recover";
    const ended = await this.#producer.end(commits);
    this.#note(ended);
    this.#endInDoubt ||= flow === 1 && ended.inDoubt;
    if (ended.error !== undefined) this.#due = "recover";
    if (!commits) return false;
    if (ended.error === undefined) transaction.committed();
    else transaction.ended(ended.inDoubt ? "info" : "fail", ended.error);
    return ended.error === undefined;
  }

  async #write(transaction: RecordedTransaction, write: Write): Promise<string | undefined> {
    const refused = this.#note(await this.#producer.add(write));
    if (refused !== undefined) return refused;
    const sends = write.records.map((planned) => transaction.send(write, planned));
    const batch = await this.#producer.seal(
      write,
      sends.map(({ record }) => record),
    );
    const result = await this.#producer.produce(batch);
    for (const [index, send] of sends.entries()) {
      if (result.error !== undefined) send.giveUp(result.error);
      else send.acknowledge(result.offset < 0 ? -1 : result.offset + index);
    }
    return this.#note(result);
  }

  #note({ error, inDoubt }: StepResult): string | undefined {
    this.#inDoubt ||= inDoubt && this.#plan.flow === 1;
    if (error !== undefined) expectPossible(this.#shared, this.#instance.process, error);
    return error;
  }
}
