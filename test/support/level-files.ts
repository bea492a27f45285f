/** Helpers for tests of real LevelDB directories. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

export function scratchDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), "ottla-level-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** The paths below `path` that match, sorted. */
export function filesLike(path: string, pattern: RegExp): string[] {
  const names = readdirSync(path, { recursive: true, encoding: "utf8" });
  return names
    .filter((name) => pattern.test(name))
    .sort()
    .map((name) => join(path, name));
}
