/** BullMQ on a Redis that fsyncs every write. Both are installed into the peers' directory. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "../../../tools/support/eventually.ts";
import { peersHome } from "../../peers/toolchain.ts";
import {
  BATCH_JOBS,
  MIXED,
  type MixedJob,
  type OpenMixed,
  type OpenQueue,
  PAYLOAD,
  type PlainQueue,
} from "./load.ts";

const BULLMQ_VERSION = "6.9.14";
const IOREDIS_VERSION = "6.2.0";
const HOST = "127.0.0.1";
const INSTALL = { stdio: "ignore", timeout: 300_000 } as const;

interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: unknown, options: object): Promise<unknown>;
    count(): Promise<number>;
    addBulk(jobs: readonly object[]): Promise<unknown>;
    close(): Promise<void>;
  };
  readonly Worker: new <Data = MixedJob>(
    name: string,
    handler: (job: { readonly data: Data }) => Promise<void>,
    options: object,
  ) => { on(event: "completed", listener: () => void): void; close(force?: true): Promise<void> };
}

export interface BullMqPeer extends AsyncDisposable {
  readonly versions: string;
  readonly redisPid: number;
  /** A new queue with BullMQ's own interface, and no worker. */
  openBare(): InstanceType<BullMq["Queue"]>;
  readonly open: OpenQueue;
  readonly openMixed: OpenMixed;
  openPlain<Job>(): PlainQueue<Job>;
}

export async function startBullMq(): Promise<BullMqPeer> {
  const { Queue, Worker } = installBullMq();
  const program = redisProgram();
  const port = await freePort();
  const directory = mkdtempSync(join(tmpdir(), "ottla-bench-redis-"));
  const settings = {
    bind: HOST,
    port: `${port}`,
    dir: directory,
    appendonly: "yes",
    appendfsync: "always",
    // Snapshots and rewrites would only cost Redis time.
    save: "",
    "auto-aof-rewrite-percentage": "0",
  };
  const flags = Object.entries(settings).flatMap(([key, value]) => [`--${key}`, value]);
  const redis = spawn(program, flags, { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(redis, "exit");
  const kill = (): boolean => redis.kill("SIGKILL");
  process.once("exit", kill);
  let log = "";
  redis.stdout.on("data", (chunk: Buffer) => {
    log += chunk.toString();
  });
  await eventually("Redis accepts connections", () => log.includes("Ready to accept"));
  const connection = { host: HOST, port, enableAutoPipelining: true };
  let queuesCount = 0;
  return {
    versions: `BullMQ ${BULLMQ_VERSION}, Redis ${/version=([\d.]+)/.exec(log)?.[1]}`,
    redisPid: redis.pid as number,
    openBare: () => new Queue(`jobs-${++queuesCount}`, { connection: { host: HOST, port } }),
    open: async (concurrency, onDone) => {
      const name = `jobs-${++queuesCount}`;
      const queue = new Queue(name, { connection });
      const worker = new Worker(name, async () => undefined, { connection, concurrency });
      worker.on("completed", onDone);
      const job = { name: "job", data: PAYLOAD, opts: { removeOnComplete: true } };
      return {
        addBatch: () => queue.addBulk(Array.from({ length: BATCH_JOBS }, () => job)),
        [Symbol.asyncDispose]: async () => {
          await Promise.all([worker.close(), queue.close()]);
        },
      };
    },
    openMixed: async (work, onDone) => {
      const { attempts, backoffMs: delay, concurrency, workers: length } = MIXED;
      const name = `jobs-${++queuesCount}`;
      const queue = new Queue(name, { connection });
      const workers = Array.from(
        { length },
        () => new Worker(name, ({ data }) => work(data), { connection, concurrency }),
      );
      for (const worker of workers) worker.on("completed", onDone);
      const opts = { removeOnComplete: true, attempts, backoff: { type: "fixed", delay } };
      return {
        add: (jobs) => queue.addBulk(jobs.map((data) => ({ name: "job", data, opts }))),
        [Symbol.asyncDispose]: async () => {
          await Promise.all([...workers, queue].map((each) => each.close()));
        },
      };
    },
    openPlain: <Job>(): PlainQueue<Job> => {
      const name = `jobs-${++queuesCount}`;
      // Auto-pipelining would delay each lone command by a turn of the event loop.
      const options = { connection: { host: HOST, port } };
      const queue = new Queue(name, options);
      let worker: InstanceType<BullMq["Worker"]> | undefined;
      return {
        add: (job) => queue.add("job", job, { removeOnComplete: true }),
        work: (handler) => {
          worker = new Worker<Job>(name, ({ data }) => handler(data), options);
        },
        [Symbol.asyncDispose]: async () => {
          await Promise.all([worker?.close(true), queue.close()]);
        },
      };
    },
    [Symbol.asyncDispose]: async () => {
      process.off("exit", kill);
      kill();
      await exited;
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

function installBullMq(): BullMq {
  const cwd = join(peersHome(), `bullmq-${BULLMQ_VERSION}-${IOREDIS_VERSION}`);
  if (!existsSync(join(cwd, "done"))) {
    mkdirSync(cwd, { recursive: true });
    writeFileSync(join(cwd, "package.json"), JSON.stringify({ private: true }));
    const packages = [`bullmq@${BULLMQ_VERSION}`, `ioredis@${IOREDIS_VERSION}`];
    execFileSync("npm", ["install", "--no-audit", ...packages], { cwd, ...INSTALL });
    writeFileSync(join(cwd, "done"), "");
  }
  return createRequire(join(cwd, "package.json"))("bullmq") as BullMq;
}

function redisProgram(): string {
  const prefix = join(peersHome(), "redis");
  const program = process.env["REDIS_SERVER"] || join(prefix, "bin", "redis-server");
  if (existsSync(program)) return program;
  try {
    const create = ["create", "-y", "-p", prefix, "-c", "conda-forge", "redis-server"];
    execFileSync("micromamba", create, INSTALL);
  } catch (cause) {
    throw new Error("set REDIS_SERVER to the path of redis-server, or install micromamba", {
      cause,
    });
  }
  return join(prefix, "bin", "redis-server");
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, HOST);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
