/**
 * A producer of Kafka's protocol. Each partition has its queue of batches; up to five are under way,
 * one request each, and a round is over when all of them have an answer. One that is refused for now
 * goes on beside newer ones, as in Java's, so that more than five may be written behind it. What is
 * idempotent is sent again with its sequence until its time is up; then, or when the broker lost
 * track, the producer begins anew under another producer id, and of everything that was open nobody
 * knows (KIP-360).
 */

import type { ProducerRecord, RecordMetadata } from "../../../../src/client/index.ts";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import type { Compression } from "../../../../src/core/model/compression.ts";
import { OttlaError, toOttlaError } from "../../../../src/core/model/errors.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import { type KafkaClientOptions, KafkaLink, kafkaError, RETRY_MS } from "./kafka-link.ts";

export interface KafkaProducerOptions extends KafkaClientOptions {
  readonly acks: 0 | 1 | "all";
  readonly idempotent: boolean;
  readonly compression: Compression;
  readonly lingerMs: number;
  readonly maxInFlight: number;
  readonly deliveryTimeoutMs: number;
  /** Version of Produce, 7 to 13. */
  readonly version: number;
}

interface Pending {
  readonly record: ProducerRecord;
  readonly timestamp: number;
  readonly dueMs: number;
  resolve(metadata: RecordMetadata): void;
  reject(error: OttlaError): void;
}

interface Queued {
  readonly pending: readonly Pending[];
  readonly baseSequence: number;
  bytes: Uint8Array | undefined;
}

interface Lane {
  readonly topic: string;
  readonly partition: number;
  collecting: Pending[];
  queue: Queued[];
  sequence: number;
  driven: boolean;
}

interface Identity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

const NO_IDENTITY: Identity = { producerId: -1, producerEpoch: -1 };
const BATCH_BYTES = 2_400;
const OVERHEAD_BYTES = 100;
const INIT_PRODUCER_ID_VERSION = 4;
/** Kafka's; the batch is there, older than the last five. */
const DUPLICATE_SEQUENCE_NUMBER = 46;
/** The broker no longer knows what this producer has written, or another one writes under its id. */
const LOST_TRACK = new Set([
  "INVALID_PRODUCER_EPOCH",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "PRODUCER_FENCED",
  "UNKNOWN_PRODUCER_ID",
]);

export class KafkaProducer {
  readonly #options: KafkaProducerOptions;
  readonly #link: KafkaLink;
  readonly #lanes = new Map<string, Lane>();
  #identity: Identity | undefined;
  /** Rises when everything open was given up. */
  #generation = 0;
  #open = 0;
  #closed = false;

  constructor(options: KafkaProducerOptions) {
    this.#options = options;
    this.#link = new KafkaLink(options);
  }

  send(record: ProducerRecord): Promise<RecordMetadata> {
    const { partition = 0, topic } = record;
    const lane = this.#lane(topic, partition);
    const { clock } = this.#options.environment;
    return new Promise((resolve, reject) => {
      this.#open++;
      lane.collecting.push({
        record,
        timestamp: clock.wallMs(),
        dueMs: this.#link.nowMs + this.#options.deliveryTimeoutMs,
        resolve: (metadata) => {
          this.#open--;
          resolve(metadata);
        },
        reject: (error) => {
          this.#open--;
          reject(error);
        },
      });
      this.#drive(lane);
    });
  }

  /** Settles once every send has its outcome. */
  async close(): Promise<void> {
    while (this.#open > 0) await this.#link.sleep(RETRY_MS);
    this.#closed = true;
    this.#link.close();
  }

  #lane(topic: string, partition: number): Lane {
    const key = `${topic}-${partition}`;
    let lane = this.#lanes.get(key);
    if (lane === undefined) {
      const empty = { collecting: [], queue: [], sequence: 0, driven: false };
      lane = { topic, partition, ...empty };
      this.#lanes.set(key, lane);
    }
    return lane;
  }

  #drive(lane: Lane): void {
    if (lane.driven) return;
    lane.driven = true;
    this.#rounds(lane).then(
      () => {
        lane.driven = false;
        // What came between the last look and now.
        if (lane.collecting.length > 0 && !this.#closed) this.#drive(lane);
      },
      (thrown: unknown) => {
        lane.driven = false;
        this.#giveUp(toOttlaError(thrown));
      },
    );
  }

  async #rounds(lane: Lane): Promise<void> {
    await this.#link.sleep(this.#options.lingerMs);
    let anew = false;
    while (!this.#closed) {
      this.#batch(lane);
      this.#expire(lane);
      if (lane.queue.length === 0) {
        if (lane.collecting.length === 0) return;
        continue;
      }
      const generation = this.#generation;
      try {
        await this.#round(lane, generation, anew);
        anew = false;
      } catch (thrown) {
        const error = toOttlaError(thrown);
        if (error.code === "UNKNOWN_SERVER_ERROR") throw error;
        anew = true;
        await this.#link.sleep(RETRY_MS);
      }
    }
  }

  /** Puts what was collected into batches, in order. */
  #batch(lane: Lane): void {
    let batch: Pending[] = [];
    let bytes = 0;
    const seal = (): void => {
      if (batch.length === 0) return;
      lane.queue.push({ pending: batch, baseSequence: lane.sequence, bytes: undefined });
      lane.sequence += batch.length;
      batch = [];
      bytes = 0;
    };
    for (const pending of lane.collecting.splice(0)) {
      const { key, value } = pending.record;
      const size = OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
      if (bytes + size > BATCH_BYTES) seal();
      batch.push(pending);
      bytes += size;
    }
    seal();
  }

  /** What is too old has no outcome: it may have been written by an attempt without an answer. */
  #expire(lane: Lane): void {
    const late = lane.queue.filter(({ pending }) => (pending[0]?.dueMs ?? 0) <= this.#link.nowMs);
    if (late.length === 0) return;
    const { deliveryTimeoutMs, idempotent } = this.#options;
    const error = new OttlaError("DELIVERY_TIMED_OUT", `not within ${deliveryTimeoutMs} ms`);
    if (idempotent) {
      this.#giveUp(error);
      return;
    }
    lane.queue = lane.queue.filter((each) => !late.includes(each));
    for (const { pending } of late) for (const each of pending) each.reject(error);
  }

  #giveUp(error: OttlaError): void {
    this.#generation++;
    this.#identity = undefined;
    for (const lane of this.#lanes.values()) {
      const { queue } = lane;
      lane.queue = [];
      lane.sequence = 0;
      for (const { pending } of queue) for (const each of pending) each.reject(error);
    }
  }

  async #round(lane: Lane, generation: number, anew: boolean): Promise<void> {
    const { acks, idempotent, maxInFlight } = this.#options;
    const leader = await this.#bounded(lane, this.#link.leader(lane.topic, lane.partition, anew));
    const identity = idempotent ? await this.#bounded(lane, this.#identify()) : NO_IDENTITY;
    if (generation !== this.#generation) return;
    const batches = lane.queue.slice(0, maxInFlight);
    for (const batch of batches) batch.bytes ??= await this.#seal(batch, identity);
    if (generation !== this.#generation) return;
    if (acks === 0) {
      for (const batch of batches) {
        const told = this.#link.connection(leader).sendOneWay("Produce", this.#options.version, {
          ...this.#request(lane, batch),
        });
        if (!told) throw new OttlaError("NETWORK_EXCEPTION", "the connection has ended");
        this.#done(lane, batch, -1);
      }
      return;
    }
    const asked = batches.map((batch) => this.#produce(lane, batch, leader));
    const outcomes = await this.#bounded(lane, Promise.allSettled(asked));
    if (generation !== this.#generation) return;
    let failure: unknown;
    for (const [index, outcome] of outcomes.entries()) {
      const batch = batches[index] as Queued;
      if (outcome.status === "fulfilled") this.#done(lane, batch, outcome.value);
      else if (LOST_TRACK.has(toOttlaError(outcome.reason).code)) {
        this.#giveUp(toOttlaError(outcome.reason));
        return;
      } else if (toOttlaError(outcome.reason).retriable) failure ??= outcome.reason;
      else if (idempotent) {
        // Its sequence will never be written, so nothing behind it can be.
        this.#giveUp(toOttlaError(outcome.reason));
        return;
      } else this.#refused(lane, batch, toOttlaError(outcome.reason));
    }
    if (failure !== undefined) throw failure;
  }

  /** The lane waits for `promise` no longer than its oldest record may wait. */
  async #bounded<Value>(lane: Lane, promise: Promise<Value>): Promise<Value> {
    const { timers } = this.#options.environment;
    const dueMs = lane.queue[0]?.pending[0]?.dueMs ?? 0;
    return await new Promise<Value>((resolve, reject) => {
      const late = new OttlaError("REQUEST_TIMED_OUT", "the oldest record is due");
      const timer = timers.after(Math.max(0, dueMs - this.#link.nowMs), () => reject(late));
      promise.then(
        (value) => {
          timer.cancel();
          resolve(value);
        },
        (thrown: unknown) => {
          timer.cancel();
          reject(toOttlaError(thrown));
        },
      );
    });
  }

  async #identify(): Promise<Identity> {
    const known = this.#identity;
    if (known !== undefined) return known;
    const generation = this.#generation;
    const request = { transactionalId: null, transactionTimeoutMs: 0 };
    const version = INIT_PRODUCER_ID_VERSION;
    const answer = await this.#link.ask(undefined, "InitProducerId", version, request);
    if (answer.errorCode !== 0) throw kafkaError(answer.errorCode, "InitProducerId");
    // Lanes ask at once: the first answer is the producer's.
    if (generation === this.#generation) this.#identity ??= answer;
    return this.#identity ?? answer;
  }

  async #seal(batch: Queued, { producerId, producerEpoch }: Identity): Promise<Uint8Array> {
    const { compression, environment, idempotent } = this.#options;
    const { codecs } = environment;
    const builder = new BatchBuilder(BATCH_BYTES);
    for (const { record, timestamp } of batch.pending) {
      const { headers = {}, key = null, value } = record;
      builder.appendFields(
        record.timestamp ?? timestamp,
        key,
        value,
        Object.entries(headers as Readonly<Record<string, string>>).map(([name, text]) => ({
          key: name,
          value: utf8(text),
        })),
      );
    }
    return builder.seal({
      codec: compression,
      compressed:
        compression === "none" ? undefined : await codecs.compress(compression, builder.section()),
      producerId,
      producerEpoch,
      baseSequence: idempotent ? batch.baseSequence : -1,
      crc32c: codecs.crc32c,
    });
  }

  #request({ topic, partition: index }: Lane, batch: Queued) {
    const { acks, requestTimeoutMs } = this.#options;
    // The broker writes into what it is given.
    const records = (batch.bytes as Uint8Array).slice();
    const topicId = this.#link.topic(topic)?.id ?? "";
    return {
      acks: acks === "all" ? -1 : acks,
      timeoutMs: requestTimeoutMs,
      topicData: [{ name: topic, topicId, partitionData: [{ index, records }] }],
    };
  }

  /** The base offset; -1 where the broker knows only that it has the batch. */
  async #produce(lane: Lane, batch: Queued, leader: number): Promise<number> {
    const { requestTimeoutMs, version } = this.#options;
    const request = this.#request(lane, batch);
    // The broker's own timeout comes first, on a clock that agrees.
    const patienceMs = requestTimeoutMs * 2;
    const answer = await this.#link.ask(leader, "Produce", version, request, patienceMs);
    const partition = answer.responses[0]?.partitionResponses[0];
    if (partition === undefined)
      throw new OttlaError("UNKNOWN_SERVER_ERROR", "no partition is answered");
    if (partition.errorCode === DUPLICATE_SEQUENCE_NUMBER) return -1;
    if (partition.errorCode === 0) return partition.baseOffset;
    throw kafkaError(partition.errorCode, `Produce to ${lane.topic}-${lane.partition}`);
  }

  #done(lane: Lane, batch: Queued, baseOffset: number): void {
    lane.queue = lane.queue.filter((each) => each !== batch);
    const { topic, partition } = lane;
    for (const [index, { resolve, timestamp }] of batch.pending.entries()) {
      const offset = baseOffset < 0 ? -1 : baseOffset + index;
      resolve({ topic, partition, offset, timestamp });
    }
  }

  #refused(lane: Lane, batch: Queued, error: OttlaError): void {
    lane.queue = lane.queue.filter((each) => each !== batch);
    for (const { reject } of batch.pending) reject(error);
  }
}
