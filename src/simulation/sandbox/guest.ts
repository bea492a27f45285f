/** Which simulated process the running code belongs to. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { EventEmitter } from "node:events";
import type { Prng } from "../../core/base/prng.ts";
import type { Ports } from "../../ports/ports.ts";
import type { SimulatedClientOptions } from "../types.ts";
import type { Incarnation } from "../world/sim-node.ts";

/** A user's process from its start to its end, or the test function. */
export interface Guest {
  readonly incarnation: Incarnation;
  readonly ports: Ports;
  readonly clientOptions: SimulatedClientOptions;
  readonly prng: Prng;
  /** False for the test function, which never crashes or freezes. */
  readonly isProcess: boolean;
  /** Has its listeners for signals and for "exit". */
  readonly events: EventEmitter;
  /** The world's last event in which its code was seen to run, while it could. */
  ranInEvent: number;
  /** The failure to report, unless the exception of its exit unwinds its code within the event. */
  pendingExit?: Error | undefined;
  /** Called when the process or the run ends. */
  readonly cleanups: (() => void)[];
  /** Its code called `process.exit`. The error has the line. */
  onExit(code: number, error: Error): void;
  /** Answers a request to the run's schema registry. */
  askRegistry(method: string, path: string, body: object | undefined): Promise<unknown>;
  /** Its code set a timer. */
  onWait(delayMs: number): void;
  /** Its code threw, or left a rejection unhandled. */
  onError(thrown: unknown): void;
  onEscape(error: Error): void;
  log(text: string): void;
}

// The owner of the current event would not do: one process can resolve a promise that another awaits.
const storage = new AsyncLocalStorage<Guest | undefined>();

export function currentGuest(): Guest | undefined {
  return storage.getStore();
}

/** Runs `action`, and all that it goes on to await, as the guest's code. */
export function runAs(guest: Guest, action: () => void): void {
  if (canRun(guest)) guest.ranInEvent = guest.incarnation.world.eventsCount;
  try {
    storage.run(guest, action);
  } catch (thrown) {
    guest.onError(thrown);
  }
}

export function canRun({ incarnation }: Guest): boolean {
  return incarnation.alive && !incarnation.node.paused;
}

/** See `ProcessContext.bind`. */
export function bindTo<Args extends unknown[]>(
  guest: Guest,
  callback: (...args: Args) => unknown,
): (this: unknown, ...args: Args) => unknown {
  const { incarnation } = guest;
  return function (...args) {
    if (!incarnation.alive) return undefined;
    const call = (): unknown => callback.apply(this, args);
    const caller = currentGuest();
    if (caller === guest || caller === undefined) return call();
    // A module's emitter can outlive the run.
    if (caller.incarnation.world !== incarnation.world) return undefined;
    if (!canRun(guest)) return incarnation.promise(0, "compute", "callback", call);
    let result: unknown;
    runAs(guest, () => {
      result = call();
    });
    return result;
  };
}

/** Runs `action` with the real clock and real I/O. */
export function runOutside<Result>(action: () => Result): Result {
  return storage.run(undefined, action);
}
