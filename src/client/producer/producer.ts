/** The public producer API. */

import { assert } from "../../core/base/assert.ts";
import { utf8 } from "../../core/base/bytes.ts";
import { partitionOfKey } from "../../core/base/murmur2.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { NONE, type PartitionIndex } from "../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import { abortable } from "../abort.ts";
import { checkArray, checkSignal, invalidArgument } from "../arguments.ts";
import { checkOptions, type OptionRules } from "../check-options.ts";
import { closeTimeoutMs, waitAtMost } from "../close-options.ts";
import { ClusterClient } from "../cluster/cluster-client.ts";
import { abortedError, closedError } from "../errors.ts";
import type { Listener, ProducerEvents } from "../observability/events.ts";
import { traceSends } from "../observability/instrument.ts";
import type { ProducerStatus, StatusOptions } from "../observability/status.ts";
import type { Bytes } from "../serializers.ts";
import { checkTopicName } from "../topic-name.ts";
import type { TopicQueues } from "./core/producer-core.ts";
import { DeduplicatedSends } from "./deduplication.ts";
import { noPartition, ProducerDriver } from "./driver.ts";
import { checkJobOptions } from "./job-options.ts";
import {
  type AsyncProducerOptions,
  checkProducerOptions,
  producerOptions,
  type ResolvedProducerOptions,
  type TransactionOptions,
} from "./options.ts";
import {
  applicationError,
  checkRecord,
  isCount,
  isDeduplicated,
  type PreparedRecord,
  type ProducerRecord,
  prepareRecord,
  type RecordFormat,
  type RecordInput,
  type SendOptions,
  withOwnBytes,
} from "./records.ts";
import { ScheduledSends, scheduleHeaders } from "./scheduled-sends.ts";
import {
  acknowledgement,
  type Batch,
  Job,
  Placements,
  type RecordMetadata,
  type Settlement,
} from "./send-jobs.ts";
import { SerializingSends } from "./serializing-sends.ts";
import type { Sender } from "./transaction/open-transaction.ts";
import { Transactions } from "./transaction/transactions.ts";
import type { Transaction } from "./transaction/types.ts";

export type {
  HeadersInput,
  ProducerRecord,
  RecordInput,
  ScheduleFields,
  SendOptions,
} from "./records.ts";

export interface CloseOptions {
  /** How long to wait for acknowledgements, in ms. Default: up to `deliveryTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

const SEND_RULES: OptionRules<SendOptions> = {
  call: "a send",
  scope: "call",
  known: { signal: true },
};

/** Called right after a record has joined its batch. Its result is the result of the send. */
type Acknowledge = typeof acknowledgement;

/** `send` for `CountedSends`, which watches the batches itself. Not part of the public API. */
export let sendWith: (
  producer: Producer,
  record: ProducerRecord,
  acknowledge: Acknowledge,
) => Promise<RecordMetadata>;

/**
 * Writes records. Use one instance per application, so that sends share batches and connections.
 *
 *     await using producer = new Producer({ bootstrapServers: "127.0.0.1:9192" });
 *     const { partition, offset } = await producer.send({ topic: "orders", key: "42", value: "paid" });
 *
 * A send rejects with MESSAGE_TOO_LARGE, BUFFER_EXHAUSTED (no memory within `maxBlockMs`),
 * DELIVERY_TIMED_OUT, UNKNOWN_TOPIC_OR_PARTITION, NO_BROKER_REACHABLE, ABORTED, CLOSED,
 * INVALID_ARGUMENT, INVALID_TOPIC_EXCEPTION, INVALID_RECORD (a serializer or the partitioner
 * threw), or the broker's error.
 */
export class Producer<Key = Bytes, Value = Bytes> implements AsyncDisposable {
  readonly #cluster: ClusterClient;
  readonly #options: ResolvedProducerOptions;
  readonly #format: RecordFormat<Key, Value>;
  readonly #serializing: SerializingSends;
  readonly #driver: ProducerDriver;
  readonly #transactions: Transactions<Key, Value> | undefined;
  readonly #deduplicated: DeduplicatedSends;
  readonly #lookups = new Map<string, Promise<void>>();
  #scheduled: ScheduledSends | undefined;
  #closed: Promise<void> | undefined;
  /** Ends the wait of `close` for pending sends. */
  #stopWaiting: () => void = () => undefined;

  static {
    sendWith = (producer, record, acknowledge) => producer.#send(record, undefined, acknowledge);
  }

  constructor(options: AsyncProducerOptions<Key, Value>) {
    checkProducerOptions(options);
    this.#cluster = new ClusterClient(options);
    this.#options = producerOptions(options, this.#cluster.options.requestTimeoutMs);
    this.#format = {
      keySerializer: options.keySerializer ?? undefined,
      valueSerializer: options.valueSerializer ?? undefined,
      maxRequestBytes: this.#options.core.maxRequestBytes,
      wallMs: () => this.#driver.wallMs(),
    };
    this.#serializing = new SerializingSends({
      timers: this.#cluster.environment.timers,
      nowMs: () => this.#cluster.nowMs(),
      maxBlockMs: this.#options.maxBlockMs,
    });
    this.#driver = new ProducerDriver(this.#cluster, this.#options);
    const { transaction } = this.#options;
    this.#deduplicated = new DeduplicatedSends({
      isAcknowledged: this.#options.acks !== 0,
      isTransactional: transaction !== undefined,
      randomBytes: (count) => this.#cluster.environment.random.bytes(count),
    });
    if (transaction === undefined) traceSends(this, this.#cluster.observer.tracing);
    else this.#transactions = this.#transactionsWith(transaction);
    this.#cluster.observer.start("producer", () => this.#driver.status());
  }

  /**
   * Adds the record to its partition's batch. Resolves with its partition and offset once it is
   * acknowledged. Records of one partition are written in the order of the calls. The record is
   * copied, so its buffers can be reused at once. What an async serializer reads must stay
   * unchanged until it has finished.
   */
  send(record: ProducerRecord<Key, Value>, options?: SendOptions): Promise<RecordMetadata> {
    if (this.#transactions !== undefined) return Promise.reject(outsideTransaction());
    return this.#send(record, options);
  }

  /**
   * Sends many records with one promise, which is cheaper than `send`. Resolves with their
   * metadata, in order, once all are acknowledged. Rejects with the first failure. The other
   * records may have been written, unless a record failed validation before any was sent. As with
   * `send`, the array and its buffers can be reused at once.
   */
  sendBatch(
    topic: string,
    records: readonly RecordInput<Key, Value>[],
    options?: SendOptions,
  ): Promise<readonly RecordMetadata[]> {
    if (this.#transactions !== undefined) return Promise.reject(outsideTransaction());
    return this.#sendBatch(topic, records, options);
  }

  /**
   * Runs `callback` in a transaction, commits when it returns, and resolves with its result. The
   * producer needs a `transactionalId`. Transactions run one at a time, in the order of the calls.
   *
   *     await producer.transaction((tx) => {
   *       tx.send({ topic: "debits", key, value });
   *       tx.send({ topic: "credits", key, value });
   *     });
   *
   * If the callback throws, the transaction aborts, and this rejects with what it threw. Otherwise it
   * rejects with:
   * - TRANSACTION_ABORTED: nothing is visible, and the transaction may be run again.
   * - PRODUCER_FENCED: nothing is visible, and this producer cannot be used any more.
   * - TRANSACTION_OUTCOME_UNKNOWN: the commit got no answer. It may have taken effect, or may still.
   * - Any other error, such as TRANSACTIONAL_ID_AUTHORIZATION_FAILED: the callback was not called.
   */
  async transaction<Result>(
    callback: (transaction: Transaction<Key, Value>) => Result,
  ): Promise<Awaited<Result>> {
    const transactions = this.#transactional("transaction");
    if (typeof callback !== "function") {
      const allowed = "a function, as in transaction((tx) => tx.send(record))";
      throw invalidArgument("callback", callback, allowed);
    }
    return await transactions.run(callback);
  }

  /**
   * Fences earlier producers with this `transactionalId` and aborts their open transaction. That
   * transaction may be holding consumers back. The first transaction does this if the application
   * has not.
   */
  async initTransactions(): Promise<void> {
    await this.#transactional("initTransactions").init();
  }

  /** Sends all open batches at once. Resolves when every earlier send has succeeded or failed. */
  async flush(): Promise<void> {
    this.#checkOpen(undefined);
    await this.#settleAll();
  }

  /**
   * Flushes and closes. Sends that are still pending at the timeout reject with CLOSED. Idempotent;
   * a second call's timeout also applies to the first. A transaction whose callback is still running
   * aborts.
   */
  close(options: CloseOptions = {}): Promise<void> {
    try {
      const timeoutMs = closeTimeoutMs(options);
      this.#closed ??= this.#close();
      if (timeoutMs !== undefined) {
        const { timers } = this.#cluster.environment;
        waitAtMost(this.#closed, timeoutMs, timers).then(this.#stopWaiting, this.#stopWaiting);
      }
      return this.#closed;
    } catch (thrown) {
      return Promise.reject(toOttlaError(thrown));
    }
  }

  /** Adds an event listener. Returns a function that removes it. */
  on<Name extends keyof ProducerEvents>(
    name: Name,
    listener: Listener<ProducerEvents[Name]>,
  ): () => void {
    return this.#cluster.observer.on(name, listener);
  }

  /** Returns the producer's health and backlog. It does not wait for a broker. */
  status(options?: StatusOptions): ProducerStatus {
    return this.#driver.status(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #send(
    record: ProducerRecord<Key, Value>,
    options?: SendOptions,
    acknowledge: Acknowledge = acknowledgement,
  ): Promise<RecordMetadata> {
    try {
      const signal = this.#admit(options);
      const isScheduled = checkRecord(record);
      const topic = isScheduled ? SCHEDULED_TOPIC : record.topic;
      if (typeof topic !== "string") checkTopicName(topic);
      const prepared = isScheduled
        ? this.#prepareScheduled(record.topic, record)
        : prepareRecord(topic, record, this.#format);
      const line = record.topic;
      if (prepared instanceof Promise || this.#serializing.has(line)) {
        return this.#sendLater({ topic, line }, prepared, signal, acknowledge);
      }
      return this.#submit(topic, prepared, signal, acknowledge);
    } catch (thrown) {
      return Promise.reject(toOttlaError(thrown));
    }
  }

  #sendBatch(
    topic: string,
    records: readonly RecordInput<Key, Value>[],
    options?: SendOptions,
  ): Promise<readonly RecordMetadata[]> {
    try {
      const signal = this.#admit(options);
      checkArray("records", records, "a list of records, as in sendBatch(topic, records)");
      if (typeof topic !== "string") checkTopicName(topic);
      const prepared: (PreparedRecord | Promise<PreparedRecord>)[] = [];
      let mustWait = false;
      const places = new Set<number>();
      for (const record of records) {
        const isScheduled = checkRecord(record);
        if (isScheduled) places.add(prepared.length);
        const each = isScheduled
          ? this.#prepareScheduled(topic, record)
          : prepareRecord(topic, record, this.#format);
        mustWait ||= each instanceof Promise;
        prepared.push(each);
      }
      const submit = (all: PreparedRecord[]) => this.#submitMixed(topic, all, places, signal);
      if (!mustWait && !this.#serializing.has(topic)) return submit(prepared as PreparedRecord[]);
      return this.#serializing.add(topic, Promise.all(prepared.map(retained)), submit, signal);
    } catch (thrown) {
      return Promise.reject(toOttlaError(thrown));
    }
  }

  #prepareScheduled(
    topic: string,
    record: RecordInput<Key, Value>,
  ): PreparedRecord | Promise<PreparedRecord> {
    const { allowAutoTopicCreation, maxBlockMs, partitioner } = this.#options;
    const deduplicates = isDeduplicated(record);
    const headers = deduplicates ? this.#deduplicated.headers(record) : [];
    headers.push(...scheduleHeaders(topic, record, this.#driver.wallMs()));
    this.#scheduled ??= new ScheduledSends({
      cluster: this.#cluster,
      maxBlockMs,
      partitioner:
        typeof partitioner === "function"
          ? (...call) => chosenPartition(partitioner, ...call)
          : undefined,
    });
    const prepared = prepareRecord(topic, record, this.#format);
    const ready =
      deduplicates || allowAutoTopicCreation
        ? this.#whenTopicExists(topic, prepared, deduplicates)
        : prepared;
    return this.#scheduled.wrap(topic, { headers, deduplicates, id: record.scheduleId }, ready);
  }

  /** Auto-creates a missing topic. Failing that, the broker refuses a scheduled record with INVALID_RECORD. */
  #whenTopicExists(
    topic: string,
    prepared: PreparedRecord | Promise<PreparedRecord>,
    deduplicates: boolean,
  ): PreparedRecord | Promise<PreparedRecord> {
    if ((this.#driver.core.topic(topic)?.queues.length ?? 0) > 0) return prepared;
    let lookup = this.#lookups.get(topic);
    if (lookup === undefined) {
      const job = new Job({ topic, partition: NONE }, this.#deadlineMs(), () => Promise.resolve());
      this.#driver.waitForTopic(job);
      lookup = job.done.finally(() => this.#lookups.delete(topic));
      this.#lookups.set(topic, lookup);
    }
    const kept = retained(prepared);
    return lookup.then(
      () => kept,
      (thrown: unknown) => {
        if (deduplicates || toOttlaError(thrown).code !== "UNKNOWN_TOPIC_OR_PARTITION")
          throw thrown;
        return kept;
      },
    );
  }

  #transactionsWith(options: TransactionOptions): Transactions<Key, Value> {
    const sender: Sender<Key, Value> = {
      send: (record, sendOptions) => this.#send(record, sendOptions),
      sendBatch: (topic, records, sendOptions) => this.#sendBatch(topic, records, sendOptions),
    };
    traceSends(sender, this.#cluster.observer.tracing);
    return new Transactions({
      cluster: this.#cluster,
      driver: this.#driver,
      options,
      maxBlockMs: this.#options.maxBlockMs,
      sender,
      discard: (error) => {
        this.#serializing.close(error);
        this.#driver.discard(error);
      },
    });
  }

  #transactional(method: string): Transactions<Key, Value> {
    this.#checkOpen(undefined);
    if (this.#transactions !== undefined) return this.#transactions;
    const message = `${method}() needs a transactionalId in new Producer()`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "transactionalId" });
  }

  async #close(): Promise<void> {
    const settled = this.#transactions?.finish() ?? this.#settleAll();
    await new Promise<void>((resolve, reject) => {
      this.#stopWaiting = resolve;
      settled.then(resolve, reject);
    });
    this.#transactions?.close();
    this.#serializing.close(closedError("producer"));
    this.#driver.close();
    this.#cluster.close();
    await settled;
  }

  async #settleAll(): Promise<void> {
    const earlier = this.#driver.settleAll();
    if (!this.#serializing.isEmpty) {
      await this.#serializing.drained();
      await this.#driver.settleAll();
    }
    await earlier;
  }

  /** Checks that a send may start, and returns its signal. */
  #admit(options: SendOptions | undefined): AbortSignal | undefined {
    // `records.map(producer.send, producer)` passes an index.
    const hasOptions = typeof options === "object" && options !== null;
    if (hasOptions) {
      checkJobOptions(options, SEND_RULES);
      checkOptions(options, SEND_RULES);
    }
    const signal = hasOptions ? (options.signal ?? undefined) : undefined;
    checkSignal(signal);
    this.#checkOpen(signal);
    this.#serializing.checkCapacity();
    return signal;
  }

  #checkOpen(signal: AbortSignal | undefined): void {
    if (this.#closed !== undefined) throw closedError("producer");
    if (signal?.aborted === true) throw abortedError(signal);
  }

  #deadlineMs(): number {
    return this.#driver.touch() + this.#options.maxBlockMs;
  }

  /** The record waits behind the earlier sends to its own topic, `line`, even if it is scheduled. */
  #sendLater(
    { line, topic }: { readonly topic: string; readonly line: string },
    prepared: PreparedRecord | Promise<PreparedRecord>,
    signal: AbortSignal | undefined,
    acknowledge: Acknowledge,
  ): Promise<RecordMetadata> {
    const submit = (record: PreparedRecord) => this.#submit(topic, record, signal, acknowledge);
    return this.#serializing.add(line, Promise.resolve(retained(prepared)), submit, signal);
  }

  /** Appends the record to a batch, or queues it until its topic is known and memory is free. */
  #submit(
    name: string,
    prepared: PreparedRecord,
    signal: AbortSignal | undefined,
    acknowledge: Acknowledge,
  ): Promise<RecordMetadata> {
    const { partition = NONE, timestamp } = prepared;
    const { core, jobs } = this.#driver;
    const known = (core.topic(name)?.queues.length ?? 0) > Math.max(0, partition);
    if (known && !jobs.isBusy(name)) {
      const batch = this.#append(name, prepared);
      if (batch !== undefined) {
        const acknowledged = acknowledge(batch, timestamp);
        return signal === undefined ? acknowledged : abortable(acknowledged, signal);
      }
    }
    const kept = withOwnBytes(prepared);
    const step = () => {
      const batch = this.#append(name, kept);
      return batch && acknowledge(batch, timestamp);
    };
    const job = new Job<RecordMetadata>({ topic: name, partition }, this.#deadlineMs(), step);
    if (known) this.#driver.waitForMemory(job);
    else this.#driver.waitForTopic(job);
    return signal === undefined ? job.done : job.abortable(signal);
  }

  /** The records at `places` go to `__scheduled`. */
  #submitMixed(
    topic: string,
    records: readonly PreparedRecord[],
    places: ReadonlySet<number>,
    signal: AbortSignal | undefined,
  ): Promise<readonly RecordMetadata[]> {
    if (places.size === 0) return this.#submitAll(topic, records, signal);
    if (places.size === records.length) return this.#submitAll(SCHEDULED_TOPIC, records, signal);
    const plain = records.filter((_, at) => !places.has(at));
    const scheduled = records.filter((_, at) => places.has(at));
    const parts = [
      this.#submitAll(topic, plain, signal),
      this.#submitAll(SCHEDULED_TOPIC, scheduled, signal),
    ];
    return Promise.allSettled(parts).then(async () => merged(places, await Promise.all(parts)));
  }

  #submitAll(
    topic: string,
    records: readonly PreparedRecord[],
    signal: AbortSignal | undefined,
  ): Promise<readonly RecordMetadata[]> {
    const placements = new Placements();
    let waiting = records;
    let index = 0;
    const step = () => {
      for (; index < waiting.length; index++) {
        const record = waiting[index] as PreparedRecord;
        const batch = this.#append(topic, record);
        if (batch === undefined) return undefined;
        placements.add(batch, record.timestamp);
      }
      return placements.settled();
    };
    const { core, jobs } = this.#driver;
    const largest = waiting.reduce((most, { partition = NONE }) => Math.max(most, partition), NONE);
    const known = (core.topic(topic)?.queues.length ?? 0) > Math.max(0, largest);
    const job = new Job<RecordMetadata[]>({ topic, partition: largest }, this.#deadlineMs(), step);
    if (!known || jobs.isBusy(topic) || !job.run()) {
      waiting = waiting.slice(index).map(withOwnBytes);
      index = 0;
      if (known) this.#driver.waitForMemory(job);
      else this.#driver.waitForTopic(job);
    }
    return signal === undefined ? job.done : job.abortable(signal);
  }

  /** Returns the batch that the record was added to, or undefined if buffer memory is full. */
  #append(name: string, record: PreparedRecord): Batch | undefined {
    const { core } = this.#driver;
    if (!core.hasMemoryFor(record.bytes)) return undefined;
    const topic = core.topic(name);
    assert(topic !== undefined, "a topic is known before records are appended to it");
    const partition = this.#partition(topic, record);
    return core.append(topic, partition, record, this.#driver.touch());
  }

  #partition(topic: TopicQueues<Settlement>, record: PreparedRecord): PartitionIndex {
    const partitionsCount = topic.queues.length;
    const { partition: wanted } = record;
    if (wanted !== undefined) {
      if (wanted < partitionsCount) return wanted;
      throw noPartition(topic.name, wanted, partitionsCount);
    }
    const { core } = this.#driver;
    const { partitioner } = this.#options;
    if (partitioner === "round-robin") return core.roundRobinPartition(topic);
    if (typeof partitioner === "function") {
      return chosenPartition(partitioner, topic.name, record, partitionsCount);
    }
    if (record.key === null) return core.unkeyedPartition(topic, record.bytes);
    return partitionOfKey(record.key, partitionsCount);
  }
}

function chosenPartition(
  partitioner: Extract<ResolvedProducerOptions["partitioner"], (input: never) => unknown>,
  topic: string,
  record: PreparedRecord,
  partitionsCount: number,
): PartitionIndex {
  const key = typeof record.key === "string" ? utf8(record.key) : record.key;
  let chosen: number;
  try {
    chosen = partitioner({ topic, key, partitionsCount });
  } catch (thrown) {
    throw applicationError("partitioner", topic, thrown);
  }
  if (isCount(chosen) && chosen < partitionsCount) return chosen;
  throw invalidArgument("partitioner", chosen, `a partition of 0 to ${partitionsCount - 1}`);
}

/** Puts the results of the scheduled records, which were at `places`, among the others. */
function merged(
  places: ReadonlySet<number>,
  [plain = [], scheduled = []]: readonly (readonly RecordMetadata[])[],
): RecordMetadata[] {
  let taken = 0;
  return Array.from(
    { length: plain.length + scheduled.length },
    (_, at) => (places.has(at) ? scheduled[taken++] : plain[at - taken]) as RecordMetadata,
  );
}

/** Returns a record that can wait while the caller reuses its buffers. */
function retained(
  record: PreparedRecord | Promise<PreparedRecord>,
): PreparedRecord | Promise<PreparedRecord> {
  return record instanceof Promise ? record : withOwnBytes(record);
}

function outsideTransaction(): OttlaError {
  const message =
    "a producer with a transactionalId sends only in a transaction; use transaction((tx) => tx.send(record))";
  return new OttlaError("INVALID_ARGUMENT", message, { field: "transactionalId" });
}
