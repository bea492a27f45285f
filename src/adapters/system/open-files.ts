/** The process's limit on file descriptors, and how a broker divides it. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";

/** A broker refuses to start with a lower limit. */
export const OPEN_FILES_LEAST = 128;
/** For Node, its threads, other brokers and the metadata. */
const FIXED_COUNT = 64;
/** LevelDB keeps tables open with up to this share of the limit. */
const TABLES_SHARE = 1 / 5;
/** The lock, the manifest, the write-ahead log, the text log and the value file. */
const FILES_PER_STORE = 5;
/** Compaction and moves need several databases at once. */
const STORES_LEAST_COUNT = 8;
/** What clients leave to the broker, besides the tables. The most is enough for a full segment pool. */
const RESERVED_COUNT = { least: 128, most: 5_400 } as const;

export interface OpenFilesBudget {
  readonly connectionsCount: number;
  /** Segment databases. Infinite if the limit is high enough for all that the pool keeps open. */
  readonly storesCount: number;
  /** Files that are open for one operation. */
  readonly briefCount: number;
}

/** A log that cannot open a file takes its replica offline, so each use of descriptors has a share. */
export function openFilesBudget(limit: number = openFilesLimit()): OpenFilesBudget {
  const { least, most } = RESERVED_COUNT;
  const shared = Math.floor(limit * (1 - TABLES_SHARE));
  const briefCount = Math.min(64, Math.ceil(limit / 64));
  if (shared - most >= limit / 2)
    return { connectionsCount: shared - most, storesCount: Number.POSITIVE_INFINITY, briefCount };
  const connectionsCount = Math.floor(Math.max(limit / 8, Math.min(limit / 2, shared - least)));
  const forStores = shared - connectionsCount - FIXED_COUNT - briefCount;
  const storesCount = Math.max(STORES_LEAST_COUNT, Math.floor(forStores / FILES_PER_STORE));
  return { connectionsCount, storesCount, briefCount };
}

let ownLimit: number | undefined;

/** Infinite if there is none. Node has already raised the soft limit as far as it can. */
export function openFilesLimit(): number {
  ownLimit ??= Number(limitInProc() ?? limitInShell()) || Number.POSITIVE_INFINITY;
  return ownLimit;
}

function limitInProc(): string | undefined {
  try {
    return /^Max open files\s+(\w+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
  } catch {
    return undefined;
  }
}

/** macOS has no /proc. Node's diagnostic report has the limit, but can wait for DNS. */
function limitInShell(): string | undefined {
  if (process.platform === "win32") return undefined;
  try {
    return execFileSync("/bin/sh", ["-c", "ulimit -n"], { encoding: "utf8", stdio: "pipe" });
  } catch {
    return undefined;
  }
}
