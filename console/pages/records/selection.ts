/** Which records the URL selects, as a request and as a command line. */
import type { Options } from "../../lib/command-line.ts";
import { param, type Query } from "../../lib/router.ts";
import { REGISTRY_OPTION } from "../schemas/command.ts";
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
  readonly key: string | undefined;
  /** Undefined for text. */
  readonly keyEncoding: "base64" | undefined;
  /** The end time in ISO-8601, which is not included. */
  readonly until: string | undefined;
  readonly filter: string | undefined;
  readonly live: boolean;
}

/** The most partitions that the broker reads at once. A larger topic starts at partition 0. */
const MAX_PARTITIONS = 1000;

export function currentSelection(partitionsCount: number): Selection {
  const live = param("live") !== undefined;
  const key = param("key") || undefined;
  return {
    from: STARTS.find(([start]) => start === param("from"))?.[0] ?? "newest",
    at: param("at") || undefined,
    partition: param("partition") || (partitionsCount > MAX_PARTITIONS ? "0" : undefined),
    filter: param("filter") || undefined,
    key,
    keyEncoding: key !== undefined && param("keyEncoding") === "base64" ? "base64" : undefined,
    until: (!live && param("until")) || undefined,
    live,
  };
}

/** Whether the broker scans records that it does not return. */
export const isSearch = ({ filter, key, until }: Selection): boolean =>
  (filter ?? key ?? until) !== undefined;

/** Whether the search looks at keys or values, which may need their schemas. */
export const readsContent = ({ filter, key }: Selection): boolean => (filter ?? key) !== undefined;

/** The part of a request that applies to every page. */
export function scopeOf(selection: Selection): Query {
  const { at, filter, from, key, keyEncoding, partition, until } = selection;
  // A search leaves out an earlier record that was written late, as the command does.
  const since = from === "time" && isSearch(selection) ? at : undefined;
  const search = { key, keyEncoding, since, until, filter: filter && filterExpression(filter) };
  return { partition, ...search, encoding: "text" };
}

export function startOf({ from, at }: Selection): Query {
  if (from === "newest") return { order: "newest" };
  if (from === "oldest" || at === undefined) return { from: "beginning" };
  return from === "offset" ? { offset: at } : { time: at };
}

/** The options of `ottla consume`. It cannot read backwards, so a search starts at the beginning. */
export function consumeOptions(selection: Selection): Options {
  const { at, filter, from, key, keyEncoding, live, partition, until } = selection;
  const isPlaced = (from === "offset" || from === "time") && at !== undefined && at !== "0";
  const start = isPlaced ? at : from === "newest" && !isSearch(selection) ? "-100" : "beginning";
  return {
    partition,
    // Without --exit-at-end, the command would wait for an end time in the future.
    ...(!live && { from: start, until: until ?? "end", "exit-at-end": until !== undefined }),
    key,
    "key-encoding": keyEncoding,
    // Only in a search does the command compare each record with the times.
    filter: filter ? filterExpression(filter) : until !== undefined && key === undefined && "true",
    isolation: "read_committed",
    ...(readsContent(selection) && REGISTRY_OPTION),
  };
}
