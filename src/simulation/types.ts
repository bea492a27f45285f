/** What a test sees of a simulation. These are interfaces, so that the world stays out of the API. */
import type { RawRecord } from "../client/consumer/core/messages.ts";
import type { ClientEnvironment } from "../client/environment.ts";
import type {
  CrashOptions,
  HealOptions,
  InstanceOptions,
  KillBrokerOptions,
  ProcessOptions,
  StopOptions,
  UntilOptions,
} from "./options.ts";

/** Options for any client of the SDK. Pass all of them on, as in `{ ...clientOptions, groupId }`. */
export interface SimulatedClientOptions {
  readonly bootstrapServers: readonly string[];
  readonly environment: ClientEnvironment;
  /** 30,000 if the test has random faults, so that a new client outlasts them. */
  readonly connectTimeoutMs?: number;
}

/** What a process's function gets each time that the process starts. */
export interface ProcessContext {
  /** Connects a client through this process, so that it ends with the process. */
  readonly clientOptions: SimulatedClientOptions;
  /** The instance's name, such as "billing-0". It stays the same after a crash. */
  readonly name: string;
  /** The instance's number, from 0. */
  readonly instance: number;
  /** Aborts when the test calls `stop`. A crash does not abort it. */
  readonly signal: AbortSignal;
  /**
   * Calls `hook` once when this process crashes or otherwise ends, so that a fake can roll back. The
   * hook runs as code of the test, and may be async. Returns a function that removes the hook.
   */
  readonly onCrash: (hook: () => unknown) => () => void;
  /**
   * Wraps a callback that a shared fake will call, so that it runs as code of this process. Calls
   * wait while the process is frozen, and do nothing after it has ended.
   */
  readonly bind: <Args extends unknown[]>(
    callback: (...args: Args) => unknown,
  ) => (...args: Args) => unknown;
  /** Waits for virtual time. */
  readonly sleep: (ms: number) => Promise<void>;
}

/** The instances of one program. Each has its own machine, whose disk survives a crash. */
export interface SimulatedProcess {
  /** Ends the process as SIGKILL does, and starts it again after `downMs`. */
  crash(options?: CrashOptions): void;
  /** Suspends the process for `ms`, as a long garbage collection does. */
  freeze(ms: number, options?: InstanceOptions): void;
  /** Cuts the process off from the brokers, and returns a function that reconnects it. */
  isolate(options?: InstanceOptions): () => void;
  /** Aborts `signal`, and ends the process once its function has returned, or after 30 seconds. */
  stop(options?: StopOptions): Promise<void>;
  /** Starts the process if it is down. */
  start(options?: InstanceOptions): void;
}

/** One run of a test. All durations are virtual. */
export interface Simulation {
  /** The seed of this run. */
  readonly seed: number;
  /** The ids of the brokers, from 1. */
  readonly brokerIds: readonly number[];
  /** Options for the clients of the test itself, which never crashes. */
  readonly clientOptions: SimulatedClientOptions;
  /** Starts a process, which calls `main` at each start and lives on after `main` returns. */
  process(
    name: string,
    main: (context: ProcessContext) => unknown,
    options?: ProcessOptions,
  ): SimulatedProcess;
  /** Lets `ms` pass, with every heartbeat and timer on time. */
  runFor(ms: number): Promise<void>;
  /** Jumps ahead by `ms` at once, as if all machines had been suspended. */
  skip(ms: number): Promise<void>;
  /** Waits until `condition` returns a truthy value, or rejects after `timeoutMs`. */
  until(condition: () => unknown, options?: UntilOptions): Promise<void>;
  /**
   * Ends all faults, and waits until the cluster has recovered. Before that, random faults go on
   * while the processes' consumer groups and queues work off their backlog.
   */
  heal(options?: HealOptions): Promise<void>;
  /** Reads a topic's committed records, in order of partition and offset. */
  records(topic: string): Promise<RawRecord[]>;
  /** Adds a line to the timeline. */
  log(text: string): void;
  /** Returns the id of a partition's leader, or -1 if it has none. */
  leaderOf(topic: string, partition?: number): number;
  /** Returns whether the broker's process exists. */
  isRunning(id: number): boolean;
  /** Ends a broker as SIGKILL does. */
  killBroker(id: number, options?: KillBrokerOptions): Promise<void>;
  /** Shuts a broker down gracefully. */
  stopBroker(id: number): Promise<void>;
  /** Starts a stopped broker, and waits until it is unfenced. */
  startBroker(id: number): Promise<void>;
  /** Suspends a broker, which keeps its connections open. */
  freezeBroker(id: number): void;
  /** Resumes a frozen broker. */
  thawBroker(id: number): void;
  /** Deletes all data of a stopped broker. */
  wipeBroker(id: number): Promise<void>;
  /** Cuts a broker off from all other machines, and returns a function that reconnects it. */
  isolate(id: number): () => void;
  /** Lets the next send, commit or acknowledgement reach its broker, and loses the response. */
  loseNextResponse(): void;
}

/** A run that passed. */
export interface SeedResult {
  readonly seed: number;
  /** The virtual time that the test function took. */
  readonly virtualMs: number;
  /** The random faults that happened. */
  readonly faults: readonly string[];
  /**
   * The share of the work that was done before `heal` ended the random faults, from 0 to 1, or 0 if
   * none happened. It counts the records that processes commit or acknowledge. Without consumer
   * groups and queues, it counts sends and fetches.
   */
  readonly workUnderFaults: number;
  /** Equal for two runs with the same events and the same requests. */
  readonly traceHash: string;
}
