/** Reports a guest that reads a real clock, through a function that was saved before this module loaded. */
import { currentGuest, runOutside } from "./guest.ts";
import type { CallProbe } from "./probes.ts";
import { isApplication, placesOf } from "./stacks.ts";

const CLOCKS = {
  Date,
  "Date.now": Date.now,
  "performance.now": performance.now,
  "process.hrtime": process.hrtime,
  "process.hrtime.bigint": process.hrtime.bigint,
};
/** Node, Yarn's loader and the test runners mean to measure real time. */
const EXEMPT = /^node:|[\\/]\.pnp\.|[\\/]node_modules[\\/]@?(vitest|jest|mocha|sinon)/;

const warnedPlaces = new Set<string>();

export const SAVED_CLOCK_PROBES: readonly CallProbe[] = Object.entries(CLOCKS).map(
  ([name, target]) => ({
    target,
    when: name === "Date" ? "arguments.length === 0" : undefined,
    onCall: () => report(name, target),
  }),
);

function report(name: string, clock: () => unknown): void {
  const guest = currentGuest();
  if (guest === undefined) return;
  const advice =
    name === "Date"
      ? "Pass Date.now() to the constructor."
      : "Import ottla/simulation before the module that saves it.";
  const problem = `read the real clock, through a saved ${name}. ${advice}`;
  const error = new Error(`It ${problem}`);
  Error.captureStackTrace(error, clock);
  const [place] = placesOf(error);
  if (place === undefined || EXEMPT.test(place) || warnedPlaces.has(place)) return;
  if (isApplication(place)) guest.onEscape(error);
  else {
    // A library may only be stamping its log lines.
    warnedPlaces.add(place);
    runOutside(() => process.emitWarning(`${place} ${problem}`, "SimulationWarning"));
  }
}
