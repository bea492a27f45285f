/**
 * A broker in a child process, as used by `ottla dev`, `ottla broker --processes` and
 * `ottla/testing`. The child leads its own process group, so that Ctrl-C reaches only the supervisor.
 * It exits when the IPC channel closes, so that it never outlives a killed parent.
 */

import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { PRIVATE_DIRECTORY_MODE, PRIVATE_FILE_MODE } from "../adapters/disk/private-files.ts";
import { nodeExecutable } from "../adapters/system/node-executable.ts";
import { PACKAGE_ROOT } from "../adapters/system/package-root.ts";
import { isErrorCode, OttlaError } from "../core/model/errors.ts";
import type { BrokerId } from "../core/model/ids.ts";
import { isBrokerVariable } from "./environment.ts";
import { formatProperties } from "./local-cluster.ts";
import { knownNodeFlags, NODE_FLAGS } from "./node-flags.ts";
import { THREAD_POOL_SIZE } from "./thread-pool.ts";

/** Checked at the first start, for all later ones. */
let nodeFlags: readonly string[] | undefined;

/** Brokers always run the built code, because the package has no sources. */
const COMMAND_FILE = join(PACKAGE_ROOT, "dist", "cli", "ottla.cjs");
const LOG_NAME = "broker.log";
const LOG_FILE_BYTES = 16 * 1024 * 1024;

/** Messages from a broker to its parent process. */
export type BrokerMessage =
  | { readonly type: "ready" }
  | { readonly type: "failed"; readonly code: string; readonly message: string };

/** Messages from the parent to a broker. They stand in for signals, which Windows lacks. */
export type ParentMessage =
  { readonly type: "stop" } | { readonly type: "freeze"; readonly whileExists: string };

export interface BrokerProcessOptions {
  readonly id: BrokerId;
  /** Holds `broker.properties` and `broker.log`. It is created if missing. */
  readonly directory: string;
  readonly properties: ReadonlyMap<string, string>;
  /** For `node` itself, before the script. Default: none. */
  readonly nodeArguments?: readonly string[];
}

export interface BrokerExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class BrokerProcess {
  readonly id: BrokerId;
  readonly pid: number;
  /** The output of this broker, including earlier runs. Undefined if it shares the parent's output. */
  readonly logFile: string | undefined;
  /** Settles when the broker is registered and unfenced. Rejects if it exits first. */
  readonly ready: Promise<void>;
  /** Never rejects. */
  readonly exited: Promise<BrokerExit>;
  readonly #child: ChildProcess;
  readonly #frozenFile: string | undefined;
  #exit: BrokerExit | undefined;
  #refusal: OttlaError | undefined;

  private constructor(id: BrokerId, child: ChildProcess, directory?: string) {
    this.id = id;
    this.#child = child;
    this.#frozenFile = directory && join(directory, "frozen");
    this.pid = child.pid as number;
    this.logFile = directory && join(directory, LOG_NAME);
    this.exited = new Promise((resolve) => {
      child.once("exit", (code, signal) => {
        this.#exit = { code, signal };
        resolve(this.#exit);
      });
    });
    this.ready = new Promise((resolve, reject) => {
      child.on("message", (message: BrokerMessage) => {
        if (message.type === "ready") resolve();
        else if (message.type === "failed") this.#refusal = refusalOf(id, message);
      });
      this.exited.then((exit) => reject(this.#refusal ?? this.#ended(exit)), reject);
    });
    // Callers that await readiness see the failure, but awaiting it is optional.
    this.ready.catch(() => undefined);
  }

  /** Throws if the operating system cannot spawn the process. */
  static start(options: BrokerProcessOptions): BrokerProcess {
    mkdirSync(options.directory, { recursive: true, mode: PRIVATE_DIRECTORY_MODE });
    const configFile = join(options.directory, "broker.properties");
    // Settings can hold secrets, and an existing file would keep its mode.
    rmSync(configFile, { force: true });
    writeFileSync(configFile, formatProperties(options.properties), { mode: PRIVATE_FILE_MODE });
    const logFile = join(options.directory, LOG_NAME);
    setLargeLogAside(logFile);
    const log = openSync(logFile, "a");
    try {
      // The file is the complete configuration, so the parent's broker settings must not apply.
      const env = Object.entries(process.env).filter(([name]) => !isBrokerVariable(name));
      const child = spawnBroker(options, ["--config", configFile, "--exit-with-parent"], {
        stdio: ["ignore", log, log, "ipc"],
        env: Object.fromEntries(env),
      });
      return new BrokerProcess(options.id, child, options.directory);
    } finally {
      closeSync(log);
    }
  }

  /** The broker asks for its configuration over `channel`, and writes to this process's output. */
  static startSupervised(id: BrokerId, nodeArguments: readonly string[]): BrokerProcess {
    const child = spawnBroker({ id, nodeArguments }, ["--supervised"], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
      serialization: "advanced",
      env: { ...process.env, OTTLA_PROCESSES: undefined },
    });
    return new BrokerProcess(id, child);
  }

  get channel(): Pick<ChildProcess, "on" | "send"> {
    return this.#child;
  }

  /** The startup error that the broker reported, if any. */
  get refusal(): OttlaError | undefined {
    return this.#refusal;
  }

  get running(): boolean {
    return this.#exit === undefined;
  }

  /** Sends a signal to this process, if it still runs. */
  kill(signal: NodeJS.Signals): void {
    if (this.running) this.#child.kill(signal);
  }

  /** The broker keeps its connections open, but does not respond until `thaw`. */
  freeze(): void {
    if (process.platform === "win32" && this.#frozenFile !== undefined) {
      writeFileSync(this.#frozenFile, "");
      this.#tell({ type: "freeze", whileExists: this.#frozenFile });
    } else this.kill("SIGSTOP");
  }

  thaw(): void {
    if (process.platform === "win32" && this.#frozenFile !== undefined)
      rmSync(this.#frozenFile, { force: true });
    else this.kill("SIGCONT");
  }

  /** Asks for a controlled shutdown; after `timeoutMs` the broker is killed. */
  async stop(timeoutMs: number): Promise<BrokerExit> {
    this.#tell({ type: "stop" });
    const timer = setTimeout(() => this.kill("SIGKILL"), timeoutMs);
    try {
      return await this.exited;
    } finally {
      clearTimeout(timer);
    }
  }

  /** The last lines of the log file, for error messages. */
  logTail(linesCount: number): string {
    if (this.logFile === undefined) return "";
    return readFileSync(this.logFile, "utf8").trimEnd().split("\n").slice(-linesCount).join("\n");
  }

  /** The channel fails only if the broker has exited, which `exited` reports. */
  #tell(message: ParentMessage): void {
    this.#child.send(message, () => undefined);
  }

  #ended(exit: BrokerExit): OttlaError {
    const how = exit.signal === null ? `with exit code ${exit.code}` : `on ${exit.signal}`;
    const tail = this.logFile ? `; the end of ${this.logFile}:\n${this.logTail(10)}` : "";
    return new OttlaError(
      "BROKER_NOT_AVAILABLE",
      `broker ${this.id} exited ${how} before it was ready${tail}`,
    );
  }
}

function refusalOf(
  id: BrokerId,
  message: Extract<BrokerMessage, { readonly type: "failed" }>,
): OttlaError {
  const code = isErrorCode(message.code) ? message.code : "UNKNOWN_SERVER_ERROR";
  return new OttlaError(code, `broker ${id}: ${message.message}`);
}

/** Rotates a large log from earlier runs to `broker.log.1`, replacing any older one. */
function setLargeLogAside(logFile: string): void {
  if (existsSync(logFile) && statSync(logFile).size > LOG_FILE_BYTES) {
    renameSync(logFile, `${logFile}.1`);
  }
}

/**
 * glibc gives every thread its own malloc arena, and each arena retains freed memory. Limiting the
 * arenas saves about 20 MB per broker at the same speed. glibc reads the variable at process start, and
 * other C libraries ignore it.
 */
const MALLOC_ARENA_MAX = "2";

function spawnBroker(
  { id, nodeArguments = [] }: Pick<BrokerProcessOptions, "id" | "nodeArguments">,
  words: readonly string[],
  options: SpawnOptions,
): ChildProcess {
  const execPath = nodeExecutable();
  const { argv, argv0, env, execArgv, platform } = process;
  nodeFlags ??= knownNodeFlags(NODE_FLAGS, { argv, argv0, env, execArgv, execPath, platform });
  const child = spawn(
    execPath,
    [...nodeFlags, ...nodeArguments, COMMAND_FILE, "broker", ...words],
    {
      ...options,
      detached: true,
      env: { UV_THREADPOOL_SIZE: THREAD_POOL_SIZE, MALLOC_ARENA_MAX, ...options.env },
    },
  );
  child.on("error", () => undefined);
  if (child.pid !== undefined) return child;
  throw new OttlaError("UNKNOWN_SERVER_ERROR", `broker ${id} could not be started`);
}
