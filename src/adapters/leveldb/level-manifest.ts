/**
 * A database's manifest: the history of its tables since it was last opened (`db/version_edit.cc`).
 * It is read in pieces, and only the current state is kept, because the history may be gigabytes.
 */
import fs from "node:fs";
import { promisify } from "node:util";
import { replaceFile } from "../disk/replace-file.ts";
import { damagedError } from "./level-errors.ts";
import {
  BLOCK_BYTES,
  encodeRecord,
  FieldReader,
  FieldWriter,
  isCutShort,
  recordsOf,
  TAGS,
} from "./level-format.ts";

const PIECE_BYTES = 8 * BLOCK_BYTES;
const LEVELS_COUNT = 7;

/** These cost less CPU per call than those in `fs/promises`. */
const [open, close, fstat] = [promisify(fs.open), promisify(fs.close), promisify(fs.fstat)];
const [read, readFile] = [promisify(fs.read), promisify(fs.readFile)];

export interface Table {
  readonly level: number;
  readonly number: number;
  readonly sizeBytes: number;
  /** Its first and last key, each followed by eight bytes of sequence number and type. */
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
}

export class Manifest {
  /** It has a bad record that is not a torn last write. The state is the one before that record. */
  isDamaged = false;
  recordsCount = 0;
  readonly #file: string;
  readonly #tables = new Map<number, Table>();
  /** By tag. */
  readonly #counters = new Map<number, number>();
  /** Where each level's next compaction begins. */
  readonly #pointers = new Map<number, Uint8Array>();

  private constructor(file: string) {
    this.#file = file;
  }

  /** `names` are the files in the directory `path`. */
  static async read(path: string, names: readonly string[]): Promise<Manifest> {
    const name = await manifestName(path);
    if (!names.includes(name)) throw damagedError(path, "CURRENT names no manifest");
    const manifest = new Manifest(`${path}/${name}`);
    const fd = await open(manifest.#file, "r");
    await manifest.#load(fd).finally(() => close(fd));
    return manifest;
  }

  /** The logs with lower numbers are in tables. 0 until the database was first opened. */
  get logNumber(): number {
    return this.#counters.get(TAGS.logNumber) ?? 0;
  }

  get lastSequence(): number {
    return this.#counters.get(TAGS.lastSequence) ?? 0;
  }

  get tables(): Table[] {
    return [...this.#tables.values()];
  }

  takeFileNumber(): number {
    const number = this.#counters.get(TAGS.nextFileNumber) ?? 0;
    this.#counters.set(TAGS.nextFileNumber, number + 1);
    return number;
  }

  replaceTables(old: readonly Table[], table: Table): void {
    for (const { level, number } of old) this.#tables.delete(placeOf(level, number));
    this.#tables.set(placeOf(table.level, table.number), table);
  }

  /** Atomically replaces the file with one record of the state. The database must be closed. */
  async save(): Promise<void> {
    const fields = new FieldWriter();
    for (const [tag, value] of this.#counters) fields.number(tag).number(value);
    for (const [level, key] of this.#pointers) {
      fields.number(TAGS.compactPointer).number(level).bytes(key);
    }
    for (const { level, number, sizeBytes, smallest, largest } of this.#tables.values()) {
      fields.number(TAGS.newFile).number(level).number(number).number(sizeBytes);
      fields.bytes(smallest).bytes(largest);
    }
    await replaceFile(this.#file, encodeRecord(fields.written));
  }

  async #load(fd: number): Promise<void> {
    const { size } = await fstat(fd);
    let begun: Uint8Array[] = [];
    for (let at = 0; at < size && !this.isDamaged; at += PIECE_BYTES) {
      const piece = Buffer.allocUnsafe(Math.min(PIECE_BYTES, size - at));
      const { bytesRead } = await read(fd, piece, 0, piece.length, at);
      if (bytesRead < piece.length) throw new Error(`${this.#file} was read only in part`);
      const { records, rest, begun: next } = recordsOf(piece, begun);
      for (const record of records) this.#apply(new FieldReader(record));
      begun = next;
      if (rest.length === 0) continue;
      // LevelDB accepts the same two endings, which a crash can leave.
      const isTorn = isCutShort(rest, size) || rest.every((byte) => byte === 0);
      this.isDamaged ||= !isTorn || at + piece.length < size;
    }
  }

  #apply(fields: FieldReader): void {
    this.recordsCount++;
    while (fields.hasMore && !this.isDamaged) {
      const tag = fields.number();
      switch (tag) {
        case TAGS.logNumber:
        case TAGS.previousLogNumber:
        case TAGS.nextFileNumber:
        case TAGS.lastSequence:
          this.#counters.set(tag, fields.number());
          break;
        case TAGS.comparator:
          // The field is optional, and Node has only the default comparator.
          fields.bytes();
          break;
        case TAGS.compactPointer:
          this.#pointers.set(fields.number(), fields.bytes());
          break;
        case TAGS.deletedFile:
          this.#tables.delete(placeOf(fields.number(), fields.number()));
          break;
        case TAGS.newFile:
          this.replaceTables([], {
            level: fields.number(),
            number: fields.number(),
            sizeBytes: fields.number(),
            // A view would keep its whole piece of the file in memory.
            smallest: Buffer.from(fields.bytes()),
            largest: Buffer.from(fields.bytes()),
          });
          break;
        default:
          this.isDamaged = true;
      }
    }
  }
}

export async function manifestName(path: string): Promise<string> {
  return (await readFile(`${path}/CURRENT`, "utf8")).trimEnd();
}

/** An edit names a table by its level and its number. */
function placeOf(level: number, number: number): number {
  return number * LEVELS_COUNT + level;
}
