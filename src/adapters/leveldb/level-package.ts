/**
 * The class that opens every database. `classic-level` finds its native file from its own directory,
 * so it must stay out of an application's bundle.
 */
import type { ClassicLevel } from "classic-level";
import { OttlaError } from "../../core/model/errors.ts";
import { loadPackage } from "../system/load-package.ts";

export type Level<Key = string, Value = string> = ClassicLevel<Key, Value>;

const pinned = loadPinned();
const installed = loadLevel();

/**
 * On Node, `level` exports the class of any `classic-level` 3.x, and this adapter relies on the
 * internals of the pinned one. A package manager normally gives `level` that copy. If it chose
 * another, as it may when the application has its own, the pinned class takes its place.
 */
export const Level: typeof ClassicLevel = installed === pinned ? installed : pinned;

function loadPinned(): typeof ClassicLevel {
  try {
    return loadPackage<{ ClassicLevel: typeof ClassicLevel }>("classic-level").ClassicLevel;
  } catch (cause) {
    const reason = String(cause).split("\n", 1)[0];
    const message = `LevelDB cannot be loaded: ${reason}. Install it where the program runs (npm install classic-level@3.0.0)`;
    throw new OttlaError("MISSING_PACKAGE", message, { cause });
  }
}

/** `@ottla/client` and bundles run without `level`. */
function loadLevel(): typeof ClassicLevel | undefined {
  try {
    return loadPackage<{ Level: typeof ClassicLevel }>("level").Level;
  } catch {
    return undefined;
  }
}
