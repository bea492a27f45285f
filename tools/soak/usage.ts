/** Measures the memory and the open files of a broker. Linux only. */
import { existsSync, readdirSync, readFileSync, readlinkSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { eventually } from "../support/eventually.ts";

const MIB = 1024 * 1024;

export interface Usage {
  readonly rssMiB: number;
  /** The JavaScript heap and the buffers that it holds. */
  readonly heapMiB: number;
  readonly files: number;
  readonly filesByKind: ReadonlyMap<string, number>;
}

/** The arguments of a broker's `node` process that `measure` needs. */
export function probeArguments(directory: string, collectsGarbage: boolean): string[] {
  const probe = new URL("./probe.js", import.meta.url);
  probe.searchParams.set("directory", directory);
  return [`--import=${probe.href}`, ...(collectsGarbage ? ["--expose-gc"] : [])];
}

export async function measure(pid: number, directory: string): Promise<Usage> {
  // Listed first, because a garbage collection closes the file handles that were leaked.
  const kinds = openFiles(pid).map(kindOf);
  const filesByKind = new Map<string, number>();
  kinds.sort((left, right) => left.localeCompare(right));
  for (const kind of kinds) filesByKind.set(kind, (filesByKind.get(kind) ?? 0) + 1);

  const file = join(directory, `memory-${pid}.json`);
  rmSync(file, { force: true });
  process.kill(pid, "SIGUSR2");
  await eventually(`process ${pid} reports its memory`, () => existsSync(file));
  const { external, heapUsed, rss } = JSON.parse(readFileSync(file, "utf8")) as NodeJS.MemoryUsage;
  const heapMiB = (heapUsed + external) / MIB;
  return { rssMiB: rss / MIB, heapMiB, files: kinds.length, filesByKind };
}

function openFiles(pid: number): string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((descriptor) => {
    try {
      return [readlinkSync(`/proc/${pid}/fd/${descriptor}`)];
    } catch {
      // It was closed after the listing.
      return [];
    }
  });
}

/** Such as `socket`, `pipe`, `N.ldb` or `MANIFEST-N`. */
function kindOf(target: string): string {
  if (target.endsWith(" (deleted)")) return "deleted";
  if (!target.startsWith("/")) return target.replace(/:.*/, "");
  return basename(target).replace(/\d+/g, "N");
}
