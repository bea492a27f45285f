/** Installs the replaced globals and the search for escapes, for as long as any run is in progress. */
import nodeModule from "node:module";
import { replaceClocks } from "./clocks.ts";
import { detectEscapes } from "./escapes.ts";
import { runAs, stopTracking } from "./guest.ts";
import { Patches, REAL_PROCESS } from "./patches.ts";
import { replaceRandomness } from "./randomness.ts";
import { replaceTimers } from "./timers.ts";

const patches = new Patches();
let runsCount = 0;

export async function withSandbox<Result>(run: () => Promise<Result>): Promise<Result> {
  try {
    if (runsCount++ === 0) install();
    return await run();
  } finally {
    if (--runsCount === 0) patches.restore();
  }
}

function install(): void {
  // Named imports of built-in modules follow their module's object only after this call.
  patches.onRestore(nodeModule.syncBuiltinESMExports);
  patches.onRestore(stopTracking);
  replaceClocks(patches);
  replaceTimers(patches);
  replaceRandomness(patches);
  detectEscapes(patches);
  catchErrors();
  nodeModule.syncBuiltinESMExports();
}

/** A guest's uncaught errors belong to its seed. The test runner would report them without one. */
function catchErrors(): void {
  patches.replace(REAL_PROCESS, "emit", ({ guest, original }, event: string, reason: unknown) => {
    if (event !== "unhandledRejection") return original();
    guest.onError(reason);
    return true;
  });
  const guard = (owner: object, name: string): void =>
    patches.replace(owner, name, ({ guest, original }, callback: unknown, ...args: unknown[]) => {
      if (typeof callback !== "function") return original();
      return original([() => runAs(guest, () => callback(...args))]);
    });
  guard(globalThis, "queueMicrotask");
  for (const owner of new Set([process, REAL_PROCESS])) guard(owner, "nextTick");
}
