/**
 * Checks of request fields, made before the request reaches the broker. Each throws if it fails.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { invalid } from "./status.ts";

export function checkNumber(field: string, number: number, least: number): number {
  if (Number.isSafeInteger(number) && number >= least) return number;
  throw invalid(field, number, `it must be an integer from ${least} to ${Number.MAX_SAFE_INTEGER}`);
}

/** Checks only the length. A name with illegal characters is reported as an unknown topic. */
export function checkName(field: string, name = ""): string {
  if (name !== "" && name.length <= LIMITS.topicNameCharacters) return name;
  throw invalid(field, name, `it must have 1 to ${LIMITS.topicNameCharacters} characters`);
}

export function checkCount<Item>(
  field: string,
  list: readonly Item[],
  most: number = LIMITS.topicsPerRequestCount,
): readonly Item[] {
  if (list.length <= most) return list;
  throw new OttlaError(
    "LIMIT_EXCEEDED",
    `${field} has ${list.length} entries; one request takes at most ${most}`,
    { field },
  );
}

/**
 * A repeated name is answered again, at a few bytes for the client. `describe` gives an item's name, and
 * the entries of its answer.
 */
export function checkRepeats<Item>(
  field: string,
  items: readonly Item[],
  describe: (item: Item) => readonly [name: string, entriesCount: number],
): void {
  const names = new Set<string>();
  const most = GRPC_LIMITS.repeatedEntriesCount;
  let count = 0;
  for (const item of items) {
    const [name, entriesCount] = describe(item);
    if (names.has(name)) count += entriesCount;
    names.add(name);
  }
  if (count <= most) return;
  const message = `${field} repeats names, which would add ${count} entries to the response; the limit is ${most}`;
  throw new OttlaError("LIMIT_EXCEEDED", message, { field });
}
