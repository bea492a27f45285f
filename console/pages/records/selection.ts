/** Which records the URL selects, as a request and as a command line. */
import type { Options } from "../../lib/command-line.ts";
import { param, type Query } from "../../lib/router.ts";
import { filterExpression } from "./filter.ts";

export const STARTS = [
  ["newest", "Newest first"],
  ["oldest", "Oldest first"],
  ["offset", "From an offset"],
  ["time", "From a time"],
] as const;

export type Start = (typeof STARTS)[number][0];

export interface Selection {
  readonly from: Start;
  /** The offset, or the time in ISO-8601. */
  readonly at: string | undefined;
  readonly partition: string | undefined;
  readonly filter: string | undefined;
  readonly live: boolean;
}

/** The most partitions that the broker reads at once. A larger topic starts at partition 0. */
const MAX_PARTITIONS = 1000;

export function currentSelection(partitionsCount: number): Selection {
  return {
    from: STARTS.find(([start]) => start === param("from"))?.[0] ?? "newest",
    at: param("at") || undefined,
    partition: param("partition") || (partitionsCount > MAX_PARTITIONS ? "0" : undefined),
    filter: param("filter") || undefined,
    live: param("live") !== undefined,
  };
}

/** The part of a request that applies to every page. */
export function scopeOf({ partition, filter }: Selection): Query {
  return { partition, filter: filter && filterExpression(filter), encoding: "text" };
}

export function startOf({ from, at }: Selection): Query {
  if (from === "newest") return { order: "newest" };
  if (from === "oldest" || at === undefined) return { from: "beginning" };
  return from === "offset" ? { offset: at } : { time: at };
}

/** The options of `ottla consume`, which has no filter. */
export function consumeOptions({ from, at, partition, live }: Selection): Options {
  const start = from === "newest" ? "-100" : from === "oldest" ? "beginning" : (at ?? "beginning");
  return { partition, ...(live ? {} : { from: start, until: "end" }), isolation: "read_committed" };
}
