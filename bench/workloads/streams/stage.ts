/** A cluster with the topics "input" and "other", on which one application runs at a time. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { Admin, Consumer, Producer } from "../../../src/client/index.ts";
import { toOttlaError } from "../../../src/core/model/errors.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import { installJars } from "../../../tools/compat/jars.ts";
import { CACHE_DIRECTORY, LongRun, run } from "../../../tools/compat/programs.ts";
import { type Figure, numberText } from "../../report.ts";
import { processSeconds } from "../processor.ts";

export const LIBRARIES = ["ottla", "kafka"] as const;
export type Library = (typeof LIBRARIES)[number];
/**
 * "keyBy" changes each key before it counts in windows, and "loop" counts both the old and the new key.
 * "table" and "join" pair "input" with "other". "scan" is "totals", and prints the number of its rows.
 */
export type Mode = "windows" | "keyBy" | "loop" | "totals" | "scan" | "table" | "join";

export interface Progress {
  readonly count: number;
  readonly atMs: number;
  /** Of the application. */
  readonly cpuMs: number;
}

interface CommandOptions {
  readonly name?: string;
  /** A built Ottla. */
  readonly root?: string;
  readonly graceMs?: number;
  readonly commitIntervalMs?: number | "default";
}

const PARTITIONS = 3;
const WINDOW_MS = 60_000;
/** A repartition topic can end with markers, which a committed offset need not pass. */
const TRAILING_OFFSETS = 10 * PARTITIONS;
/** An output that has not grown for this long is complete. */
const QUIET_MS = 3_000;

/** Without a limit, both runtimes size their heaps by the machine's memory. */
const HEAP_MB = 512;
const VALUE = "v".repeat(20);
const CHUNK_COUNT = 10_000;
const POLL_MS = 40;
const STALL_MS = 90_000;

/** The application has its own process group, and only the exit handlers end it. */
const SIGNALS = ["SIGINT", "SIGTERM"] as const;
const exit = (): never => process.exit(1);

export function partitionsOf(topic: string): { topic: string; partition: number }[] {
  return Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition }));
}

export function rateOf(from: Progress, to: Progress): number {
  return (1_000 * (to.count - from.count)) / (to.atMs - from.atMs);
}

export function ratio(name: string, [one = 0, other = 0]: readonly number[], unit: string): Figure {
  const note = `${numberText(one)} and ${numberText(other)} ${unit}`;
  return { name, unit: "x", values: [one / other], note };
}

function keyName(number: number): string {
  return `key-${(Math.imul(number, 0x9e37_79b1) >>> 0).toString(16)}`;
}

function sumOf(offsets: readonly { readonly offset: number }[]): number {
  return offsets.reduce((sum, { offset }) => sum + offset, 0);
}

export class Stage implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly #admin: Admin;
  readonly #producer: Producer;
  readonly #directory = mkdtempSync(join(tmpdir(), "ottla-bench-streams-"));
  readonly #firstMs = Date.now() - 86_400_000;
  readonly #programs: LongRun[] = [];
  readonly #sent = { input: 0, other: 0 };

  static async open(brokers = 3, partitions = PARTITIONS): Promise<Stage> {
    const topics = ["input", "other"].map((name) => ({
      name,
      partitions,
      replicationFactor: brokers,
    }));
    const properties = { "default.replication.factor": String(brokers) };
    return new Stage(await startCluster({ brokers, topics, properties }));
  }

  private constructor(cluster: Cluster) {
    for (const signal of SIGNALS) process.once(signal, exit);
    this.cluster = cluster;
    this.#admin = new Admin(cluster.clientOptions);
    this.#producer = new Producer(cluster.clientOptions);
  }

  /**
   * Appends records 1 ms apart, and those of "other" just before their partners. `keyOf` numbers
   * their keys, which are scattered like real ids.
   */
  async send(
    count: number,
    keyOf: (index: number) => number,
    topic: "input" | "other" = "input",
  ): Promise<void> {
    const firstMs = this.#firstMs - Number(topic === "other");
    for (const end = this.#sent[topic] + count; this.#sent[topic] < end;) {
      const records = Array.from({ length: Math.min(CHUNK_COUNT, end - this.#sent[topic]) }, () => {
        const index = this.#sent[topic]++;
        return { key: keyName(keyOf(index)), value: VALUE, timestamp: firstMs + index };
      });
      await this.#producer.sendBatch(topic, records);
    }
  }

  /** Appends one record with a new key and the current time. */
  async sendNow(): Promise<void> {
    await this.#producer.send({ topic: "input", key: keyName(this.#sent.input++), value: VALUE });
  }

  /** Creates the output topic `name`, which is also the application's id. */
  async command(
    library: Library,
    mode: Mode,
    options: CommandOptions = {},
  ): Promise<readonly string[]> {
    const {
      commitIntervalMs = "default",
      graceMs = 0,
      name = library,
      root = PACKAGE_ROOT,
    } = options;
    const settings = [mode, String(graceMs), String(commitIntervalMs)];
    await this.#admin.createTopics([{ name, partitions: PARTITIONS }]);
    const directory = mkdtempSync(join(this.#directory, name));
    if (library === "ottla") {
      const program = fileURLToPath(new URL("count.js", import.meta.url));
      return [
        process.execPath,
        `--max-old-space-size=${HEAP_MB}`,
        program,
        this.cluster.bootstrapServers.join(),
        name,
        directory,
        ...settings,
        root,
      ];
    }
    const version = `-Dkafka.version=${process.env["KAFKA_VERSION"] ?? "4.4.0"}`;
    const jars = await installJars("kafka-streams", CACHE_DIRECTORY, version);
    await run([
      "javac",
      "-cp",
      jars,
      "-d",
      directory,
      join(PACKAGE_ROOT, "bench/workloads/streams/Count.java"),
    ]);
    const flags = [
      `-Xmx${HEAP_MB}m`,
      "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
      `-Djava.io.tmpdir=${directory}`,
    ];
    const servers = this.cluster.kafkaBootstrapServers.join();
    return [
      "java",
      ...flags,
      "-cp",
      `${jars}:${directory}`,
      "Count",
      servers,
      name,
      directory,
      ...settings,
    ];
  }

  /** Returns the process id. */
  start(command: readonly string[]): number {
    const program = new LongRun(command, () => undefined);
    this.#programs.push(program);
    return program.pid!;
  }

  /** Starts the application, and waits for its first line of output. */
  firstLine(command: readonly string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      const program = new LongRun(command, resolve);
      this.#programs.push(program);
      void program.ended.then(() => reject(new Error(program.stderr)));
    });
  }

  async kill(): Promise<void> {
    await Promise.all(this.#programs.splice(0).map((program) => program.kill()));
  }

  /** Waits until the committed offsets in `topic`, or in all topics, add up to `count`. */
  async committed(
    name: string,
    count = this.#sent.input + this.#sent.other,
    topic?: string,
  ): Promise<Progress> {
    let last = { count: 0, atMs: performance.now(), cpuMs: 0 };
    while (last.count < count) {
      await sleep(POLL_MS);
      const offsets = await this.#admin.listGroupOffsets(name).catch((thrown: unknown) => {
        if (toOttlaError(thrown).code === "GROUP_ID_NOT_FOUND") return [];
        throw thrown;
      });
      const total = sumOf(offsets.filter((each) => each.topic === (topic ?? each.topic)));
      if (total > last.count) last = { count: total, atMs: performance.now(), cpuMs: this.cpuMs() };
      if (performance.now() > last.atMs + STALL_MS) {
        throw new Error(
          `${name} stalled after ${total} records:\n${this.#programs.map(({ stderr }) => stderr).join("")}`,
        );
      }
    }
    return last;
  }

  /** Waits until an application with a keyBy has committed its input and its repartition topic. */
  async drained(name: string): Promise<Progress> {
    await using probe = new Consumer({
      ...this.cluster.clientOptions,
      isolationLevel: "read_uncommitted",
    });
    await this.committed(name, this.#sent.input, "input");
    const ends = await probe.endOffsets(partitionsOf(`${name}-moved-repartition`));
    return await this.committed(name, this.#sent.input + sumOf(ends) - TRAILING_OFFSETS);
  }

  /** The records in the application's output: its pairs, or the last count of each key and window. */
  async counted(name: string, mode: Mode): Promise<number> {
    await using consumer = new Consumer({
      ...this.cluster.clientOptions,
      isolationLevel: "read_committed",
    });
    await consumer.assign(await consumer.beginningOffsets(partitionsOf(name)));
    const counts = new Map<string, number>();
    const quiet = setTimeout(() => void consumer.close(), QUIET_MS);
    let pairs = 0;
    for await (const { messages } of consumer.batches()) {
      quiet.refresh();
      if (mode === "table" || mode === "join") pairs += messages.length;
      else {
        for (const { key, timestamp, value } of messages) {
          const window = mode === "totals" ? 0 : Math.floor(timestamp / WINDOW_MS);
          counts.set(`${key} ${window}`, Number(String(value)));
        }
      }
    }
    return counts.values().reduce((sum, count) => sum + count, pairs);
  }

  cpuMs(): number {
    return 1_000 * processSeconds(this.#programs[0]!.pid!);
  }

  /** Of the first broker. */
  brokerCpuMs(): number {
    return 1_000 * processSeconds(this.cluster.pidOf(1)!);
  }

  /** The application's peak resident memory, in MB. */
  peakMemory(): number {
    const status = readFileSync(`/proc/${this.#programs[0]?.pid}/status`, "utf8");
    return Number(/VmHWM:\s+(\d+) kB/.exec(status)?.[1]) / 1_000;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.kill(), this.#admin.close(), this.#producer.close()]);
    await this.cluster.stop();
    for (const signal of SIGNALS) process.off(signal, exit);
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
