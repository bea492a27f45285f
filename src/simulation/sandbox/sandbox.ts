/** Installs the replaced globals and the search for escapes, for as long as any run is in progress. */

import nodeModule from "node:module";
import { IS_NODE } from "../../adapters/system/runtime.ts";
import { replaceClocks, replaceClocksForGood } from "./clocks.ts";
import { guardContinuations } from "./continuations.ts";
import { detectEscapes } from "./escapes.ts";
import { replaceExits } from "./exits.ts";
import { runAs } from "./guest.ts";
import { ID_LIBRARY_PROBES } from "./id-libraries.ts";
import { bindListeners } from "./listeners.ts";
import { Patches, REAL_PROCESS } from "./patches.ts";
import { Probes } from "./probes.ts";
import { replaceRandomness, replaceRandomnessForGood } from "./randomness.ts";
import { SAVED_CLOCK_PROBES } from "./saved-clocks.ts";
import { replaceSchemaClients } from "./schema-clients.ts";
import { replaceTimers } from "./timers.ts";

const patches = new Patches();
const probes = new Probes([...SAVED_CLOCK_PROBES, ...ID_LIBRARY_PROBES]);
let runsCount = 0;

if (IS_NODE) {
  replaceClocksForGood();
  replaceRandomnessForGood();
}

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
  probes.activate(patches);
  replaceClocks(patches);
  replaceTimers(patches);
  replaceRandomness(patches);
  replaceExits(patches);
  guardContinuations(patches);
  bindListeners(patches);
  replaceSchemaClients(patches);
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
      return original([() => runAs(guest, () => guest.incarnation.alive && callback(...args))]);
    });
  guard(globalThis, "queueMicrotask");
  for (const owner of new Set([process, REAL_PROCESS])) guard(owner, "nextTick");
}
