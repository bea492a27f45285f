/** A real broker in a process of its own, with some data, whose costs are measured. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { Admin } from "../../../src/client/index.ts";
import { freePorts } from "../../../src/main/local-cluster.ts";
import { NODE_FLAGS } from "../../../src/main/node-flags.ts";
import { eventually } from "../../support/eventually.ts";
import { RawKafkaClient } from "../../support/raw-kafka-client.ts";

export const TOPIC = "wide";
export const GROUP = "busy";
export const PARTITIONS_COUNT = 200;
const HOST = "127.0.0.1";
const START_MS = 120_000;

export interface Cost {
  /** The CPU time of the longest turn of the event loop, and of all turns. */
  readonly turnMs: number;
  readonly cpuMs: number;
  /** The largest resident set. */
  readonly peakBytes: number;
}

export class Target {
  readonly kafkaPort: number;
  readonly grpcPort: number;
  readonly httpPort: number;
  topicId = "";
  /** What the broker logged as an error. */
  readonly defects: string[] = [];
  readonly #directory = mkdtempSync(join(tmpdir(), "ottla-fuzz-"));
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;
  #onCost: (cost: Cost) => void = () => {};

  /** Runs `dist/`. */
  static async start(): Promise<Target> {
    const target = new Target(await freePorts(4));
    try {
      await target.#fill();
      return target;
    } catch (thrown) {
      await target.close();
      throw thrown;
    }
  }

  private constructor([kafka = 0, grpc = 0, http = 0, internal]: readonly number[]) {
    this.kafkaPort = kafka;
    this.grpcPort = grpc;
    this.httpPort = http;
    const settings = {
      "node.id": 1,
      "log.dirs": this.#directory,
      listeners: `PLAINTEXT://${HOST}:${kafka},GRPC://${HOST}:${grpc},HTTP://${HOST}:${http},INTERNAL://${HOST}:${internal}`,
      "controller.quorum.voters": `1@${HOST}:${internal}`,
      "http.apis": "records,admin,registry,console",
      "auto.create.topics.enable": false,
      "message.max.bytes": 15_000_000,
      "group.initial.rebalance.delay.ms": 0,
      "offsets.topic.num.partitions": 1,
      "transaction.state.log.num.partitions": 1,
      "broker.session.timeout.ms": 60_000,
    };
    const sets = Object.entries(settings).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
    const probe = ["--import", resolve("tools/fuzz/cost/probe.mjs")];
    const command = [...NODE_FLAGS, ...probe, resolve("dist/cli/ottla.cjs"), "broker", ...sets];
    this.#process = spawn(process.execPath, command, {
      stdio: ["ignore", "pipe", "inherit", "ipc"],
    });
    this.#exited = once(this.#process, "exit");
    // The broker sends messages of its own.
    this.#process.on("message", (message: Cost) => {
      if (message.turnMs !== undefined) this.#onCost(message);
    });
    createInterface(this.#process.stdout as Readable).on("line", (line) => {
      if (line.includes('"level":"error"')) this.defects.push(line.slice(0, 1_000));
    });
  }

  /** The costs since the previous call. Rejects if the broker has died. */
  async cost(): Promise<Cost> {
    const answer = new Promise<Cost>((resolve) => {
      this.#onCost = resolve;
    });
    this.#process.send("cost", () => undefined);
    const cost = await Promise.race([answer, this.#exited.then(() => undefined)]);
    if (cost === undefined) throw new Error(`the broker died: ${this.defects.at(-1) ?? "no log"}`);
    return cost;
  }

  async close(): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#exited;
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }

  /** A topic, and a group with the longest metadata for each partition: answers worth repeating. */
  async #fill(): Promise<void> {
    const url = `http://${HOST}:${this.httpPort}/health/ready`;
    const isReady = () =>
      fetch(url).then(
        ({ ok }) => ok,
        () => false,
      );
    await eventually("the broker is ready", isReady);
    const bootstrapServers = `${HOST}:${this.grpcPort}`;
    const admin = new Admin({ bootstrapServers, connectTimeoutMs: START_MS });
    try {
      await admin.createTopics([{ name: TOPIC, partitions: PARTITIONS_COUNT }], {
        ifNotExists: true,
      });
      this.topicId = (await admin.describeTopics([TOPIC]))[0]?.id ?? "";
    } finally {
      await admin.close();
    }
    const client = new RawKafkaClient(this.kafkaPort);
    const partitions = Array.from({ length: PARTITIONS_COUNT }, (_, partitionIndex) => ({
      partitionIndex,
      committedOffset: 0,
      committedMetadata: "m".repeat(4_000),
    }));
    const commit = {
      groupId: GROUP,
      memberId: "",
      topics: [{ name: TOPIC, topicId: this.topicId, partitions }],
    };
    await eventually("the group has offsets", async () => {
      await client.ask("FindCoordinator", 1, { key: GROUP, keyType: 0, coordinatorKeys: [] });
      await client.ask("FindCoordinator", 1, { key: GROUP, keyType: 1, coordinatorKeys: [] });
      const { topics } = await client.ask("OffsetCommit", 8, commit);
      return topics[0]?.partitions.every(({ errorCode }) => errorCode === 0) === true;
    }).finally(() => client.close());
  }
}
