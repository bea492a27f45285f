/** One broker, and instances of a streams application on machines of their own. */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { Admin, type ClientOptions, Consumer, Producer } from "../../../../src/client/index.ts";
import {
  bootstrapServers,
  defaultBrokerConfig,
} from "../../../../src/simulation/cluster/broker-settings.ts";
import { SimCluster } from "../../../../src/simulation/cluster/sim-cluster.ts";
import { simEnvironment } from "../../../../src/simulation/transport/sim-environment.ts";
import { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../../src/simulation/world/sim-ports.ts";
import type { World } from "../../../../src/simulation/world/world.ts";
import { keptTopicOf } from "../../../../src/streams/core/kept-records.ts";
import {
  codecs,
  Streams,
  type StreamsOptions,
  type Topic,
  Topology,
  topic,
} from "../../../../src/streams/index.ts";
import { runWorld } from "../../simulations/run-world.ts";
import type { Scenario } from "../scenario.ts";

const SETTINGS = {
  brokersCount: 1,
  properties: {
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "log.cleaner.backoff.ms": 500,
    "log.retention.check.interval.ms": 1_000,
  },
};
const SCRIPT_MS = 180_000;
const PATIENCE_MS = 30_000;
export const CHANGELOG = "app-sums-changelog";
export const KEPT = keptTopicOf("app");
const CAUSE = "ottla.dlq.";

export interface Kept {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  /** The record's own. */
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
  /** The headers of a dead letter, without their prefix. */
  readonly cause: Readonly<Record<string, string>>;
}

export function numbers(name: string): Topic<string, number> {
  return topic(name, { key: codecs.string, value: codecs.json<number>() });
}

export const SUM = {
  initial: (): number => 0,
  add: (sum: number, each: number): number => sum + each,
  value: codecs.json<number>(),
};

/** Writes the running sum of each key of `in` to `out`. */
export function summing(store = "sums"): Topology {
  const topology = new Topology();
  topology.stream(numbers("in")).aggregate(store, SUM).toStream().to(numbers("out"));
  return topology;
}

export interface Running {
  readonly app: Streams;
  readonly node: SimNode;
  /** What `run` rejected with. */
  error?: unknown;
  get(key: string, store?: string): Promise<unknown>;
}

export class Stage {
  readonly options: ClientOptions;
  readonly admin: Admin;
  readonly producer: Producer;
  /** The committed values of `out`. */
  readonly output: unknown[] = [];
  readonly #cluster: SimCluster;
  readonly #nodes = new Map<string, SimNode>();
  #keptReader: Consumer | undefined;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.options = this.boot("script");
    this.admin = new Admin(this.options);
    this.producer = new Producer(this.options);
  }

  advanceBrokerClock(durationMs: number): void {
    for (const { node } of this.#cluster.brokers) node.wallOffsetMs += durationMs;
  }

  get world(): World {
    return this.#cluster.world;
  }

  async create(partitions: number, ...names: string[]): Promise<void> {
    await this.admin.createTopics(names.map((name) => ({ name, partitions })));
  }

  async watchOutput(): Promise<void> {
    // Retention could delete a result with a small timestamp before it is read.
    await this.admin.createTopics([
      { name: "out", partitions: 1, configs: { "retention.ms": -1 } },
    ]);
    const consumer = new Consumer(this.options);
    await consumer.assign([{ topic: "out", partition: 0 }]);
    void consumer.run({
      onError: ({ error }) => assert.ifError(error),
      eachMessage: ({ value }) => void this.output.push(JSON.parse(String(value))),
    });
  }

  /** Waits for the topic of the kept records. Returns a list that its committed records are added to. */
  async watchKept(): Promise<Kept[]> {
    const exists = async () => (await this.admin.listTopics()).some(({ name }) => name === KEPT);
    await this.until(exists, true);
    const kept: Kept[] = [];
    await this.#keptReader?.close();
    this.#keptReader = new Consumer(this.options);
    await this.#keptReader.assign([{ topic: KEPT, partition: 0 }]);
    const reading = this.#keptReader.run({
      onError: ({ error }) => assert.ifError(error),
      eachMessage: ({ headers, key, value }) => {
        const causes = headers.filter((each) => each.key.startsWith(CAUSE));
        kept.push({
          key,
          value,
          headers: headers.filter((each) => !causes.includes(each)),
          cause: Object.fromEntries(
            causes.map((each) => [each.key.slice(CAUSE.length), String(each.value)]),
          ),
        });
      },
    });
    // A script may delete the topic.
    reading.catch(({ code }) => assert.match(code, /^UNKNOWN_TOPIC/));
    return kept;
  }

  async send(name: string, key: string, value: number | null, timestamp?: number): Promise<void> {
    await this.producer.send({
      topic: name,
      key,
      value: value === null ? null : String(value),
      timestamp,
    });
  }

  /** Writes a record to each partition in a transaction. Returns a function that aborts it. */
  async leaveOpen(name: string, partitions = [0]): Promise<() => Promise<unknown>> {
    const producer = new Producer({ ...this.options, transactionalId: `open-${name}` });
    const records = partitions.map((partition) => ({ partition, key: "a", value: "666" }));
    await new Promise((resolve) => {
      producer
        .transaction((tx) => tx.sendBatch(name, records).then(() => new Promise(resolve)))
        .catch(() => undefined);
    });
    return () => producer.close();
  }

  /** A machine keeps its disk from one start to the next. */
  start(machine: string, topology = summing(), more: Partial<StreamsOptions> = {}): Running {
    const app = new Streams(topology, {
      ...this.boot(machine),
      applicationId: "app",
      stateDir: "/state",
      ...more,
    });
    const running: Running = {
      app,
      node: this.#nodes.get(machine) as SimNode,
      get: (key, store = "sums") => app.query<string, unknown>(store as never).get(key),
    };
    app.run().catch((error: unknown) => {
      this.world.note(`${machine} stopped: ${error}`);
      running.error = error;
    });
    return running;
  }

  /** Limits what a machine can send to the broker. */
  limitUpload(machine: string, bytesPerSecond: number): void {
    const { brokers, network } = this.#cluster;
    const links = [...brokers.values()].map(({ node }) => [machine, node.name] as const);
    network.setQuality(links, { minMs: 1, meanMs: 0, bytesPerSecond });
  }

  limitDownload(machine: string, bytesPerSecond: number): void {
    const links = [[this.#cluster.broker(1).node.name, machine] as const];
    this.#cluster.network.setQuality(links, { minMs: 1, meanMs: 0, bytesPerSecond });
  }

  /** Returns a function that lets the machine reach the broker again. */
  cutOff(machine: string): () => void {
    return this.#cluster.network.cut([[machine, this.#cluster.broker(1).node.name]], "reset");
  }

  /** Suspends a machine. Returns a function that resumes it. */
  freeze(machine: string): () => void {
    const node = this.#nodes.get(machine) as SimNode;
    node.pause();
    return () => node.resume();
  }

  restartBroker(): void {
    const broker = this.#cluster.broker(1);
    this.#cluster.kill(broker, "crash");
    this.#cluster.start(broker);
  }

  sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.world.schedule(durationMs, "script", resolve));
  }

  async until(read: () => unknown, expected: unknown, withinMs = PATIENCE_MS): Promise<void> {
    const endMs = this.world.nowMs + withinMs;
    for (let found = await read(); !isDeepStrictEqual(found, expected); found = await read()) {
      if (this.world.nowMs >= endMs)
        assert.fail(`${read} is ${JSON.stringify(found)}; expected ${JSON.stringify(expected)}`);
      await this.sleep(20);
    }
  }

  outputIs(...values: unknown[]): Promise<void> {
    return this.until(() => this.output, values);
  }

  async stops(running: Running, message: RegExp): Promise<void> {
    await this.until(() => running.error !== undefined, true);
    assert.match(String(running.error), message);
  }

  /** Starts the machine, after a crash if it is running. */
  boot(name: string): ClientOptions {
    const { network, world } = this.#cluster;
    let node = this.#nodes.get(name);
    if (node === undefined) {
      node = new SimNode({ world, name, prng: world.prng.fork(name) });
      network.attach(node);
      this.#nodes.set(name, node);
    }
    if (node.incarnation !== undefined) node.crash();
    const { ports } = createIncarnation(node, network);
    return { bootstrapServers: bootstrapServers(SETTINGS), environment: simEnvironment(ports) };
  }
}

export function streamsScenario(
  name: string,
  title: string,
  script: (stage: Stage) => Promise<void>,
): Scenario {
  const play = async (world: World): Promise<void> => {
    const cluster = new SimCluster(world, (id) => defaultBrokerConfig(id, SETTINGS));
    const broker = cluster.addBroker();
    cluster.start(broker);
    await world.runUntil(() => cluster.isReady(broker), PATIENCE_MS);
    const stage = new Stage(cluster);
    await world.settle(
      stage.watchOutput().then(() => script(stage)),
      SCRIPT_MS,
    );
  };
  const summary = () => ({ acknowledgedCount: 0, faultsCount: 0 });
  return {
    name: `streams-${name}`,
    title,
    run: () => runWorld({ seed: 1 }, (world) => ({ play: () => play(world), summary })),
  };
}
