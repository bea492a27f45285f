/** The breaks that the files in `breaks/` allow. Its README has the format. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { REPOSITORY } from "../builds.ts";

export interface DeliberateBreak {
  /** What users gain. */
  readonly reason: string;
  /** Lines of `breakingChanges`, in which `*` stands for any text. */
  readonly changes: readonly string[];
}

export function readDeliberateBreaks(): DeliberateBreak[] {
  const folder = join(REPOSITORY, "test", "release", "api", "breaks");
  return readdirSync(folder)
    .filter((name) => name.endsWith(".json"))
    .flatMap((name) => JSON.parse(readFileSync(join(folder, name), "utf8")));
}

/** Each list is empty if `listed` accounts for exactly the changes that were found. */
export function compareBreaks(
  found: readonly string[],
  listed: readonly DeliberateBreak[],
): Record<"unlisted" | "stale" | "withoutReason", string[]> {
  const patterns = listed.flatMap(({ changes }) => changes);
  const expressions = patterns.map(expressionOf);
  return {
    unlisted: found.filter((change) => !expressions.some((each) => each.test(change))),
    stale: patterns.filter((_, at) => !found.some((change) => expressions[at]!.test(change))),
    withoutReason: listed.flatMap(({ changes, reason }) => (reason?.trim() ? [] : changes)),
  };
}

function expressionOf(pattern: string): RegExp {
  const parts = pattern.split("*").map((part) => part.replace(/\W/g, "\\$&"));
  return new RegExp(`^${parts.join(".*")}$`);
}
