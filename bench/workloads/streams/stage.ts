/** A cluster with an input topic, on which one counting application runs at a time. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { Admin, Producer } from "../../../src/client/index.ts";
import { toOttlaError } from "../../../src/core/model/errors.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import { installJars } from "../../../tools/compat/jars.ts";
import { CACHE_DIRECTORY, LongRun, run } from "../../../tools/compat/programs.ts";

export const LIBRARIES = ["ottla", "kafka"] as const;
export type Library = (typeof LIBRARIES)[number];
export const PARTITIONS = 3;

/** Without a limit, both runtimes size their heaps by the machine's memory. */
const HEAP_MB = 512;
const VALUE = "v".repeat(20);
const CHUNK_COUNT = 10_000;
const POLL_MS = 100;
const STALL_MS = 90_000;

/** The application has its own process group, and only the exit handlers end it. */
const SIGNALS = ["SIGINT", "SIGTERM"] as const;
const exit = (): never => process.exit(1);

export class Stage implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly #admin: Admin;
  readonly #producer: Producer;
  readonly #directory = mkdtempSync(join(tmpdir(), "ottla-bench-streams-"));
  readonly #firstMs = Date.now() - 86_400_000;
  #program: LongRun | undefined;
  #sent = 0;

  static async open(brokers = 3): Promise<Stage> {
    const topics = ["input", ...LIBRARIES].map((name) => ({
      name,
      partitions: PARTITIONS,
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

  /** Appends records 1 ms apart. `keyOf` numbers their keys, which are scattered like real ids. */
  async send(count: number, keyOf: (index: number) => number): Promise<void> {
    for (const end = this.#sent + count; this.#sent < end; ) {
      const records = Array.from({ length: Math.min(CHUNK_COUNT, end - this.#sent) }, () => {
        const index = this.#sent++;
        const key = `key-${(Math.imul(keyOf(index), 0x9e37_79b1) >>> 0).toString(16)}`;
        return { key, value: VALUE, timestamp: this.#firstMs + index };
      });
      await this.#producer.sendBatch("input", records);
    }
  }

  async command(library: Library, mode: "windows" | "totals"): Promise<readonly string[]> {
    const directory = this.#directory;
    if (library === "ottla") {
      const program = fileURLToPath(new URL("count.js", import.meta.url));
      return [
        process.execPath,
        `--max-old-space-size=${HEAP_MB}`,
        program,
        this.cluster.bootstrapServers.join(),
        library,
        directory,
        mode,
      ];
    }
    const jars = await installJars("kafka-streams", CACHE_DIRECTORY);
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
      library,
      directory,
      mode,
    ];
  }

  start(command: readonly string[]): void {
    this.#program = new LongRun(command, () => undefined);
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
  }

  /** Waits until the application has committed `count` input records, by default all. */
  async committed(library: Library, count = this.#sent): Promise<{ count: number; atMs: number }> {
    let last = { count: 0, atMs: performance.now() };
    while (last.count < count) {
      await sleep(POLL_MS);
      const offsets = await this.#admin.listGroupOffsets(library).catch((thrown: unknown) => {
        if (toOttlaError(thrown).code === "GROUP_ID_NOT_FOUND") return [];
        throw thrown;
      });
      const total = offsets.reduce((sum, { offset }) => sum + offset, 0);
      if (total > last.count) last = { count: total, atMs: performance.now() };
      if (performance.now() > last.atMs + STALL_MS) {
        throw new Error(`${library} stalled after ${total} records:\n${this.#program?.stderr}`);
      }
    }
    return last;
  }

  /** The application's peak resident memory, in MB. */
  peakMemory(): number {
    const status = readFileSync(`/proc/${this.#program?.pid}/status`, "utf8");
    return Number(/VmHWM:\s+(\d+) kB/.exec(status)?.[1]) / 1_000;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.kill(), this.#admin.close(), this.#producer.close()]);
    await this.cluster.stop();
    for (const signal of SIGNALS) process.off(signal, exit);
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
