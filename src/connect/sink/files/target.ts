/** Writes each partition's part of a chunk as one file for each date. */
import { randomUUID } from "node:crypto";
import type { ObjectStore } from "../../../ports/object-store.ts";
import { stopped } from "../../connector.ts";
import type { Chunk, Entry, Lane, Position, Target } from "../target.ts";
import { columnsOf, DATE_COLUMN, jsonLinesOf, timeOf } from "./columns.ts";
import { Journal, type JournalEntry } from "./journal.ts";
import { keepReadable, parquetOf } from "./parquet.ts";

const ENCODERS = { parquet: parquetOf, jsonl: jsonLinesOf };
const DAY_MS = 86_400_000;
const LANES_AT_ONCE = 8;

export interface FilesOptions {
  readonly store: ObjectStore;
  readonly format: keyof typeof ENCODERS;
  readonly intervalMs: number;
  readonly signal: AbortSignal;
}

interface Progress {
  readonly journal: Journal;
  readonly families: Map<string, string>;
  /** The end of a range that an earlier owner began, and its records that have been read again. */
  redo: { readonly end: number; entries: Entry[] } | undefined;
}

export class FilesTarget implements Target {
  readonly chunkBytes: number = 32 * 2 ** 20;
  readonly waitMs: number;
  readonly #options: FilesOptions;
  readonly #progress = new Map<Lane, Progress>();

  constructor(options: FilesOptions) {
    this.#options = options;
    this.waitMs = options.intervalMs;
  }

  load(lanes: readonly Lane[]): Promise<Position[]> {
    const { format, store } = this.#options;
    return this.#forEach(lanes, async (lane) => {
      const journal = new Journal(store, folderOf(lane));
      const start: JournalEntry = {
        families: [],
        format,
        origin: lane.origin,
        offset: lane.offset,
        currentMs: lane.currentMs,
      };
      const entry = (await journal.claim(randomUUID())) ?? start;
      await journal.append(entry);
      if (entry.format !== format)
        throw stopped(
          `${lane.topic} is stored as ${entry.format} in ${store.url}; give ${format} another url`,
        );
      const redo = entry.planned === undefined ? undefined : { end: entry.planned, entries: [] };
      this.#progress.set(lane, { journal, redo, families: new Map(entry.families) });
      return entry;
    });
  }

  howToForget(lane: Lane, scope: "topic" | "partition"): string {
    const { url } = this.#options.store;
    // Readers order a key's records by their offsets, which a new log uses again.
    if (scope === "topic") return `move the folder ${lane.topic}/ out of ${url}`;
    return `delete the folder ${folderOf(lane)} in ${url}`;
  }

  async write(chunk: Chunk, settle: () => Promise<void>): Promise<void> {
    await settle();
    await this.#forEach([...chunk], async ([lane, { end, entries: all }]) => {
      const progress = this.#progress.get(lane)!;
      const { redo } = progress;
      let entries = all.filter(({ refusal }) => !refusal);
      if (redo !== undefined) {
        entries = redo.entries = redo.entries.concat(entries);
        if (end < redo.end) return;
        const isEarlier = ({ raw }: Entry): boolean => raw.offset < redo.end;
        await this.#writeRange(lane, redo.end, entries.filter(isEarlier));
        entries = entries.filter((entry) => !isEarlier(entry));
        progress.redo = undefined;
      }
      await this.#writeRange(lane, end, entries);
    });
  }

  async #writeRange(lane: Lane, end: number, entries: readonly Entry[]): Promise<void> {
    const { format, signal, store } = this.#options;
    const { families, journal, redo } = this.#progress.get(lane)!;
    const { currentMs, offset, origin, partition, topic } = lane;
    const append = (range: { offset: number; planned?: number }) =>
      journal.append({ format, origin, currentMs, families: [...families], ...range });
    if (entries.length > 0) await append({ offset, planned: end });
    const name = `${partition}-${String(offset).padStart(16, "0")}-${origin}.${format}`;
    for (const [day, ofDay] of Map.groupBy(entries, ({ raw }) =>
      Math.floor(timeOf(raw) / DAY_MS),
    )) {
      signal.throwIfAborted();
      const date = new Date(day * DAY_MS).toISOString().slice(0, 10);
      const key = `${topic}/${DATE_COLUMN}=${date}/${name}`;
      const columns = columnsOf(ofDay);
      if (format === "parquet") keepReadable(columns, families);
      // The file of the first try may have records that compaction has removed since.
      if (redo !== undefined && (await store.get(key, { start: 0, end: 1 }))) continue;
      await store.put(key, [ENCODERS[format](columns)]);
    }
    await append({ offset: end });
    lane.offset = end;
  }

  /** After a failure it starts no more, and waits for those that run. */
  async #forEach<Item, Result>(
    items: readonly Item[],
    work: (item: Item) => Promise<Result>,
  ): Promise<Result[]> {
    const results: Result[] = [];
    for (let at = 0; at < items.length; at += LANES_AT_ONCE) {
      this.#options.signal.throwIfAborted();
      const running = items.slice(at, at + LANES_AT_ONCE).map(work);
      await Promise.allSettled(running);
      results.push(...(await Promise.all(running)));
    }
    return results;
  }
}

/** Readers skip a folder that starts with an underscore, and no glob for the format matches its names. */
function folderOf({ partition, topic }: Lane): string {
  return `${topic}/_positions/${partition}/`;
}
