/**
 * Copies a replica's segments into another directory, entry by entry. It can run while the log is
 * in use, and each further pass copies only what has changed.
 */
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Files } from "../../../ports/files.ts";
import type { Entry, KeyValueStore } from "../../../ports/key-value-store.ts";
import { storedBytes } from "../segments/entries.ts";
import { isBatchKey } from "../segments/keys.ts";
import type { Segment } from "../segments/segment.ts";
import type { StorePool, StoreUse } from "../segments/store-pool.ts";

const CHUNK_ENTRIES_COUNT = 4_096;
const CHUNK_BYTES = 1024 * 1024;
/** The start of a batch or run, which holds its offset, its leader epoch and the CRC of the rest. */
const HEADER_BYTES = 61;

export interface SourceSegment {
  readonly name: string;
  readonly path: string;
  /** Compaction puts a new object at the same path. Undefined if the object is not known. */
  readonly segment: Segment | undefined;
  readonly use: StoreUse;
}

interface Progress {
  readonly segment: Segment | undefined;
  /** The key and the header of the last batch that was copied. */
  last: Entry | undefined;
  sizeBytes: number;
}

export class SegmentCopier {
  readonly #files: Files;
  readonly #pool: StorePool;
  readonly #path: string;
  readonly #progress = new Map<string, Progress>();

  constructor(files: Files, pool: StorePool, path: string) {
    this.#files = files;
    this.#pool = pool;
    this.#path = path;
  }

  get sizeBytes(): number {
    return [...this.#progress.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** Makes the copy equal to `sources`, durably. Returns the bytes copied. `onChunk` may reject. */
  async copy(
    sources: readonly SourceSegment[],
    onChunk: (bytes: number) => Promise<void>,
  ): Promise<number> {
    const names = new Set(sources.map(({ name }) => name));
    for (const name of [...this.#progress.keys()]) if (!names.has(name)) await this.#drop(name);
    let copiedBytes = 0;
    for (const source of sources) {
      try {
        copiedBytes += await this.#copySegment(source, onChunk);
      } catch (error) {
        // Retention or compaction has removed the segment. The next pass drops its copy.
        if (toOttlaError(error).code !== "CLOSED" || source.use.isGone?.() !== true) throw error;
      } finally {
        await this.#pool.close(`${this.#path}/${source.name}`);
      }
    }
    await this.#files.syncDirectory(this.#path);
    return copiedBytes;
  }

  async #copySegment(
    source: SourceSegment,
    onChunk: (bytes: number) => Promise<void>,
  ): Promise<number> {
    const { name, path, segment, use } = source;
    const target = `${this.#path}/${name}`;
    const write = (entries: readonly Entry[]): Promise<void> =>
      this.#pool.use(target, { active: true, create: true }, (store) =>
        store.write(
          entries.map((entry) => ({ type: "put", ...entry })),
          { sync: true },
        ),
      );
    let progress = this.#progress.get(name);
    if (progress === undefined || segment === undefined || progress.segment !== segment) {
      progress = await this.#begin(source);
    }
    let copiedBytes = 0;
    for (let after = progress.last?.key; ;) {
      const { last } = progress;
      const entries = await this.#pool.use(path, use, (store) => readChunk(store, last, after));
      if (entries === undefined) {
        progress = await this.#begin(source);
        after = undefined;
        continue;
      }
      if (entries.length === 0) break;
      await write(entries);
      after = entries.at(-1)?.key;
      const batches = entries.filter(({ key }) => isBatchKey(key));
      const bytes = batches.reduce((sum, { value }) => sum + storedBytes(value).length, 0);
      const batch = batches.at(-1);
      if (batch !== undefined) {
        const header = Uint8Array.from(batch.value.subarray(0, HEADER_BYTES));
        progress.last = { key: Uint8Array.from(batch.key), value: header };
      }
      progress.sizeBytes += bytes;
      copiedBytes += bytes;
      await onChunk(bytes);
    }
    return copiedBytes;
  }

  /** Starts the segment's copy again, as an empty database. */
  async #begin({ name, segment }: SourceSegment): Promise<Progress> {
    await this.#drop(name);
    const progress = { segment, last: undefined, sizeBytes: 0 };
    this.#progress.set(name, progress);
    const target = `${this.#path}/${name}`;
    await this.#pool.use(target, { active: true, create: true }, () => Promise.resolve());
    return progress;
  }

  async #drop(name: string): Promise<void> {
    await this.#pool.close(`${this.#path}/${name}`);
    await this.#files.remove(`${this.#path}/${name}`);
    this.#progress.delete(name);
  }
}

/**
 * Reads the entries that follow the key `after`. Returns undefined if the batch `last` is gone,
 * which means that the log was truncated. Two logs that share a batch share all before it, and one
 * iterator sees one state of the store, so the result continues the copy.
 */
async function readChunk(
  store: KeyValueStore,
  last: Entry | undefined,
  after: Uint8Array | undefined,
): Promise<readonly Entry[] | undefined> {
  const iterator = store.iterate(last === undefined ? {} : { gte: last.key });
  try {
    if (last !== undefined) {
      const [first] = await iterator.next(1, CHUNK_BYTES);
      const header = first?.value.subarray(0, HEADER_BYTES) ?? new Uint8Array();
      if (compare(header, last.value) !== 0) return undefined;
    }
    for (;;) {
      const entries = await iterator.next(CHUNK_ENTRIES_COUNT, CHUNK_BYTES);
      const fresh = entries.filter(({ key }) => after === undefined || compare(key, after) > 0);
      if (entries.length === 0 || fresh.length > 0) return fresh;
    }
  } finally {
    await iterator.close();
  }
}

function compare(left: Uint8Array, right: Uint8Array): number {
  const at = left.findIndex((byte, index) => byte !== right[index]);
  return at < 0 ? left.length - right.length : (left[at] as number) - (right[at] ?? -1);
}
