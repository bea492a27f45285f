/** The V8 flags that a broker runs with. */
import { spawnSync } from "node:child_process";

/**
 * `--external-memory-accounted-in-global-limit`: V8 otherwise starts a full collection whenever buffers
 * have grown by 64 MB, which the batches in the tail caches do all the time. That costs a fifth of the
 * CPU of bulk writes. With this flag, buffers and the heap have one limit.
 *
 * `--initial-old-space-size`: that limit is at least twice this size, so a broker with a small heap
 * frees most buffers by scavenging. Garbage can fill it, so it must fit `MEMORY_LEAST_BYTES`.
 *
 * `--max-semi-space-size`: the requests in flight should end before their second scavenge, which would
 * move them and their buffers to the old generation. Node allows far more by default, which
 * would stay resident.
 *
 * `--no-allocation-site-pretenuring`: after many small batches, V8 starts to allocate some objects
 * directly in the old generation. The buffers of large batches then stay until a full collection,
 * and bulk writes cost about 30 % more CPU.
 *
 * `--no-concurrent-array-buffer-sweeping`: freeing the buffers after a scavenge is too short a task for
 * another thread. The event loop would wait for it, and it has a low priority (`v8-threads.ts`).
 *
 * `--no-memory-reducer`: see `resting-heap.ts`.
 */
export const NODE_FLAGS: readonly string[] = [
  "--initial-old-space-size=128",
  "--external-memory-accounted-in-global-limit",
  "--max-semi-space-size=16",
  "--no-allocation-site-pretenuring",
  "--no-concurrent-array-buffer-sweeping",
  "--no-memory-reducer",
];

const CHECK_TIMEOUT_MS = 10_000;

/** The parts of `process` that a restart needs. */
export interface NodeProcess {
  readonly execPath: string;
  readonly argv0: string;
  readonly execArgv: readonly string[];
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly platform: string;
  /** Set if the parent opened an IPC channel. */
  readonly send?: unknown;
  /** Windows has none. */
  execve?(file: string, args: readonly string[], env: NodeJS.ProcessEnv): void;
}

/** The flags that this process lacks. A value that the operator chose is kept. */
export function missingNodeFlags(node: NodeProcess = process): readonly string[] {
  const given = [...node.execArgv, node.env["NODE_OPTIONS"] ?? ""].join(" ").replaceAll("_", "-");
  return NODE_FLAGS.filter((flag) => !given.includes(flag.replace(/^--(no-)?|=.*$/g, "")));
}

/**
 * The flags that this Node knows. V8 drops flags between versions, and Node does not start with an
 * unknown one. Only Node itself can tell, which takes about 7 ms.
 */
export function knownNodeFlags(
  flags: readonly string[],
  node: NodeProcess = process,
): readonly string[] {
  const env = { ...node.env, NODE_OPTIONS: "" };
  const options = { env, encoding: "utf8", timeout: CHECK_TIMEOUT_MS } as const;
  const { status, stderr } = spawnSync(node.execPath, [...flags, "--version"], options);
  if (status === 0 || status === null) return flags;
  const known = flags.filter((flag) => !stderr.includes(flag));
  return known.length < flags.length ? known : [];
}

/**
 * V8 reads heap flags only at startup, so this replaces the process with one that has them. The
 * process id stays the same. Returns if no flag is missing or the process cannot be replaced.
 */
export function restartWithNodeFlags(node: NodeProcess = process): void {
  const missing = missingNodeFlags(node);
  // Windows has no execve, and an IPC channel would not survive it.
  if (missing.length === 0 || node.platform === "win32" || node.send !== undefined) return;
  if (node.execve === undefined) return;
  const added = knownNodeFlags(missing, node);
  if (added.length === 0) return;
  const args = [node.argv0, ...added, ...node.execArgv, ...node.argv.slice(1)];
  node.execve(node.execPath, args, node.env);
}
