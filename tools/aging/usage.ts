/** Measures what the brokers, the clients and the object store use. Linux only. */
import { existsSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Cluster } from "../../src/testing/index.ts";
import { eventually } from "../support/eventually.ts";
import { add, type Counts, sumRemains, temporaryNameIn } from "./counts.ts";
import { measureMemory } from "./memory.ts";

/** Counts by their owner, such as `broker 1`. */
export type Sample = Record<string, Counts>;

/** The arguments of a broker's `node` process that `measure` needs. */
export function probeArguments(directory: string): string[] {
  const probe = new URL("./probe.js", import.meta.url);
  probe.searchParams.set("directory", directory);
  return [`--import=${probe.href}`];
}

/** Descriptors are counted before memory, because a garbage collection closes leaked file handles. */
export async function measure(cluster: Cluster, expiredRound: number): Promise<Sample> {
  const sample: Sample = {};
  for (const id of cluster.brokerIds) {
    const pid = cluster.pidOf(id);
    if (pid === undefined) throw new Error(`broker ${id} has exited:\n${cluster.logOf(id, 20)}`);
    sample[`broker ${id}`] = {
      ...countFiles(cluster.logDirsOf(id)[0] as string, placeOf),
      ...countDescriptors(pid),
      ...(await askProbe(pid, cluster.directory)),
      ...(await countSeries(cluster.httpUrlOf(id))),
    };
  }
  sample["clients"] = {
    ...countFiles(join(cluster.directory, "streams"), () => "streams state"),
    ...countDescriptors(process.pid),
    ...measureMemory(),
  };
  sample["cluster"] = {
    ...countFiles(fileURLToPath(cluster.objectStoreUrl), () => "object store"),
    ...countFiles(join(cluster.directory, "database"), () => "long-open database"),
  };
  for (const [owner, counts] of Object.entries(sample))
    sample[owner] = sumRemains(counts, expiredRound);
  return sample;
}

/** The topic of a path in a log directory, or else its first part. */
function placeOf(path: string): string {
  const topic = /^logs\/([^/]+)-\d+\./.exec(path)?.[1];
  return temporaryNameIn(path) ?? topic ?? (path.split("/")[0] || "the log directory");
}

/** A directory counts as a file, because it takes an inode too. */
function countFiles(root: string, place: (path: string) => string): Counts {
  const counts: Counts = {};
  const visit = (path: string): void => {
    const stats = statSync(join(root, path));
    const name = basename(path);
    add(counts, `${name.endsWith(".ldb") ? "tables" : "other files"} in ${place(path)}`);
    if (stats.isDirectory()) {
      for (const child of readdirSync(join(root, path))) unlessGone(() => visit(join(path, child)));
    } else {
      const kind = /^(MANIFEST|LOG$)/.exec(name)?.[0] ?? "data";
      add(counts, `${kind} bytes in ${place(path)}`, stats.size);
    }
  };
  visit("");
  return counts;
}

function countDescriptors(pid: number): Counts {
  const counts: Counts = {};
  for (const descriptor of readdirSync(`/proc/${pid}/fd`)) {
    unlessGone(() => {
      const target = readlinkSync(`/proc/${pid}/fd/${descriptor}`);
      const file = target.endsWith(" (deleted)") ? "deleted files" : "files";
      add(counts, `descriptors of ${target.startsWith("/") ? file : "sockets and pipes"}`);
    });
  }
  return counts;
}

/** A running broker may remove a file after it was listed. */
function unlessGone(read: () => void): void {
  try {
    read();
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== "ENOENT") throw thrown;
  }
}

async function askProbe(pid: number, directory: string): Promise<Counts> {
  const file = join(directory, `memory-${pid}.json`);
  rmSync(file, { force: true });
  process.kill(pid, "SIGUSR2");
  await eventually(`process ${pid} reports its memory`, () => existsSync(file));
  return JSON.parse(readFileSync(file, "utf8")) as Counts;
}

async function countSeries(origin: string): Promise<Counts> {
  const response = await fetch(`${origin}/metrics`, { headers: { connection: "close" } });
  if (!response.ok) throw new Error(`GET /metrics returned ${response.status}`);
  const counts: Counts = {};
  for (const line of (await response.text()).match(/^\w.*/gm) ?? []) {
    add(counts, `metric series with ${temporaryNameIn(line) ?? "lasting"} labels`);
  }
  return counts;
}
