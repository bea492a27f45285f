/**
 * What every client of Kafka's protocol needs: connections to brokers, one each, and what the cluster
 * looks like. Written for the simulator and chaos, where it is on the other side of the listener from the
 * code under test: it knows the protocol from Kafka's message definitions, and nothing of brokers.
 */
import type { ClientEnvironment } from "../../../../src/client/environment.ts";
import type { ApiName } from "../../../../src/core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../../src/core/kafka-wire/reader.ts";
import { ERRORS, type ErrorCode, OttlaError } from "../../../../src/core/model/errors.ts";
import { KafkaConnection } from "../../../../src/mirror/source/kafka-connection.ts";
import type { ByteStream } from "../../../../src/ports/byte-streams.ts";
import type { PeerAddress } from "../../../../src/ports/peer-network.ts";

export interface KafkaClientOptions {
  /** `host:port` of listeners that speak Kafka's protocol. */
  readonly bootstrapServers: readonly string[];
  readonly environment: Omit<ClientEnvironment, "transport">;
  readonly connect: (to: PeerAddress) => ByteStream;
  readonly clientId: string;
  /** How long one request may take. */
  readonly requestTimeoutMs: number;
  /** For Fetch and ListOffsets. Default false. */
  readonly readsCommitted?: boolean;
}

export interface KafkaPartition {
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
}

export interface KafkaTopic {
  readonly id: string;
  readonly partitions: readonly KafkaPartition[];
}

export const RETRY_MS = 100;
const METADATA_VERSION = 12;
const CODES: ReadonlyMap<number, ErrorCode> = new Map(
  Object.entries(ERRORS)
    .filter(([, { kafka }]) => kafka > 0)
    .map(([code, { kafka }]) => [kafka, code as ErrorCode]),
);

/** Undefined for 0. */
export function codeOf(number: number): ErrorCode | undefined {
  return number === 0 ? undefined : (CODES.get(number) ?? "UNKNOWN_SERVER_ERROR");
}

export function kafkaError(number: number, what: string): OttlaError {
  const code = codeOf(number) ?? "UNKNOWN_SERVER_ERROR";
  return new OttlaError(code, `${what}: error ${number}`);
}

/** Throws what an answer says, if it says an error. */
export function throwIfError(number: number, what: string): void {
  if (number !== 0) throw kafkaError(number, what);
}

export class KafkaLink {
  readonly options: KafkaClientOptions;
  readonly #connections = new Map<string, KafkaConnection>();
  readonly #brokers = new Map<number, PeerAddress>();
  readonly #topics = new Map<string, KafkaTopic>();
  #closed = false;

  constructor(options: KafkaClientOptions) {
    this.options = options;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get nowMs(): number {
    return this.options.environment.clock.monotonicMs();
  }

  sleep(ms: number): Promise<void> {
    return this.options.environment.timers.sleep(ms);
  }

  /** As the last answer to `refresh` said. */
  topic(name: string): KafkaTopic | undefined {
    return this.#topics.get(name);
  }

  topicName(id: string): string | undefined {
    for (const [name, topic] of this.#topics) if (topic.id === id) return name;
    return undefined;
  }

  partition(topic: string, partition: number): KafkaPartition | undefined {
    return this.#topics.get(topic)?.partitions[partition];
  }

  /** A broker id, or undefined for any. Rejects with NETWORK_EXCEPTION if no answer came. */
  async ask<Name extends ApiName>(
    broker: number | undefined,
    api: Name,
    version: number,
    body: RequestInputs[Name],
    timeoutMs = this.options.requestTimeoutMs,
  ): Promise<Responses[Name]> {
    try {
      return await this.connection(broker).ask(api, version, body, timeoutMs);
    } catch (thrown) {
      const { message } = thrown as Error;
      throw new OttlaError("NETWORK_EXCEPTION", `${api} to ${broker ?? "anybody"}: ${message}`);
    }
  }

  /**
   * Rejects at once, as if the connection had failed. The request still reaches the broker after
   * `delayMs`, on a connection of its own.
   */
  async askLate(
    broker: number,
    delayMs: number,
    send: (connection: KafkaConnection) => Promise<unknown>,
  ): Promise<never> {
    const { clientId, connect, environment } = this.options;
    const address = this.#brokers.get(broker);
    environment.timers.after(delayMs, () => {
      if (address === undefined) return;
      const connection = new KafkaConnection(connect(address), environment.timers, clientId);
      const close = (): void => connection.close();
      send(connection).then(close, close);
    });
    throw new OttlaError("NETWORK_EXCEPTION", `a request to broker ${broker} is delayed`);
  }

  connection(broker: number | undefined): KafkaConnection {
    const address = broker === undefined ? this.#anybody() : this.#brokers.get(broker);
    if (address === undefined || this.#closed) {
      throw new OttlaError("NETWORK_EXCEPTION", `broker ${broker} is not known`);
    }
    const name = `${address.host}:${address.port}`;
    let connection = this.#connections.get(name);
    if (connection === undefined || connection.ended) {
      const { clientId, connect, environment } = this.options;
      connection = new KafkaConnection(connect(address), environment.timers, clientId);
      this.#connections.set(name, connection);
    }
    return connection;
  }

  /** Asks how these topics stand. A topic that does not exist is forgotten. */
  async refresh(topics: readonly string[]): Promise<Responses["Metadata"]> {
    const answer = await this.ask(undefined, "Metadata", METADATA_VERSION, {
      topics: topics.map((name) => ({ topicId: ZERO_UUID, name })),
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    });
    this.learn(answer);
    return answer;
  }

  learn({ brokers, topics }: Responses["Metadata"]): void {
    for (const { nodeId, host, port } of brokers) this.#brokers.set(nodeId, { host, port });
    for (const { errorCode, name, topicId, partitions } of topics) {
      if (name === null) continue;
      if (errorCode !== 0 && codeOf(errorCode) === "UNKNOWN_TOPIC_OR_PARTITION") {
        this.#topics.delete(name);
      }
      if (errorCode !== 0) continue;
      const before = this.#topics.get(name);
      const list: KafkaPartition[] = [];
      for (const { partitionIndex, leaderId, leaderEpoch, replicaNodes } of partitions) {
        const known = before?.id === topicId ? before.partitions[partitionIndex] : undefined;
        // A broker that lags behind knows older leaders than we have heard of already (KIP-320).
        const stale = known !== undefined && known.leaderEpoch > leaderEpoch;
        list[partitionIndex] = stale
          ? known
          : { leader: leaderId, leaderEpoch, replicas: replicaNodes };
      }
      this.#topics.set(name, { id: topicId, partitions: list });
    }
  }

  learnBroker(id: number, address: PeerAddress): void {
    this.#brokers.set(id, address);
  }

  /** The leader's id, asked for if it is not known. Rejects if nobody leads. */
  async leader(topic: string, partition: number, anew = false): Promise<number> {
    const known = this.partition(topic, partition)?.leader ?? -1;
    // A connection that ended is all that a client hears of a refusal with acks 0.
    if (anew || known < 0 || this.#forgetEnded(known)) await this.refresh([topic]);
    const leader = this.partition(topic, partition)?.leader;
    if (leader === undefined) {
      throw new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", `there is no ${topic}-${partition}`);
    }
    if (leader < 0)
      throw new OttlaError("LEADER_NOT_AVAILABLE", `nobody leads ${topic}-${partition}`);
    return leader;
  }

  close(): void {
    this.#closed = true;
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  #forgetEnded(broker: number): boolean {
    const address = this.#brokers.get(broker);
    const name = `${address?.host}:${address?.port}`;
    return this.#connections.get(name)?.ended === true && this.#connections.delete(name);
  }

  #anybody(): PeerAddress {
    const { bootstrapServers, environment } = this.options;
    const server = bootstrapServers[environment.random.below(bootstrapServers.length)] as string;
    const colon = server.lastIndexOf(":");
    return { host: server.slice(0, colon), port: Number(server.slice(colon + 1)) };
  }
}
