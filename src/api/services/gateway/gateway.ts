/**
 * Lets one broker answer for the whole cluster. It runs the SDK's clients inside the broker. Their
 * calls carry the caller, so the broker that executes a call treats it as that caller's own.
 */

import { systemDiagnostics } from "../../../adapters/system/system-diagnostics.ts";
import {
  Admin,
  type ClientOptions,
  Consumer,
  type ConsumerOptions,
  Producer,
} from "../../../client/index.ts";
import { formatAddress } from "../../../core/base/text.ts";
import type { TopicImage } from "../../../core/metadata/image.ts";
import type { Compression } from "../../../core/model/compression.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { TopicRules } from "../../../core/record/record-rules.ts";
import { fieldsRefusal } from "../../../core/record/schema-rule.ts";
import { identityKey } from "../../../core/security/identity.ts";
import type { GatewayDown, GatewayUp, TrafficTotals } from "../../../ports/gateway-messages.ts";
import type { PeerAddress, PeerStream } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ProbedReplica, ReplicaProbe } from "../../../ports/replica-probe.ts";
import type { BrokerAccess } from "../../../server/access/caller-api.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import type { SchemaDemands } from "../../../server/operations/produce/schema-demands.ts";
import { ClientPool } from "./client-pool.ts";
import { GatewayConnection } from "./connection.ts";
import { Filters } from "./filters/filters.ts";
import { GATEWAY_LIMITS } from "./limits.ts";
import { localStream } from "./local-stream.ts";
import { peerRefusal } from "./peer-refusal.ts";
import { batchSlicer, type SlicerOptions } from "./read/batch-slices.ts";
import { LastInflated } from "./read/last-inflated.ts";
import { LeaderClient } from "./read/leader-client.ts";
import { ReadMemory } from "./read/read-memory.ts";
import { FETCH_SIZES, type SourceOptions } from "./read/source-options.ts";
import { recordRefusal, type UnbatchedRecord } from "./record-refusal.ts";
import { Throttles } from "./throttles.ts";

export type Acks = "all" | 1 | 0;

export interface GatewayOptions {
  readonly broker: BrokerAccess & {
    readonly schemaDemands: SchemaDemands;
    topicRules(topic: string): TopicRules | undefined;
  };
  readonly ports: Ports;
  readonly interBrokerListenerName: string;
  /** Serves a call on this broker. */
  readonly accept: (stream: PeerStream<GatewayDown, GatewayUp>) => void;
}

/** Stands for this broker. It is never dialled. */
const SELF: PeerAddress = { host: "this-broker.invalid", port: 1 };
const REQUEST_TIMEOUT_MS = 10_000;
/** A topic that was just created through another broker reaches this one within this time. */
const PROPAGATION_MS = 250;
const POLL_MS = 10;

export class Gateway {
  readonly ports: Ports;
  readonly filters: Filters;
  readonly memory: ReadMemory;
  readonly throttles: Throttles;
  readonly #options: GatewayOptions;
  readonly #pool: ClientPool;
  readonly #last: LastInflated;
  #readsCount = 0;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.ports = options.ports;
    this.filters = new Filters(options.ports);
    this.memory = new ReadMemory(options.ports);
    this.throttles = new Throttles(options.ports.clock);
    this.#last = new LastInflated(options.ports.timers);
    this.#pool = new ClientPool(options.ports.timers, GATEWAY_LIMITS);
  }

  withAdmin<Result>(caller: Caller, work: (admin: Admin) => Promise<Result>): Promise<Result> {
    const create = () => new Admin(this.#clientOptions(caller));
    return this.#pool.use(keyOf("admin", caller), create, work);
  }

  /**
   * For the calls that any broker can answer. They all go to this broker, so that they see the
   * metadata that it has, and wait for no other broker.
   */
  withLocalAdmin<Result>(caller: Caller, work: (admin: Admin) => Promise<Result>): Promise<Result> {
    const create = () => new Admin(this.#clientOptions(caller, () => SELF));
    return this.#pool.use(keyOf("local admin", caller), create, work);
  }

  withLeaders<Result>(
    caller: Caller,
    work: (leaders: LeaderClient) => Promise<Result>,
  ): Promise<Result> {
    const create = () => new LeaderClient(this.#clientOptions(caller));
    return this.#pool.use(keyOf("leaders", caller), create, work);
  }

  withProducer<Result>(
    caller: Caller,
    acks: Acks,
    work: (producer: Producer) => Promise<Result>,
    compressionType: Compression = "none",
  ): Promise<Result> {
    const create = (): Producer => {
      const { environment, ...common } = this.#clientOptions(caller);
      const producer = new Producer({
        ...common,
        environment: { ...environment, isGateway: true },
        acks,
        compressionType,
        maxRequestSize: LIMITS.batchBytes,
        maxBlockMs: REQUEST_TIMEOUT_MS,
        deliveryTimeoutMs: GATEWAY_LIMITS.deliveryMs,
        metadataMaxAgeMs: 5_000,
        allowAutoTopicCreation: false,
      });
      if (acks !== 0) return producer;
      // The response has left by now.
      producer.on("error", ({ error, operation, partition, topic }) => {
        const fields = { clientId: caller.clientId, topic, partition, reason: String(error) };
        if (operation === "produce") this.ports.logger.warn("a write with acks=0 failed", fields);
      });
      return producer;
    };
    return this.#pool.use(keyOf(`producer ${acks} ${compressionType}`, caller), create, work);
  }

  /** For a client that cannot be shared, such as a transactional producer. The caller must close it. */
  optionsFor(caller: Caller): ClientOptions {
    return this.#clientOptions(caller);
  }

  /** A consumer has a position, so it is not shared. The caller must close it. */
  newConsumer(source: SourceOptions, options: Omit<ConsumerOptions, "bootstrapServers">): Consumer {
    const { caller, share } = source;
    // Batches that the consumer drops unopened are not reported, and its credit bounds the rest.
    const onFetched = (bytes: number): void =>
      share.set("fetched", Math.min(share.held("fetched"), FETCH_SIZES.prefetchBytes) + bytes);
    const connect = (address: PeerAddress) => this.#connect(caller, address, onFetched);
    const slicer = batchSlicer(this.slicerOptions(source));
    const { environment, ...common } = this.#clientOptions(caller);
    // What a caller's consumer warns of is no warning of the broker's process.
    const diagnostics = { ...systemDiagnostics, warn: () => undefined };
    const own = { ...environment, diagnostics, slicer, transport: { connect } };
    return new Consumer({ ...options, ...common, environment: own });
  }

  slicerOptions({ owner, share }: SourceOptions): SlicerOptions {
    return { ports: this.ports, share, owner: owner.caller, last: this.#last };
  }

  /** By this broker's metadata. Nothing is audited. */
  mayRead(caller: Caller, topic: string): boolean {
    return this.#options.broker.as(caller).allows("read", "topic", topic);
  }

  /**
   * Runs a paged read. Rejects with THROTTLING_QUOTA_EXCEEDED if too many are in progress. A read
   * does not count while it awaits `aside`, so that costly filters keep no other read out. Each
   * reader that waits for memory frees a place too.
   */
  async boundedRead<Result>(
    read: (aside: <Value>(work: Promise<Value>) => Promise<Value>) => Promise<Result>,
  ): Promise<Result> {
    const { readsCount } = GATEWAY_LIMITS;
    if (this.#readsCount - this.memory.waiting.size >= readsCount) {
      const message = `the broker is serving ${readsCount} reads, which is its limit; try again`;
      throw new OttlaError("THROTTLING_QUOTA_EXCEEDED", message);
    }
    this.#readsCount++;
    try {
      return await read((work) => {
        this.#readsCount--;
        return work.finally(() => this.#readsCount++);
      });
    } finally {
      this.#readsCount--;
    }
  }

  /** Rejects with UNKNOWN_TOPIC_OR_PARTITION or INVALID_TOPIC_EXCEPTION. */
  async topic(caller: Caller, name: string, autoCreate = false): Promise<TopicImage> {
    const { clock, timers } = this.ports;
    const broker = this.#options.broker.as(caller);
    const deadlineMs = clock.monotonicMs() + PROPAGATION_MS;
    for (;;) {
      const [found] = await broker.topics([name], autoCreate);
      if (found !== undefined && !("code" in found)) return found;
      const { code = "UNKNOWN_TOPIC_OR_PARTITION", message = name } = found ?? {};
      if (code !== "UNKNOWN_TOPIC_OR_PARTITION" || clock.monotonicMs() >= deadlineMs) {
        throw new OttlaError(code, message, { field: "topic" });
      }
      await timers.sleep(POLL_MS);
    }
  }

  topicRules(topic: string): TopicRules | undefined {
    return this.#options.broker.topicRules(topic);
  }

  /** For calls that no client of the SDK makes. Without a registered `id`, they go to this broker. */
  connectTo(caller: Caller, id?: BrokerId): GatewayConnection {
    return this.#connect(caller, (id === undefined ? SELF : this.#addressOf(caller, id)) ?? SELF);
  }

  /**
   * Predicts the leaders' refusals. Those would come too late for acks=0, and would split a shared batch.
   * The check takes each of `records` with its index. Rejects if their schemas cannot be looked up.
   */
  async recordCheck(
    caller: Caller,
    topic: string,
    records: readonly UnbatchedRecord[],
  ): Promise<(record: UnbatchedRecord, index: number) => OttlaError | undefined> {
    const { broker } = this.#options;
    const api = broker.as(caller);
    // In audit mode the write goes on, and its leader logs the denial.
    const denied = api.allows("write", "topic", topic)
      ? undefined
      : api.refusal("Produce", "write", "topic", topic);
    const denial = denied && new OttlaError(denied.code, denied.message);
    const rules = broker.topicRules(topic);
    if (denial !== undefined || rules === undefined) return () => denial;
    const demand = rules.schemaDemand;
    if (demand === undefined) return (record, index) => recordRefusal(rules, record, index);
    const messages = await broker.schemaDemands.check({ topic, demand, caller }, (rule) =>
      records.map((record) => fieldsRefusal(rule, record)),
    );
    return (record, index) => {
      if (messages[index] === undefined) return recordRefusal(rules, record, index);
      broker.schemaDemands.count(1);
      return new OttlaError("INVALID_RECORD", `record ${index}: ${messages[index]}`);
    };
  }

  /** Returns undefined if the broker refuses, or does not answer in time. */
  async traffic(
    caller: Caller,
    id: BrokerId,
    timeoutMs: number,
    onRefusal?: (refusal: OttlaError) => void,
  ): Promise<TrafficTotals | undefined> {
    const address = this.#addressOf(caller, id);
    if (address === undefined) return undefined;
    const asked = this.#connect(caller, address).exchange("Traffic", new Uint8Array(0), {
      timeoutMs,
    });
    return await asked.then(
      (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as TrafficTotals,
      (thrown: unknown) => {
        const refusal = peerRefusal(thrown);
        if (refusal !== undefined) onRefusal?.(refusal);
        return undefined;
      },
    );
  }

  /** Whether a broker answers in time. It needs no right, and a refusal is an answer. */
  async answers(caller: Caller, id: BrokerId, timeoutMs: number): Promise<boolean> {
    const address = this.#addressOf(caller, id);
    if (address === undefined) return false;
    const asked = this.#connect(caller, address).exchange("Ping", new Uint8Array(0), { timeoutMs });
    return await asked.then(
      () => true,
      (thrown: unknown) => peerRefusal(thrown) !== undefined,
    );
  }

  async probeReplicas(
    caller: Caller,
    id: BrokerId,
    probe: ReplicaProbe,
    timeoutMs: number,
  ): Promise<readonly ProbedReplica[]> {
    const address = this.#addressOf(caller, id);
    if (address === undefined) {
      throw new OttlaError("BROKER_NOT_AVAILABLE", `broker ${id} is not registered`);
    }
    const request = new TextEncoder().encode(JSON.stringify(probe));
    const connection = this.#connect(caller, address);
    const bytes = await connection.exchange("ProbeReplicas", request, { timeoutMs });
    return JSON.parse(new TextDecoder().decode(bytes)) as readonly ProbedReplica[];
  }

  close(): void {
    this.#pool.close();
    this.filters.close();
    this.#last.clear();
    this.memory.kept.clear();
  }

  #clientOptions(caller: Caller, route = (address: PeerAddress) => address): ClientOptions {
    const { clock, codecs, random, timers } = this.ports;
    const connect = (address: PeerAddress) => this.#connect(caller, route(address));
    return {
      bootstrapServers: formatAddress(SELF),
      clientId: caller.clientId,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      environment: { clock, codecs, random, timers, transport: { connect } },
    };
  }

  #connect(
    caller: Caller,
    address: PeerAddress,
    onFetched?: (bytes: number) => void,
  ): GatewayConnection {
    const { network, timers } = this.ports;
    const { brokerId } = this.#options.broker.as(caller);
    const own = [SELF, this.#addressOf(caller, brokerId) ?? SELF].map(formatAddress);
    if (!own.includes(formatAddress(address))) {
      const open = () => network.open(address, "gateway");
      return new GatewayConnection({
        caller,
        timers,
        open,
        onFetched,
        onThrottled: (waitMs) => this.throttles.note(caller, formatAddress(address), waitMs),
        name: formatAddress(address),
      });
    }
    const open = () => {
      const [opener, acceptor] = localStream<GatewayUp, GatewayDown>();
      this.#options.accept(acceptor);
      return opener;
    };
    return new GatewayConnection({ caller, timers, open, onFetched, name: `broker ${brokerId}` });
  }

  #addressOf(caller: Caller, id: BrokerId): PeerAddress | undefined {
    const { broker, interBrokerListenerName } = this.#options;
    const { endpoints = [] } = broker.as(caller).image().brokers.get(id) ?? {};
    return endpoints.find(({ name }) => name === interBrokerListenerName);
  }
}

/** Access rules, quotas and audit lines depend on each of these parts, so callers share only if all match. */
export function keyOf(kind: string, caller: Caller): string {
  const { clientId, host, protocol, subject } = caller;
  return JSON.stringify([kind, subject, protocol, host, clientId]) + identityKey(caller);
}
