/** A machine that runs one instance of a user's program, and restarts it as a supervisor would. */
import { EventEmitter } from "node:events";
import { bootstrapServers } from "../cluster/broker-settings.ts";
import {
  type CrashOptions,
  checkFunction,
  duration,
  type ProcessOptions,
  type StopOptions,
} from "../options.ts";
import { timelineDiagnostics } from "../report/client-events.ts";
import { messageOf } from "../report/outcome.ts";
import { seconds } from "../report/timeline.ts";
import { bindTo, type Guest, runAs, runOutside } from "../sandbox/guest.ts";
import { simEnvironment } from "../transport/sim-environment.ts";
import type { ProcessContext } from "../types.ts";
import { SimNode } from "../world/sim-node.ts";
import { createIncarnation } from "../world/sim-ports.ts";
import type { SimEvent } from "../world/world.ts";
import type { Stage } from "./stage.ts";

export interface Program extends ProcessOptions {
  readonly name: string;
  readonly instance: number;
  readonly main: (context: ProcessContext) => unknown;
}

const REGISTRY_LATENCY_MS = 2;
/** Random faults can follow each other, and together outlast the default of 5 s. */
const CONNECT_TIMEOUT_MS = 30_000;
const RESTART_MS = 1_000;
const STOP_TIMEOUT_MS = 30_000;

/** Runs each event of its process as the guest's code. */
class GuestNode extends SimNode {
  guest: Guest | undefined;
  /** The real process's, before this node's current event. */
  #before: { readonly exitCode: typeof process.exitCode } | undefined;

  /** Called after each event, because `process.exitCode` cannot be replaced. */
  checkExitCode(): void {
    const before = this.#before;
    this.#before = undefined;
    if (before === undefined || before.exitCode === process.exitCode) return;
    const code = Number(process.exitCode ?? 0);
    process.exitCode = before.exitCode;
    if (code !== 0) this.guest?.onError(`It set process.exitCode to ${code}.`);
  }

  override take(event: SimEvent): void {
    this.#before = { exitCode: process.exitCode };
    runAs(this.guest as Guest, () => super.take(event));
  }
}

export class Machine {
  readonly name: string;
  readonly crashes: boolean;
  readonly node: GuestNode;
  readonly #stage: Stage;
  readonly #program: Program;
  /** Asks the current process to end. */
  #terminate: (osSignal: StopOptions["signal"]) => void = () => {};
  #isStopped = false;
  readonly #crashHooks = new Set<() => unknown>();

  constructor(stage: Stage, program: Program) {
    const { world } = stage;
    const { name } = program;
    this.name = name;
    this.crashes = program.crashes ?? true;
    this.node = new GuestNode({ world, name, prng: world.prng.fork(name) });
    this.#stage = stage;
    this.#program = program;
    stage.attach(this.node);
    world.observers.push(() => {
      this.node.checkExitCode();
      const { guest } = this.node;
      if (guest?.pendingExit) guest.onEscape(guest.pendingExit);
    });
    this.node.onEnd.push(() => {
      this.cleanUp();
      for (const hook of this.#crashHooks) stage.runAsTest(hook);
      this.#crashHooks.clear();
    });
  }

  cleanUp(): void {
    for (const cleanup of this.node.guest?.cleanups.splice(0) ?? []) runOutside(cleanup);
  }

  start(): void {
    if (this.node.incarnation !== undefined) return;
    this.#isStopped = false;
    const guest = this.#boot();
    const { clientOptions, incarnation, ports } = guest;
    const { instance, main, name } = this.#program;
    const stopping = new AbortController();
    const { signal } = stopping;
    const sleep = async (ms: number): Promise<void> => {
      guest.onWait(duration(ms, "ms"));
      await ports.timers.sleep(ms);
    };
    const onCrash: ProcessContext["onCrash"] = (hook) => {
      checkFunction("hook", hook);
      const entry = (): unknown => hook();
      if (incarnation.alive) this.#crashHooks.add(entry);
      else this.#stage.runAsTest(entry);
      return () => void this.#crashHooks.delete(entry);
    };
    const bind: ProcessContext["bind"] = (callback) => {
      checkFunction("callback", callback);
      return bindTo(guest, callback);
    };
    const run = async (): Promise<void> => {
      try {
        await main({ bind, clientOptions, name, instance, onCrash, signal, sleep });
      } catch (thrown) {
        if (!(signal.aborted && isAbort(thrown))) guest.onError(thrown);
      }
    };
    const exit = (how: string): void => {
      guest.log(how);
      if (incarnation.alive) this.node.exit();
    };
    let returned: Promise<void> | undefined;
    this.node.guest = guest;
    guest.log(incarnation.boot === 1 ? "starts" : "starts again");
    incarnation.later(0, "compute", "main", () => {
      returned = run();
    });
    this.#terminate = (osSignal) => {
      guest.log("is asked to stop");
      incarnation.later(0, "compute", "stop", () => {
        stopping.abort();
        // Such a listener ends the process itself.
        if (osSignal !== undefined && guest.events.emit(osSignal, osSignal)) return;
        void returned?.then(() => exit("has stopped"));
      });
      this.#stage.afterRunning(STOP_TIMEOUT_MS, () => exit("is killed, because it did not stop"));
    };
  }

  /** Starts the process unless the test has stopped it. */
  recover(): void {
    if (!this.#isStopped) this.start();
  }

  stop(osSignal: StopOptions["signal"]): void {
    this.#isStopped = true;
    this.#terminate(osSignal);
  }

  crash({ downMs = RESTART_MS, powerLoss, wipe }: CrashOptions): void {
    const { guest } = this.node;
    if (powerLoss) this.node.losePower();
    else this.node.crash();
    if (wipe) this.node.disk.wipe();
    this.#stage.afterRunning(downMs, () => {
      if (this.node.guest === guest) this.recover();
    });
  }

  freeze(ms: number): void {
    const { node } = this;
    if (node.incarnation === undefined) return;
    node.pause();
    this.#stage.cluster.network.nodePaused(node);
    const { pausesCount } = node;
    this.#stage.afterRunning(ms, () => {
      if (node.pausesCount === pausesCount) this.#stage.thaw(node);
    });
  }

  #boot(): Guest {
    const stage = this.#stage;
    const { name, node } = this;
    const { incarnation, ports } = createIncarnation(node, stage.cluster.network);
    const log = (text: string): void => {
      if (incarnation.alive) stage.timeline.add(name, text);
    };
    const isProcess = name !== "test";
    const diagnostics = timelineDiagnostics(log, (event) =>
      stage.workload.noteAssignment(name, event),
    );
    const guest: Guest = {
      isProcess,
      cleanups: [],
      events: new EventEmitter(),
      ranInEvent: -1,
      incarnation,
      ports,
      clientOptions: {
        bootstrapServers: bootstrapServers({ brokersCount: stage.cluster.brokers.length }),
        environment: { ...simEnvironment(ports), diagnostics },
        ...(stage.hasOutages && { connectTimeoutMs: CONNECT_TIMEOUT_MS }),
      },
      prng: node.prng.fork("guest"),
      log,
      onWait: (ms) => {
        if (incarnation.alive)
          stage.step({ type: "wait", machine: name, text: `begins to wait for ${seconds(ms)}` });
      },
      askRegistry: async (...request) => {
        await ports.timers.sleep(REGISTRY_LATENCY_MS);
        return await runOutside(() => stage.registry.answer(...request));
      },
      onExit: (code, error) => {
        if (!incarnation.alive) return;
        if (!isProcess || code !== 0) guest.onError(error);
        else {
          log(`exits with code ${code}`);
          this.#isStopped = true;
          node.crash();
        }
      },
      onEscape: (error) => stage.fail(name, error, true),
      onError: (thrown) => {
        guest.pendingExit = undefined;
        if (!incarnation.alive) return;
        if (this.#program.restartOnError) {
          stage.timeline.add(name, `exits with an error: ${messageOf(thrown)}`);
          this.crash({});
        } else stage.fail(name, thrown);
      },
    };
    return guest;
  }
}

/** How the SDK and Node end a call whose signal has aborted. */
function isAbort(thrown: unknown): boolean {
  const { code, name } = (thrown ?? {}) as { readonly code?: unknown; readonly name?: unknown };
  return code === "ABORTED" || name === "AbortError";
}
