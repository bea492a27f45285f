/** Gives guests the clocks of their simulated machines. */
import { currentGuest } from "./guest.ts";
import { type Call, Patches, REAL_PROCESS } from "./patches.ts";

const NANOS_PER_SECOND = 1_000_000_000n;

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
  patches.replace(globalThis, "Date", (call) => new Date(wallMs(call)).toString());
  patches.intercept(globalThis, "Date", {
    construct(target, args, subclass) {
      const guest = args.length === 0 ? currentGuest() : undefined;
      return Reflect.construct(target, guest ? [guest.ports.clock.wallMs()] : args, subclass);
    },
  });
  replaceMonotonicClocks(patches);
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
