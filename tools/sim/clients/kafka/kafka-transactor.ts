/**
 * A transactional producer of the Kafka protocol, in the classic flow (1) or that of KIP-890 (2).
 * Each method is one protocol step, retried until it has a final answer or its time is up. The caller
 * decides what comes next, so scenarios can also take steps that a correct client would not.
 */

import type { TopicPartition } from "../../../../src/client/index.ts";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import type { ApiName } from "../../../../src/core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../../src/core/kafka-wire/reader.ts";
import type { Compression } from "../../../../src/core/model/compression.ts";
import { ERRORS, type ErrorCode, toOttlaError } from "../../../../src/core/model/errors.ts";
import { readBatchHeader, writeBatchHeader } from "../../../../src/core/record/batch.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import type { OffsetOfPartition } from "./kafka-coordinator.ts";
import {
  codeOf,
  type KafkaClientOptions,
  KafkaLink,
  RETRY_MS,
  throwIfError,
} from "./kafka-link.ts";

export interface KafkaTransactorOptions extends KafkaClientOptions {
  readonly transactionalId: string;
  readonly flow: 1 | 2;
  readonly transactionTimeoutMs: number;
  /** How long a step is retried. With 0 it is tried once. */
  readonly patienceMs: number;
  readonly compression?: Compression;
  /**
   * Asked before each request. A delay holds the request back on a connection of its own for that
   * long, while the client takes it for lost.
   */
  readonly delayOf?: (api: ApiName) => number | undefined;
}

export interface TransactionalRecord {
  readonly key: string | null;
  readonly value: string | null;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Identity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface StepResult {
  /** The last attempt's error; undefined for success. */
  readonly error: ErrorCode | undefined;
  /** An attempt ended without a definite answer, so it may have taken effect, or may still. */
  readonly inDoubt: boolean;
}

export interface SealedBatch extends TopicPartition {
  readonly bytes: Uint8Array;
}

const NO_IDENTITY: Identity = { producerId: -1, producerEpoch: -1 };
const TRANSACTIONAL_BIT = 0x10;
const [GROUP, TRANSACTION] = [0, 1];
const VERSIONS = {
  1: { Produce: 11, EndTxn: 3, TxnOffsetCommit: 3 },
  2: { Produce: 12, EndTxn: 5, TxnOffsetCommit: 5 },
} as const;
/** Retriable errors that say that the request changed nothing. */
const NOT_ATTEMPTED: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "CONCURRENT_TRANSACTIONS",
  "COORDINATOR_LOAD_IN_PROGRESS",
]);

export class KafkaTransactor {
  identity: Identity = NO_IDENTITY;
  readonly link: KafkaLink;
  readonly options: KafkaTransactorOptions;
  /** Broker ids by key type and key. */
  readonly #coordinators = new Map<string, number>();
  readonly #sequences = new Map<string, number>();
  readonly #added = new Set<string>();
  #leadersAreStale = false;

  constructor(options: KafkaTransactorOptions) {
    this.options = options;
    this.link = new KafkaLink(options);
  }

  close(): void {
    this.link.close();
  }

  /** InitProducerId. With `recover` it names its current identity (KIP-360). */
  init(recover = false): Promise<StepResult> {
    const { transactionalId, transactionTimeoutMs } = this.options;
    const body = {
      transactionalId,
      transactionTimeoutMs,
      ...(recover ? this.identity : NO_IDENTITY),
    };
    return this.#step(async () => {
      const answer = await this.#ask(await this.#coordinator(), "InitProducerId", 4, body);
      if (answer.errorCode === 0) this.#adopt(answer);
      return answer.errorCode;
    });
  }

  /** AddPartitionsToTxn. Does nothing in flow 2, or if the transaction has the partition. */
  async add({ topic: name, partition }: TopicPartition): Promise<StepResult> {
    const { flow, transactionalId } = this.options;
    const id = `${name}-${partition}`;
    if (flow === 2 || this.#added.has(id)) return { error: undefined, inDoubt: false };
    const body = {
      transactions: [],
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: this.identity.producerId,
      v3AndBelowProducerEpoch: this.identity.producerEpoch,
      v3AndBelowTopics: [{ name, partitions: [partition] }],
    };
    const result = await this.#step(async () => {
      const answer = await this.#ask(await this.#coordinator(), "AddPartitionsToTxn", 3, body);
      return answer.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? -1;
    });
    if (result.error === undefined) this.#added.add(id);
    return result;
  }

  /** Builds a batch with the partition's next sequence, or with `sequence`. */
  async seal(
    { topic, partition }: TopicPartition,
    records: readonly TransactionalRecord[],
    sequence?: number,
  ): Promise<SealedBatch> {
    const { compression: codec = "none", environment } = this.options;
    const { clock, codecs } = environment;
    const { identity } = this;
    const baseSequence = sequence ?? this.#sequences.get(`${topic}-${partition}`) ?? 0;
    this.#sequences.set(`${topic}-${partition}`, baseSequence + records.length);
    const builder = new BatchBuilder(200);
    for (const { key, value, headers = {} } of records) {
      const list = Object.entries(headers).map(([name, text]) => ({
        key: name,
        value: utf8(text),
      }));
      builder.appendFields(clock.wallMs(), key, value, list);
    }
    const compressed =
      codec === "none" ? undefined : await codecs.compress(codec, builder.section());
    const { crc32c } = codecs;
    const bytes = builder.seal({ codec, compressed, ...identity, baseSequence, crc32c });
    const header = readBatchHeader(bytes);
    writeBatchHeader(
      bytes,
      { ...header, attributes: header.attributes | TRANSACTIONAL_BIT },
      crc32c,
    );
    return { topic, partition, bytes };
  }

  /** Produce. `offset` is the batch's base offset, or -1. */
  async produce(batch: SealedBatch): Promise<StepResult & { readonly offset: number }> {
    const { flow, requestTimeoutMs, transactionalId } = this.options;
    const { topic: name, partition: index, bytes } = batch;
    let offset = -1;
    const result = await this.#step(async () => {
      const refresh = this.#leadersAreStale;
      const leader = await this.link.leader(name, index, refresh);
      if (refresh) this.#leadersAreStale = false;
      // The broker writes into the bytes that it is given.
      const partitionData = [{ index, records: bytes.slice() }];
      const { responses } = await this.#ask(leader, "Produce", VERSIONS[flow].Produce, {
        transactionalId,
        acks: -1,
        timeoutMs: Math.ceil(requestTimeoutMs / 2),
        topicData: [{ name, topicId: this.link.topic(name)?.id ?? "", partitionData }],
      });
      const { errorCode = -1, baseOffset = -1 } = responses[0]?.partitionResponses[0] ?? {};
      if (errorCode === 0) offset = baseOffset;
      return errorCode;
    });
    return { ...result, offset };
  }

  /** AddOffsetsToTxn in flow 1, then TxnOffsetCommit without a member id. */
  async sendOffsets(groupId: string, offsets: readonly OffsetOfPartition[]): Promise<StepResult> {
    const { flow, transactionalId } = this.options;
    const request = { transactionalId, groupId, ...this.identity };
    const added = await this.#step(async () => {
      if (flow === 2) return 0;
      return (await this.#ask(await this.#coordinator(), "AddOffsetsToTxn", 3, request)).errorCode;
    });
    if (added.error !== undefined) return added;
    const topics = offsets.map(({ topic: name, partition, offset }) => ({
      name,
      topicId: ZERO_UUID,
      partitions: [{ partitionIndex: partition, committedOffset: offset, committedMetadata: null }],
    }));
    const { error, inDoubt } = await this.#step(async () => {
      const broker = await this.#coordinator(GROUP, groupId);
      const version = VERSIONS[flow].TxnOffsetCommit;
      const answer = await this.#ask(broker, "TxnOffsetCommit", version, { ...request, topics });
      const partitions = answer.topics.flatMap((topic) => topic.partitions);
      return partitions.find(({ errorCode }) => errorCode !== 0)?.errorCode ?? 0;
    });
    return { error, inDoubt: inDoubt || added.inDoubt };
  }

  /** EndTxn, as `identity`. */
  end(committed: boolean, identity: Identity = this.identity): Promise<StepResult> {
    const { flow, transactionalId } = this.options;
    const body = { transactionalId, ...identity, committed };
    this.#added.clear();
    return this.#step(async () => {
      const answer = await this.#ask(
        await this.#coordinator(),
        "EndTxn",
        VERSIONS[flow].EndTxn,
        body,
      );
      if (answer.errorCode === 0 && flow === 2 && identity === this.identity) this.#adopt(answer);
      return answer.errorCode;
    });
  }

  #adopt({ producerId, producerEpoch }: Identity): void {
    this.identity = { producerId, producerEpoch };
    this.#sequences.clear();
    this.#added.clear();
  }

  /** `attempt` returns Kafka's error number, or throws if there was no answer. */
  async #step(attempt: () => Promise<number>): Promise<StepResult> {
    const untilMs = this.link.nowMs + this.options.patienceMs;
    for (let inDoubt = false; ; await this.link.sleep(RETRY_MS)) {
      const error = await attempt().then(codeOf, (thrown: unknown) => toOttlaError(thrown).code);
      if (error === undefined || !ERRORS[error].retriable) return { error, inDoubt };
      if (!NOT_ATTEMPTED.has(error)) {
        inDoubt = true;
        this.#coordinators.clear();
        this.#leadersAreStale = true;
      }
      if (this.link.nowMs >= untilMs || this.link.closed) return { error, inDoubt };
    }
  }

  async #coordinator(keyType = TRANSACTION, key = this.options.transactionalId): Promise<number> {
    const known = this.#coordinators.get(`${keyType} ${key}`);
    if (known !== undefined) return known;
    const request = { key, keyType, coordinatorKeys: [key] };
    const { coordinators } = await this.link.ask(undefined, "FindCoordinator", 4, request);
    const { errorCode = -1, host = "", nodeId = -1, port = -1 } = coordinators[0] ?? {};
    throwIfError(errorCode, "FindCoordinator");
    this.link.learnBroker(nodeId, { host, port });
    this.#coordinators.set(`${keyType} ${key}`, nodeId);
    return nodeId;
  }

  async #ask<Name extends ApiName>(
    broker: number,
    api: Name,
    version: number,
    body: RequestInputs[Name],
  ): Promise<Responses[Name]> {
    const delayMs = this.options.delayOf?.(api);
    if (delayMs === undefined) return await this.link.ask(broker, api, version, body);
    return await this.link.askLate(broker, delayMs, (connection) =>
      connection.ask(api, version, body),
    );
  }
}
