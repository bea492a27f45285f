/** BullMQ's deduplicated `add`, and the processor time of its Redis. */
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { peersHome } from "../../peers/toolchain.ts";
import { startBullMq } from "../../workloads/jobs/bullmq.ts";
import { processSeconds } from "../../workloads/processor.ts";

export interface AdditionsQueue {
  add(
    name: string,
    data: object,
    options: { readonly deduplication: { readonly id: string; readonly ttl: number } },
  ): Promise<unknown>;
  count(): Promise<number>;
  close(): Promise<void>;
}

export interface Additions extends AsyncDisposable {
  open(name: string): AdditionsQueue;
  seconds(): number;
}

export async function startAdditions(): Promise<Additions> {
  const peer = await startBullMq();
  const { pid, port } = startedRedis();
  const version = /BullMQ ([\d.]+)/.exec(peer.versions)?.[1];
  const folder = readdirSync(peersHome()).find((name) => name.startsWith(`bullmq-${version}-`));
  const { Queue } = createRequire(join(peersHome(), `${folder}`, "package.json"))("bullmq") as {
    readonly Queue: new (name: string, options: object) => AdditionsQueue;
  };
  return {
    open: (name) => new Queue(name, { connection: { host: "127.0.0.1", port } }),
    seconds: () => processSeconds(pid),
    [Symbol.asyncDispose]: () => Promise.resolve(peer[Symbol.asyncDispose]()),
  };
}

/** Redis puts its address into the title of its process. */
function startedRedis(): { readonly pid: number; readonly port: number } {
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, "utf8");
  for (const pid of children.match(/\d+/g) ?? []) {
    const title = readFileSync(`/proc/${pid}/cmdline`, "utf8");
    const port = /redis-server 127\.0\.0\.1:(\d+)/.exec(title)?.[1];
    if (port !== undefined) return { pid: Number(pid), port: Number(port) };
  }
  throw new Error("this process has not started Redis");
}
