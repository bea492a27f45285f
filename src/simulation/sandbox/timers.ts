/** Gives guests Node's timers on virtual time. A timer ends with its process. */
import { AsyncResource } from "node:async_hooks";
import timers, { type TimerOptions } from "node:timers";
import promises from "node:timers/promises";
import type { Timer } from "../../ports/clock.ts";
import type { Guest } from "./guest.ts";
import type { Patches } from "./patches.ts";

type Kind = "Timeout" | "Interval" | "Immediate";

/** Node fires a longer timer after 1 ms. So does the simulation, to show that bug. */
const DELAY_MS_MAX = 2 ** 31 - 1;
/** Above zero, so that time passes for a loop that polls with `setImmediate`. */
const IMMEDIATE_MS = 0.05;
/**
 * Marks Emscripten's SIGALRM, which never fires here. PGlite outlives a run, and remembers the alarm
 * for its statistics, so it would set this timer in one run and not in the next.
 */
const WASM_ALARM = "_emscripten_timeout";

/** The timers that each guest has converted to a number. The number is the index plus one. */
const numbered = new WeakMap<Guest, VirtualTimer[]>();

export function replaceTimers(patches: Patches): void {
  for (const owner of [globalThis, timers]) {
    for (const kind of ["Timeout", "Interval", "Immediate"] as const) {
      patches.replace(
        owner,
        `set${kind}`,
        ({ guest, original }, callback: unknown, ...args: unknown[]) => {
          if (typeof callback !== "function") return original();
          if (Function.prototype.toString.call(callback).includes(WASM_ALARM)) return 0;
          const delayMs = kind === "Immediate" ? 0 : args.shift();
          const timer: VirtualTimer = new VirtualTimer(guest, kind, delayMs, () =>
            callback.apply(timer, args),
          );
          return timer;
        },
      );
      patches.replace(owner, `clear${kind}`, ({ guest, original }, handle: unknown) => {
        const timer =
          typeof handle === "object" ? handle : numbered.get(guest)?.[Number(handle) - 1];
        if (timer instanceof VirtualTimer) timer.close();
        else original();
      });
    }
  }
  patches.replace(
    promises,
    "setTimeout",
    ({ guest }, ms: number, value: unknown, options?: TimerOptions) =>
      wait(guest, "Timeout", ms, options).then(() => value),
  );
  patches.replace(promises, "setImmediate", ({ guest }, value: unknown, options?: TimerOptions) =>
    wait(guest, "Immediate", 0, options).then(() => value),
  );
  patches.replace(
    promises,
    "setInterval",
    async function* ({ guest }, ms: number, value: unknown, options?: TimerOptions) {
      const { clock } = guest.ports;
      for (let dueMs = clock.monotonicMs() + ms; ; dueMs += ms) {
        await wait(guest, "Timeout", dueMs - clock.monotonicMs(), options);
        yield value;
      }
    },
  );
  patches.replace(promises.scheduler, "wait", ({ guest }, ms: number, options?: TimerOptions) =>
    wait(guest, "Timeout", ms, options),
  );
  patches.replace(promises.scheduler, "yield", ({ guest }) => wait(guest, "Immediate", 0));
  patches.replace(AbortSignal, "timeout", ({ guest }, ms: number) => {
    const controller = new AbortController();
    guest.ports.timers.after(ms, () =>
      controller.abort(new DOMException("The operation timed out", "TimeoutError")),
    );
    return controller.signal;
  });
}

function wait(guest: Guest, kind: Kind, ms: number, { signal }: TimerOptions = {}): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.close();
      const error = new Error("The operation was aborted", { cause: signal?.reason });
      reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
    };
    const timer = new VirtualTimer(guest, kind, ms, () => {
      signal?.removeEventListener("abort", abort);
      resolve();
    });
    if (signal?.aborted) abort();
    else signal?.addEventListener("abort", abort, { once: true });
  });
}

/** Has the methods of Node's `Timeout`. */
class VirtualTimer {
  readonly #guest: Guest;
  readonly #set: () => Timer;
  /** Undefined once it is closed. */
  #timer: Timer | undefined;
  #hasRef = true;
  #id: number | undefined;

  constructor(guest: Guest, kind: Kind, delay: unknown, callback: () => void) {
    const delayMs = Number(delay) >= 1 && Number(delay) <= DELAY_MS_MAX ? Number(delay) : 1;
    // The application's own AsyncLocalStorage must reach the callback.
    const resource = new AsyncResource("VirtualTimer");
    const fire = (): void => resource.runInAsyncScope(callback);
    this.#guest = guest;
    this.#set = {
      Timeout: () => guest.ports.timers.after(delayMs, fire),
      Interval: () => guest.ports.timers.every(delayMs, fire),
      Immediate: () => guest.incarnation.later(IMMEDIATE_MS, "compute", "immediate", fire),
    }[kind];
    this.#timer = this.#set();
    guest.onWait(kind === "Immediate" ? 0 : delayMs);
  }

  refresh(): this {
    this.#timer?.cancel();
    this.#timer &&= this.#set();
    return this;
  }

  close(): this {
    this.#timer?.cancel();
    this.#timer = undefined;
    return this;
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.toPrimitive](): number {
    const list = numbered.get(this.#guest) ?? [];
    numbered.set(this.#guest, list);
    this.#id ??= list.push(this);
    return this.#id;
  }
}
