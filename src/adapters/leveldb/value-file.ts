/**
 * Keeps the large values of a LevelDB in one append-only file next to it (as in WiscKey, FAST '16).
 * LevelDB writes every byte twice, to its log and to a table, and checksums it in software both
 * times. Record batches have their own checksum and never change. Here they are written once, and
 * LevelDB stores a 24-byte pointer to each.
 *
 * As in LevelDB, values are not checked when they are read. After a power loss an unsynced value
 * may be damaged or truncated, whereas LevelDB would have lost it entirely.
 */
import fs, { constants } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import {
  EMPTY_BYTES,
  readInt64,
  readUint32,
  writeInt32,
  writeInt64,
} from "../../core/base/bytes.ts";
import type { Allocate, Entry, NextOptions, WriteOperation } from "../../ports/key-value-store.ts";
import { isMissing, syncDirectory } from "../disk/durable-directory.ts";
import { open } from "../disk/open-file.ts";
import { SharedDescriptor } from "../disk/shared-descriptor.ts";
import { after, writeAll } from "../disk/write-all.ts";

export const VALUES_NAME = "values";
/** Values of at least this size go to the value file. A smaller one is not worth a second sync. */
export const EXTERNAL_VALUE_BYTES = 4 * 1024;
/** A pointer is these arbitrary bytes, followed by the value's position and length. */
const MARK = Uint8Array.of(0x93, 0x1f, 0xc5, 0x7a, 0xe8, 0x0b, 0x5d, 0xb6);
const OFFSET_AT = 8;
const LENGTH_AT = 16;
const POINTER_BYTES = 24;
/** Neighboring values share a buffer of up to this size, so one value pins little memory. */
const SHARED_BYTES = 256 * 1024;

/** It costs less CPU per call than the method of `FileHandle`. */
const readv = promisify(fs.readv);

/** Replaces the pointers among the entries' values with what they point to. */
export type ValueReader = (
  entries: readonly Entry[],
  options?: NextOptions,
) => Promise<readonly Entry[]>;

/**
 * Whether `value` is a pointer. A value that happens to look like one must be stored in the file.
 */
export function isPointer(value: Uint8Array): boolean {
  if (value.length !== POINTER_BYTES) return false;
  for (let at = 0; at < OFFSET_AT; at++) if (value[at] !== MARK[at]) return false;
  return true;
}

/** The size of the value that `pointer` refers to. */
export function pointedBytes(pointer: Uint8Array): number {
  return readUint32(pointer, LENGTH_AT);
}

/**
 * Picks the values that go to the file, from `endBytes` on. `placed` has pointers instead of them, and
 * every other value in one part.
 */
export function placeValues(
  operations: readonly WriteOperation[],
  appendOnly: boolean,
  endBytes: number,
): { readonly placed: readonly WriteOperation[]; readonly values: readonly Uint8Array[] } {
  const values: Uint8Array[] = [];
  let at = endBytes;
  const placed = operations.map((each): WriteOperation => {
    if (each.type !== "put") return each;
    const { key, rest } = each;
    const size = valueBytes(each);
    const parts = [each.value, ...(rest ?? [])];
    if (!appendOnly || size < EXTERNAL_VALUE_BYTES) {
      const value = rest === undefined ? each.value : Buffer.concat(parts);
      if (!isPointer(value)) return { type: "put", key, value };
    }
    const pointer = pointerOf(at, size);
    values.push(...parts);
    at += size;
    return { type: "put", key, value: pointer };
  });
  return { placed, values };
}

function valueBytes(operation: WriteOperation): number {
  if (operation.type !== "put") return 0;
  return (operation.rest ?? []).reduce((sum, { length }) => sum + length, operation.value.length);
}

/** A value that is read from the file. */
interface Place {
  /** Among the entries. */
  readonly index: number;
  readonly at: number;
  readonly size: number;
  value: Uint8Array;
}

export class ValueFile {
  readonly #shared: SharedDescriptor;
  readonly #path: string;
  /** Undefined until there is a first value. */
  #file: FileHandle | undefined;
  #endBytes: number;
  #hasUnsynced = false;

  private constructor(path: string, file: FileHandle | undefined, endBytes: number) {
    this.#path = path;
    this.#shared = new SharedDescriptor(path);
    this.#file = file;
    this.#endBytes = endBytes;
  }

  /**
   * Opens the value file of the database in `directory` and makes its content durable, as LevelDB
   * does on opening. A crash may have left values in it that no pointer refers to.
   */
  static async open(directory: string): Promise<ValueFile> {
    const path = `${directory}/${VALUES_NAME}`;
    const file = await openExisting(path);
    if (file === undefined) return new ValueFile(path, undefined, 0);
    try {
      await file.datasync();
      return new ValueFile(path, file, (await file.stat()).size);
    } catch (thrown) {
      await file.close();
      throw thrown;
    }
  }

  /** Appends the large values, and returns operations that point to them. Calls must not overlap. */
  async store(
    operations: readonly WriteOperation[],
    appendOnly: boolean,
  ): Promise<readonly WriteOperation[]> {
    const { placed, values } = placeValues(operations, appendOnly, this.#endBytes);
    if (values.length === 0) return placed;
    if (this.#file === undefined) {
      this.#file = await open(this.#path, constants.O_RDWR | constants.O_CREAT);
      await syncDirectory(dirname(this.#path));
    }
    this.#hasUnsynced = true;
    this.#endBytes = await writeAll(this.#file.fd, values, this.#endBytes);
    return placed;
  }

  /** Resolves once all appended values would survive a power loss. */
  async sync(): Promise<void> {
    if (!this.#hasUnsynced) return;
    await this.#file?.datasync();
    this.#hasUnsynced = false;
  }

  readonly read: ValueReader = (entries, options) =>
    resolve(this.#file?.fd, { file: this.#shared, endBytes: this.#endBytes }, entries, options);

  /** Reads the values that the file has now. It outlives `close`. */
  detached(): ValueReader {
    return detachedReader({ file: this.#shared, endBytes: this.#endBytes });
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }
}

interface Source {
  readonly file: SharedDescriptor;
  readonly endBytes: number;
}

/** A reader that holds the file only briefly. */
export function detachedReader(source: Source): ValueReader {
  return (entries, options) => source.file.use((fd) => resolve(fd, source, entries, options));
}

/** Reads the value at each pointer, or as much of it as the file holds. */
async function resolve(
  fd: number | undefined,
  { file, endBytes }: Source,
  entries: readonly Entry[],
  options?: NextOptions,
): Promise<readonly Entry[]> {
  const resolved = entries.slice();
  for (const run of runsOf(entries, endBytes)) {
    let left: readonly Uint8Array[] = allocateRun(run, options?.allocate ?? uninitialized);
    let end = (run[0] as Place).at;
    while (fd !== undefined && left.length > 0) {
      const { bytesRead } = await readv(fd, left, end);
      if (bytesRead === 0) break;
      end += bytesRead;
      left = after(left, bytesRead);
    }
    for (const { at, index, size, value: whole } of run) {
      const { key } = entries[index] as Entry;
      // The rest of the buffers is uninitialized memory, which no caller may see.
      const value = at + size <= end ? whole : whole.slice(0, Math.max(0, end - at));
      resolved[index] = options?.wantsPlaces ? { key, value, place: { file, at } } : { key, value };
    }
  }
  return resolved;
}

async function openExisting(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, constants.O_RDWR);
  } catch (thrown) {
    if (isMissing(thrown)) return undefined;
    throw thrown;
  }
}

/** Groups the values that follow each other in the file, so that one call reads them. */
function runsOf(entries: readonly Entry[], endBytes: number): Place[][] {
  const runs: Place[][] = [];
  for (let index = 0, end = -1; index < entries.length; index++) {
    const { value: pointer } = entries[index] as Entry;
    if (!isPointer(pointer)) continue;
    // The pointer may be damaged too, so the place is limited to the file's real size.
    const stated = readInt64(pointer, OFFSET_AT);
    const at = stated < 0 ? endBytes : Math.min(stated, endBytes);
    const size = Math.min(pointedBytes(pointer), endBytes - at);
    const place = { index, at, size, value: EMPTY_BYTES };
    if (at === end) runs.at(-1)?.push(place);
    else runs.push([place]);
    end = at + size;
  }
  return runs;
}

/** Gives each place a view for its value, and returns the buffers behind them. */
function allocateRun(run: readonly Place[], allocate: Allocate): Uint8Array[] {
  const buffers: Uint8Array[] = [];
  for (let first = 0, last = 0; last < run.length; last++) {
    const begin = (run[first] as Place).at;
    const { at, size } = run[last] as Place;
    if (at + size + (run[last + 1]?.size ?? Infinity) - begin <= SHARED_BYTES) continue;
    const buffer = allocate(at + size - begin);
    buffers.push(buffer);
    for (; first <= last; first++) {
      const place = run[first] as Place;
      const from = place.at - begin;
      place.value =
        place.size === buffer.length ? buffer : buffer.subarray(from, from + place.size);
    }
  }
  return buffers;
}

/** This skips the zero fill that a plain array would get. */
function uninitialized(sizeBytes: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(sizeBytes).buffer);
}

function pointerOf(at: number, length: number): Uint8Array {
  const pointer = new Uint8Array(POINTER_BYTES);
  pointer.set(MARK);
  writeInt64(pointer, OFFSET_AT, at);
  writeInt32(pointer, LENGTH_AT, length);
  return pointer;
}
