/** An administrator of Kafka's protocol, in the shape of the SDK's as far as runs use it. */
import type { ConfigAlteration, ConfigResource, NewTopic } from "../../../../src/client/index.ts";
import type { ApiName } from "../../../../src/core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../../../src/core/kafka-wire/messages.ts";
import { OttlaError, toOttlaError } from "../../../../src/core/model/errors.ts";
import type { AdminClient, OffsetOf } from "../client-types.ts";
import { type KafkaClientOptions, KafkaLink, RETRY_MS, throwIfError } from "./kafka-link.ts";
import { EARLIEST, LATEST, listOffsets } from "./kafka-offsets.ts";

const TOPIC_RESOURCE = 2;
const SET = 0;
const DELETE = 1;
const PREFERRED = 0;
/** Of the topics of one answer. */
const PARTITIONS_MAX = 2_000;
/** What `electLeaders` says of a partition whose preferred replica leads already. */
const NOTHING_TO_DO = "ELECTION_NOT_NEEDED";

export class KafkaAdmin implements AdminClient {
  readonly #link: KafkaLink;
  readonly #timeoutMs: number;

  constructor(options: KafkaClientOptions) {
    this.#link = new KafkaLink(options);
    this.#timeoutMs = options.requestTimeoutMs;
  }

  async createTopics(topics: readonly NewTopic[]): Promise<void> {
    await this.#ask("CreateTopics", 7, this.#creation(topics), ({ topics: created }) => {
      for (const { errorCode, name } of created) throwIfError(errorCode, `CreateTopics ${name}`);
    });
  }

  async deleteTopics(names: readonly string[]): Promise<void> {
    const request = { topics: [], topicNames: names, timeoutMs: this.#timeoutMs };
    await this.#ask("DeleteTopics", 5, request, ({ responses }) => {
      for (const { errorCode, name } of responses) throwIfError(errorCode, `DeleteTopics ${name}`);
    });
  }

  async listTopics(): Promise<void> {
    await this.#ask("Metadata", 12, { topics: null, ...NOT_CREATED }, () => undefined);
  }

  async describeCluster(): Promise<void> {
    await this.#ask(
      "DescribeCluster",
      2,
      { includeClusterAuthorizedOperations: false, includeFencedBrokers: true },
      ({ errorCode }) => throwIfError(errorCode, "DescribeCluster"),
    );
  }

  async describeTopics(names: readonly string[]) {
    const request = {
      topics: names.map((name) => ({ name })),
      responsePartitionLimit: PARTITIONS_MAX,
      cursor: null,
    };
    return await this.#ask("DescribeTopicPartitions", 0, request, ({ topics }) =>
      topics.map(({ errorCode, name, partitions }) => {
        throwIfError(errorCode, `DescribeTopicPartitions ${name}`);
        return {
          name: name ?? "",
          partitions: partitions.map(({ partitionIndex, replicaNodes }) => ({
            partition: partitionIndex,
            replicas: replicaNodes,
          })),
        };
      }),
    );
  }

  async describeConfigs(resources: readonly ConfigResource[]): Promise<void> {
    const request = {
      resources: resources.map(({ name }) => ({
        resourceType: TOPIC_RESOURCE,
        resourceName: name,
        configurationKeys: null,
      })),
    };
    await this.#ask("DescribeConfigs", 4, request, ({ results }) => {
      for (const { errorCode } of results) throwIfError(errorCode, "DescribeConfigs");
    });
  }

  async alterConfigs(alterations: readonly ConfigAlteration[]): Promise<void> {
    const request = {
      resources: alterations.map(({ changes, name }) => ({
        resourceType: TOPIC_RESOURCE,
        resourceName: name,
        configs: changes.map(({ key, operation, value }) => ({
          name: key,
          configOperation: operation === "delete" ? DELETE : SET,
          value: value === undefined || value === null ? null : String(value),
        })),
      })),
      validateOnly: false,
    };
    await this.#ask("IncrementalAlterConfigs", 1, request, ({ responses }) => {
      for (const { errorCode } of responses) throwIfError(errorCode, "IncrementalAlterConfigs");
    });
  }

  async listOffsets(queries: readonly OffsetOf[]) {
    const asked = queries.map(({ offset, partition, topic }) => ({
      topic,
      partition,
      timestamp: offset === "end" ? LATEST : EARLIEST,
    }));
    return await listOffsets(this.#link, asked, this.#timeoutMs);
  }

  async deleteRecords(
    deletions: readonly {
      readonly topic: string;
      readonly partition: number;
      readonly beforeOffset: number | "high-watermark";
    }[],
  ) {
    const out: { readonly lowWatermark: number }[] = [];
    for (const { beforeOffset, partition: partitionIndex, topic: name } of deletions) {
      const offset = beforeOffset === "high-watermark" ? -1 : beforeOffset;
      const request = {
        topics: [{ name, partitions: [{ partitionIndex, offset }] }],
        timeoutMs: this.#timeoutMs,
      };
      out.push(
        await this.#retried(async (anew) => {
          const leader = await this.#link.leader(name, partitionIndex, anew);
          const { topics } = await this.#link.ask(leader, "DeleteRecords", 2, request);
          const answer = topics[0]?.partitions[0];
          if (answer === undefined) throw new OttlaError("UNKNOWN_SERVER_ERROR", "no answer");
          throwIfError(answer.errorCode, `DeleteRecords of ${name}-${partitionIndex}`);
          return answer;
        }),
      );
    }
    return out;
  }

  async electLeaders(): Promise<void> {
    const request = { electionType: PREFERRED, topicPartitions: null, timeoutMs: this.#timeoutMs };
    await this.#ask("ElectLeaders", 2, request, ({ errorCode, replicaElectionResults }) => {
      throwIfError(errorCode, "ElectLeaders");
      for (const { partitionResult } of replicaElectionResults) {
        for (const each of partitionResult) {
          try {
            throwIfError(each.errorCode, "ElectLeaders");
          } catch (thrown) {
            if (toOttlaError(thrown).code !== NOTHING_TO_DO) throw thrown;
          }
        }
      }
    });
  }

  async createPartitions(change: {
    readonly topic: string;
    readonly partitions: number;
  }): Promise<void> {
    const { partitions: count, topic: name } = change;
    const request = {
      topics: [{ name, count, assignments: null }],
      timeoutMs: this.#timeoutMs,
      validateOnly: false,
    };
    await this.#ask("CreatePartitions", 3, request, ({ results }) => {
      for (const { errorCode } of results) throwIfError(errorCode, `CreatePartitions ${name}`);
    });
  }

  async close(): Promise<void> {
    this.#link.close();
  }

  #creation(topics: readonly NewTopic[]): RequestInputs["CreateTopics"] {
    return {
      topics: topics.map(({ configs = {}, name, partitions, replicationFactor }) => ({
        name,
        numPartitions: partitions ?? -1,
        replicationFactor: replicationFactor ?? -1,
        assignments: [],
        configs: Object.entries(configs).map(([key, value]) => ({
          name: key,
          value: String(value),
        })),
      })),
      timeoutMs: this.#timeoutMs,
    };
  }

  /** Of any broker: those that do not decide pass it on. */
  async #ask<Name extends ApiName, Value>(
    api: Name,
    version: number,
    body: RequestInputs[Name],
    read: (answer: Responses[Name]) => Value,
  ): Promise<Value> {
    return await this.#retried(async () =>
      read(await this.#link.ask(undefined, api, version, body)),
    );
  }

  async #retried<Value>(attempt: (anew: boolean) => Promise<Value>): Promise<Value> {
    const untilMs = this.#link.nowMs + this.#timeoutMs;
    for (let anew = false; ; anew = true) {
      try {
        return await attempt(anew);
      } catch (thrown) {
        const { code, retriable } = toOttlaError(thrown);
        const again = retriable || code === "NETWORK_EXCEPTION";
        if (!again || this.#link.nowMs >= untilMs) throw thrown;
        await this.#link.sleep(RETRY_MS);
      }
    }
  }
}

const NOT_CREATED = {
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
};
