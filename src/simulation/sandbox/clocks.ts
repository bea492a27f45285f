/** Gives guests the clocks of their simulated machines. */
import { deserialize, serialize } from "node:v8";
import { currentGuest } from "./guest.ts";
import { type Call, Patches, REAL_PROCESS } from "./patches.ts";

const NANOS_PER_SECOND = 1_000_000_000n;
const REAL_DATE: unknown = Date;
const SERIALIZED_DATE = serialize(new Date(0));

const wallMs = ({ guest }: Call): number => guest.ports.clock.wallMs();
const monotonicMs = ({ guest }: Call): number => guest.ports.clock.monotonicMs();
const nanos = (call: Call): bigint => BigInt(Math.round(monotonicMs(call) * 1_000)) * 1_000n;

/** Never undone, so that a module which loads later saves functions that follow virtual time. */
export function replaceClocksForGood(): void {
  const patches = new Patches();
  patches.replace(Date, "now", wallMs);
  // Jest's test files share these clocks, which would keep each file's modules in memory.
  if (process === REAL_PROCESS) replaceMonotonicClocks(patches);
}

/** For each run, because a test runner's fake timers may have replaced the clocks since. */
export function replaceClocks(patches: Patches): void {
  patches.replace(Date, "now", wallMs);
  const isReal = Date === REAL_DATE;
  patches.replace(globalThis, "Date", (call) => new Date(wallMs(call)).toString());
  patches.intercept(globalThis, "Date", {
    construct(target, args, subclass) {
      const guest = args.length === 0 ? currentGuest() : undefined;
      const given = guest ? [guest.ports.clock.wallMs()] : args;
      const ms: unknown = typeof given[0] === "string" ? Date.parse(given[0]) : given[0];
      if (!isReal || given.length !== 1 || typeof ms !== "number")
        return Reflect.construct(target, given, subclass);
      // The probe on the real constructor costs 0.1 ms per call, so the common forms avoid it.
      const date: Date = deserialize(SERIALIZED_DATE);
      date.setTime(ms);
      return Object.setPrototypeOf(date, subclass.prototype);
    },
  });
  replaceMonotonicClocks(patches);
  replaceImplicitClocks(patches);
}

/** These read the time without calling any of the clock functions. */
function replaceImplicitClocks(patches: Patches): void {
  const { timeOrigin } = performance;
  patches.define(performance, "timeOrigin", {
    get() {
      const clock = currentGuest()?.ports.clock;
      return clock ? clock.wallMs() - clock.monotonicMs() : timeOrigin;
    },
  });
  patches.replace(performance, "mark", (call, name: string, options?: object) =>
    call.original([name, { startTime: monotonicMs(call), ...options }]),
  );
  patches.replace(performance, "measure", (call, name: string, start: unknown, end: unknown) => {
    const options: Record<string, unknown> =
      typeof start === "object" ? { end, ...start } : { start, end };
    if (options.duration === undefined) options.end ??= monotonicMs(call);
    return call.original([name, options]);
  });
  const { prototype } = Intl.DateTimeFormat;
  const getFormat = Object.getOwnPropertyDescriptor(prototype, "format")?.get;
  patches.define(prototype, "format", {
    get() {
      const format = getFormat?.call(this);
      return (date: unknown = currentGuest()?.ports.clock.wallMs()) => format(date);
    },
  });
  patches.replace(prototype, "formatToParts", (call, date: unknown = wallMs(call)) =>
    call.original([date]),
  );
}

function replaceMonotonicClocks(patches: Patches): void {
  patches.replace(performance, "now", monotonicMs);
  patches.replace(process, "uptime", (call) => monotonicMs(call) / 1_000);
  patches.replace(process.hrtime, "bigint", nanos);
  patches.replace(process, "hrtime", (call, since: readonly [number, number] = [0, 0]) => {
    const passed = nanos(call) - BigInt(since[0]) * NANOS_PER_SECOND - BigInt(since[1]);
    return [Number(passed / NANOS_PER_SECOND), Number(passed % NANOS_PER_SECOND)];
  });
}
