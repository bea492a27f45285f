/** Starts a client's worker, and gives it tasks on one cluster. */
import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import { Admin } from "../../src/client/index.ts";
import type { Cluster } from "../../src/testing/index.ts";
import { type DRIVERS, PARTITIONS, type Task } from "./drivers.ts";
import type { Result } from "./worker.ts";

const WORKER = fileURLToPath(new URL("worker.js", import.meta.url));
const TASK_TIMEOUT_MS = 120_000;

export interface ClientFacts {
  readonly driver: keyof typeof DRIVERS;
  readonly directory: string;
}

export type Load = Pick<Task, "valueBytes" | "records" | "single"> & {
  readonly durationMs?: number;
};

type Servers = Pick<Cluster, "bootstrapServers" | "kafkaBootstrapServers">;

let topicsCount = 0;

export class ClientProcess implements Disposable {
  readonly #cluster: Servers;
  readonly #child: ChildProcess;

  private constructor(cluster: Servers, { driver, directory }: ClientFacts) {
    this.#cluster = cluster;
    this.#child = fork(WORKER, [driver, directory], { execArgv: ["--no-warnings"] });
  }

  static async start(cluster: Servers, facts: ClientFacts): Promise<ClientProcess> {
    const client = new ClientProcess(cluster, facts);
    await client.#reply();
    return client;
  }

  /** Writes to a new topic, and checks that it holds exactly the acknowledged records. */
  async produce(load: Load): Promise<Result & { readonly topic: string }> {
    await using admin = new Admin({ bootstrapServers: this.#cluster.bootstrapServers });
    const topic = `clients-${++topicsCount}`;
    await admin.createTopics([{ name: topic, partitions: PARTITIONS, replicationFactor: 3 }]);
    const stored = async () => {
      const ends = await admin.listOffsets(
        Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition, offset: "end" })),
      );
      return ends.reduce((sum, { offset }) => sum + offset, 0);
    };
    // The first call waits until every partition has a leader.
    await stored();
    const result = await this.#run("produce", topic, load);
    const records = await stored();
    if (records !== result.records) {
      throw new Error(`${result.records} records were acknowledged, but ${topic} has ${records}`);
    }
    return { ...result, topic };
  }

  /** Like `produce`, but deletes the topic, so that writing it to the disk slows no later sample. */
  async sampleProduce(load: Load): Promise<Result> {
    const result = await this.produce(load);
    await using admin = new Admin({ bootstrapServers: this.#cluster.bootstrapServers });
    await admin.deleteTopics([result.topic]);
    return result;
  }

  consume(topic: string, load: Load): Promise<Result> {
    return this.#run("consume", topic, load);
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }

  #run(action: Task["action"], topic: string, load: Load): Promise<Result> {
    const { bootstrapServers: grpcServers, kafkaBootstrapServers: kafkaServers } = this.#cluster;
    const task = { action, grpcServers, kafkaServers, topic, durationMs: TASK_TIMEOUT_MS, ...load };
    this.#child.send(task satisfies Task);
    return this.#reply();
  }

  #reply(): Promise<Result> {
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => child.kill("SIGKILL"), TASK_TIMEOUT_MS);
      const onExit = () => {
        clearTimeout(timer);
        reject(new Error(`the client failed or timed out: ${child.spawnargs.slice(-2).join(" ")}`));
      };
      child.once("exit", onExit).once("message", (result: Result) => {
        clearTimeout(timer);
        child.off("exit", onExit);
        resolve(result);
      });
    });
  }
}
