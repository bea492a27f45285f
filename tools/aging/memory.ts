/** Measures the memory of this process. */
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { add, type Counts, temporaryNameIn } from "./counts.ts";

type Collection = Map<unknown, unknown> | Set<unknown>;

/** Most collections stay smaller, and watching them all would slow the process. */
const WATCHED_SIZE = 4;

let watched: WeakRef<Collection>[] = [];

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

/**
 * The heap's size varies by far more than a small leak adds, so the entries of maps and sets are
 * counted too. They are noted as they grow, because a search of the heap stalls a broker for seconds.
 */
export function watchCollections(): void {
  const known = new WeakSet<Collection>();
  const note = (collection: Collection): void => {
    if (collection.size < WATCHED_SIZE || known.has(collection)) return;
    known.add(collection);
    watched.push(new WeakRef(collection));
  };
  const [setInMap, addToSet] = [Map.prototype.set, Set.prototype.add];
  Map.prototype.set = function (key, value) {
    note(setInMap.call(this, key, value));
    return this;
  };
  Set.prototype.add = function (value) {
    note(addToSet.call(this, value));
    return this;
  };
}

export function measureMemory(): Counts {
  collectGarbage();
  watched = watched.filter((reference) => reference.deref() !== undefined);
  // Buffers that one collection frees are subtracted only during the next.
  collectGarbage();
  const { external, rss } = process.memoryUsage();
  const counts: Counts = { "buffer bytes": external, "resident bytes": rss };
  for (const space of getHeapSpaceStatistics()) {
    // V8 keeps compiling for longer than a run lasts.
    if (!space.space_name.startsWith("code")) add(counts, "heap bytes", space.space_used_size);
  }
  for (const reference of watched) {
    for (const key of reference.deref()?.keys() ?? []) {
      const name = typeof key === "string" ? temporaryNameIn(key) : undefined;
      add(counts, `entries with ${name ?? typeof key} keys`);
    }
  }
  return counts;
}
