/**
 * L13: clients make progress while a partial fault lasts. For each broker, one SDK client repeats a
 * write, one a transaction over all partitions, and one an offset commit.
 */
import { Admin, OttlaError, Producer } from "../../../../src/client/index.ts";
import { partitionHosts } from "../../../../src/core/metadata/node-roles.ts";
import { bootstrapServers } from "../../../../src/simulation/cluster/broker-settings.ts";
import { HistoryWriter } from "../../../history/format.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type ClientInstance, ClientMachine } from "../client-process.ts";
import { errorCode } from "../client-shared.ts";

const TOPIC = "canaries";
const PAUSE_MS = { write: 200, transaction: 1_000, commit: 1_000 } as const;
/** An operation that takes longer, with its retries, interrupts the progress. */
const LIMIT_MS = { write: 500, transaction: 2_000, commit: 2_000 } as const;
const LOOK_MS = 100;

interface Canary {
  readonly kind: keyof typeof LIMIT_MS;
  readonly index: number;
  /** When the current operation was first tried. */
  sinceMs: number | undefined;
  lastError: string;
}

export class Canaries {
  acknowledgedCount = 0;
  readonly #cluster: Cluster;
  readonly #hosts: readonly number[];
  readonly #canaries: readonly Canary[];
  readonly #machine: ClientMachine;

  /** Starts them. All brokers must be registered. */
  constructor(cluster: Cluster) {
    const { network, world } = cluster;
    this.#cluster = cluster;
    this.#hosts = partitionHosts(cluster.newestImage())
      .map(({ id }) => id)
      .sort();
    this.#canaries = (["write", "transaction", "commit"] as const).flatMap((kind) =>
      this.#hosts.map((_, index) => ({ kind, index, sinceMs: 0, lastError: "none" })),
    );
    this.#machine = new ClientMachine({
      world,
      network,
      history: new HistoryWriter({ nowMs: () => world.nowMs }),
      prng: world.prng.fork(TOPIC),
      name: TOPIC,
      live: async (instance) => {
        await this.#createTopic(instance);
        await Promise.all(this.#canaries.map((canary) => this.#repeat(canary, instance)));
      },
    });
    this.#machine.start();
  }

  /** Fails the run unless a period of `forMs` without a late operation begins within `withinMs`. */
  async expectProgress(
    when: string,
    { withinMs, forMs }: { readonly withinMs: number; readonly forMs: number },
  ): Promise<void> {
    const { world } = this.#cluster;
    const startMs = world.nowMs;
    let steadySinceMs = startMs;
    while (world.nowMs - steadySinceMs < forMs) {
      await world.runFor(LOOK_MS);
      const late = this.#canaries.filter(
        ({ kind, sinceMs = world.nowMs }) => world.nowMs - sinceMs > LIMIT_MS[kind],
      );
      if (late.length > 0) steadySinceMs = world.nowMs;
      if (steadySinceMs - startMs <= withinMs) continue;
      const waits = late.map(
        ({ kind, index, sinceMs = 0, lastError }) =>
          `${kind} ${index} has waited ${Math.round(world.nowMs - sinceMs)} ms (last error: ${lastError})`,
      );
      world.fail(
        "L13 clients make progress",
        `${when}: ${waits.join(", ")}; ${this.#cluster.describe()}`,
      );
      throw world.failure;
    }
    world.note(`steady progress began after ${Math.round(steadySinceMs - startMs)} ms ${when}`);
  }

  /** The returned function says whether they have ended. */
  stop(): () => boolean {
    this.#machine.end();
    return () => !this.#machine.running;
  }

  async #createTopic({ environment }: ClientInstance): Promise<void> {
    const hosts = this.#hosts;
    const admin = new Admin({ bootstrapServers: this.#servers(0), environment });
    const assignment = hosts.map((_, index) => [...hosts, ...hosts].slice(index, index + 3));
    await admin.createTopics([{ name: TOPIC, assignment, configs: { "min.insync.replicas": 2 } }]);
    await admin.close();
  }

  /** Each client starts at a single broker, which may be the one that is cut off later. */
  #servers(index: number): readonly string[] {
    return bootstrapServers(this.#cluster.shape).filter((_, at) => at + 1 === this.#hosts[index]);
  }

  async #repeat(canary: Canary, instance: ClientInstance): Promise<void> {
    let { client, run } = this.#clientOf(canary, instance);
    for (let count = 0; !instance.ending; count++) {
      canary.sinceMs ??= this.#cluster.world.nowMs;
      try {
        await run(count);
        canary.sinceMs = undefined;
        this.acknowledgedCount++;
      } catch (thrown) {
        canary.lastError = errorCode(thrown);
        if (this.#isIdForgotten(thrown)) {
          await client.close();
          ({ client, run } = this.#clientOf(canary, instance));
        }
      }
      await instance.sleep(PAUSE_MS[canary.kind]);
    }
    await client.close();
  }

  /** Some runs forget an id after little more than a canary's pause. Its application then needs a new producer. */
  #isIdForgotten(thrown: unknown): boolean {
    const cause = thrown instanceof OttlaError ? thrown.cause : undefined;
    const isUnknown = cause instanceof OttlaError && cause.code === "INVALID_PRODUCER_ID_MAPPING";
    return (
      isUnknown &&
      this.#cluster.shape.properties?.has("transactional.id.max.expired.count") === true
    );
  }

  #clientOf(
    { kind, index }: Canary,
    { environment }: ClientInstance,
  ): { client: Admin | Producer; run: (count: number) => Promise<unknown> } {
    const options = { bootstrapServers: this.#servers(index), environment };
    // Consecutive names hash to consecutive partitions, so every coordinator is used.
    const name = `${TOPIC}-${index}`;
    const record = (partition: number, count: number) => ({
      topic: TOPIC,
      partition,
      value: `${kind} ${index} ${count}`,
    });
    if (kind === "commit") {
      const client = new Admin(options);
      return {
        client,
        run: () => client.alterGroupOffsets(name, [{ topic: TOPIC, partition: index, offset: 0 }]),
      };
    }
    if (kind === "write") {
      const client = new Producer(options);
      return { client, run: (count) => client.send(record(index, count)) };
    }
    const client = new Producer({ ...options, transactionalId: name });
    const run = (count: number): Promise<unknown> =>
      client.transaction((transaction) =>
        Promise.all(this.#hosts.map((_, partition) => transaction.send(record(partition, count)))),
      );
    return { client, run };
  }
}
