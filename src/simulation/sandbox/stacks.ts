/** Finds the application's own line in a stack trace. */
import { join, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { PACKAGE_ROOT } from "../../adapters/system/package-root.ts";
import { runOutside } from "./guest.ts";

/** Ottla is outside node_modules in a checkout and in a linked package. */
const OWN_FOLDERS = ["src", "dist", "dist/cjs", "dist-tools/src"]
  .map((name) => join(PACKAGE_ROOT, name, sep))
  .flatMap((path) => [path, pathToFileURL(path).href]);
const FRAMES_MAX = 100;

/** Ten frames, the default, often end inside a library. */
export function errorWithLongStack(message: string): Error {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = FRAMES_MAX;
  const error = new Error(message);
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}

/** The `file:line:column` of each frame outside Ottla, innermost first. */
export function placesOf(thrown: unknown): string[] {
  const stack = runOutside(() => String((thrown as Partial<Error> | undefined)?.stack));
  return [...stack.matchAll(/^\s+at (?:async )?(?:.*? \()?(.+:\d+:\d+)\)?$/gm)]
    .map(([, place]) => place as string)
    .filter((place) => !OWN_FOLDERS.some((folder) => place.startsWith(folder)));
}

/** Yarn's module loader is in the application's folder, as `.pnp.cjs`. */
export function isApplication(place: string): boolean {
  return !/^node:|[\\/](?:node_modules[\\/]|\.pnp\.)/.test(place);
}

export function isApplicationRunning(): boolean {
  return placesOf({ stack: runningStack() }).some(isApplication);
}

/** Whether the SDK or an EventTarget has called the running code. Both catch what it throws. */
export function hasCatchingCaller(): boolean {
  const stack = runningStack();
  const clients = OWN_FOLDERS.flatMap((folder) => [`${folder}client`, `${folder}streams`]);
  return ["node:internal/event_target", ...clients].some((caller) => stack.includes(caller));
}

/** Leaves out async frames, which only wait. Test runners drop that mark when they format a stack. */
function runningStack(): string {
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = (_error, sites) =>
    sites
      .map((site) => `  at ${site}`)
      .filter((line) => !line.startsWith("  at async "))
      .join("\n");
  try {
    return runOutside(() => String(errorWithLongStack("").stack));
  } finally {
    Error.prepareStackTrace = prepareStackTrace;
  }
}
