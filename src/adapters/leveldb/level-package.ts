/** The class that opens every database. */
import { ClassicLevel } from "classic-level";
import { Level as InstalledLevel } from "level";

export type Level<Key = string, Value = string> = ClassicLevel<Key, Value>;

/**
 * On Node, `level` exports the class of any `classic-level` 3.x, and this adapter relies on the
 * internals of the pinned one. A package manager normally gives `level` that copy. If it chose
 * another, as it may when the application has its own, the pinned class takes its place.
 */
export const Level: typeof ClassicLevel = isPinned(InstalledLevel) ? InstalledLevel : ClassicLevel;

function isPinned(level: unknown): level is typeof ClassicLevel {
  return level === ClassicLevel;
}
