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
import { readInt64, readUint32, writeInt32, writeInt64 } from "../../core/base/bytes.ts";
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
  return value.length === POINTER_BYTES && MARK.every((byte, index) => byte === value[index]);
}

/** The position of the value that `pointer` refers to. */
function pointedAt(pointer: Uint8Array): number {
  return readInt64(pointer, OFFSET_AT);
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

interface Place {
  readonly at: number;
  readonly size: number;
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

async function resolve(
  fd: number | undefined,
  { file, endBytes }: Source,
  entries: readonly Entry[],
  options?: NextOptions,
): Promise<readonly Entry[]> {
  const pointers = entries.map(({ value }) => value).filter(isPointer);
  const values = await readValues(fd, endBytes, pointers, options?.allocate);
  let next = 0;
  return entries.map((entry) => {
    if (entry.value !== pointers[next]) return entry;
    const [key, value] = [entry.key, values[next++] as Uint8Array];
    if (options?.wantsPlaces !== true) return { key, value };
    return { key, value, place: { file, at: pointedAt(entry.value) } };
  });
}

async function openExisting(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, constants.O_RDWR);
  } catch (thrown) {
    if (isMissing(thrown)) return undefined;
    throw thrown;
  }
}

/**
 * Reads the value at each pointer, or as much of it as the file holds. Values that follow each other
 * in the file are read in one call.
 */
async function readValues(
  fd: number | undefined,
  endBytes: number,
  pointers: readonly Uint8Array[],
  allocate: Allocate = uninitialized,
): Promise<readonly Uint8Array[]> {
  const runs: Place[][] = [];
  let end = -1;
  for (const pointer of pointers) {
    const place = placeOf(pointer, endBytes);
    if (place.at === end) runs.at(-1)?.push(place);
    else runs.push([place]);
    end = place.at + place.size;
  }
  const values: Uint8Array[] = [];
  for (const run of runs) values.push(...(await readRun(fd, run, allocate)));
  return values;
}

/** The pointer may be damaged too, so the place is limited to the file's real size. */
function placeOf(pointer: Uint8Array, endBytes: number): Place {
  const stated = pointedAt(pointer);
  const at = stated < 0 ? endBytes : Math.min(stated, endBytes);
  return { at, size: Math.min(pointedBytes(pointer), endBytes - at) };
}

async function readRun(
  fd: number | undefined,
  run: readonly Place[],
  allocate: Allocate,
): Promise<readonly Uint8Array[]> {
  const { buffers, values } = buffersFor(run, allocate);
  let end = (run[0] as Place).at;
  for (let left = after(buffers, 0); left.length > 0;) {
    const bytesRead = fd === undefined ? 0 : (await readv(fd, left, end)).bytesRead;
    if (bytesRead === 0) {
      // The rest of the buffers is uninitialized memory, which no caller may see.
      return values.map((value, index) =>
        value.slice(0, Math.max(0, end - (run[index] as Place).at)),
      );
    }
    end += bytesRead;
    left = after(left, bytesRead);
  }
  return values;
}

/** Buffers for the values of a run, and a view for each value. */
function buffersFor(
  run: readonly Place[],
  allocate: Allocate,
): { buffers: Uint8Array[]; values: Uint8Array[] } {
  const buffers: Uint8Array[] = [];
  const values: Uint8Array[] = [];
  let first = 0;
  for (const [index, { at, size }] of run.entries()) {
    const begin = (run[first] as Place).at;
    const next = run[index + 1];
    if (next !== undefined && next.at + next.size - begin <= SHARED_BYTES) continue;
    const buffer = allocate(at + size - begin);
    buffers.push(buffer);
    for (const place of run.slice(first, index + 1)) {
      values.push(buffer.subarray(place.at - begin, place.at - begin + place.size));
    }
    first = index + 1;
  }
  return { buffers, values };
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
