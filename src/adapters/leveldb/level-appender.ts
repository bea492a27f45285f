/**
 * Uses an append-only database while it is closed. A write adds a record to its write-ahead log as
 * LevelDB would, so the next opening recovers it like any other. The newest entries are read from that
 * log too. Opening a database costs milliseconds and five file descriptors, whereas this keeps a few
 * numbers and no descriptor.
 */

import fs from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { promisify } from "node:util";
import { EMPTY_BYTES } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type {
  StoreAppender,
  StoreIndex,
  StoreOptions,
  WriteOperation,
} from "../../ports/key-value-store.ts";
import { briefFiles } from "../disk/brief-files.ts";
import { ClosedFile } from "../disk/closed-file.ts";
import { SharedDescriptor } from "../disk/shared-descriptor.ts";
import { FIRST_LOG, writeEmptyDatabase } from "./level-creation.ts";
import { levelError } from "./level-errors.ts";
import {
  decodeChanges,
  decodeWriteAheadLog,
  encodeRecord,
  encodeWrite,
  fileName,
} from "./level-format.ts";
import { Manifest } from "./level-manifest.ts";
import { needsRecovery, numbersOf } from "./level-recovery.ts";
import { detachedReader, placeValues, VALUES_NAME } from "./value-file.ts";
import { INDEX_ENTRIES_COUNT, type StoredEntry, ValueIndex } from "./value-index.ts";

/** An opening reads the whole log, and makes one table for each write buffer that it fills. */
const LOG_BYTES_MAX = 128 * 1024;
/** A key in a table is followed by its sequence number and type. */
const KEY_SUFFIX_BYTES = 8;

const readFile = promisify(fs.readFile);

/** Undefined unless the database has one whole log. Opening it deals with the rest. */
export async function openAppender(
  path: string,
  { createIfMissing = false }: Pick<StoreOptions, "createIfMissing"> = {},
): Promise<StoreAppender | undefined> {
  try {
    const names = await readdir(path);
    if (names.length === 0 && createIfMissing) return new LevelAppender(await create(path));
    const [number, ...others] = numbersOf(names);
    if (number === undefined || others.length > 0 || needsRecovery(names)) return undefined;
    const manifest = await Manifest.read(path, names);
    if (number !== manifest.logNumber || manifest.isDamaged) return undefined;
    const [logPath, valuesPath] = [`${path}/${fileName(number, "log")}`, `${path}/${VALUES_NAME}`];
    const bytes = await readFile(logPath);
    if (bytes.length >= LOG_BYTES_MAX) return undefined;
    const { state, lastSequence } = decodeWriteAheadLog(bytes);
    if (state !== "whole") return undefined;
    const valuesBytes = names.includes(VALUES_NAME) ? (await stat(valuesPath)).size : undefined;
    return new LevelAppender({
      log: new ClosedFile(logPath, bytes.length),
      values: new ClosedFile(valuesPath, valuesBytes),
      lastSequence: Math.max(lastSequence, manifest.lastSequence),
      tablesEnd: lastKeyOf(manifest),
    });
  } catch {
    return undefined;
  }
}

async function create(path: string): Promise<ClosedDatabase> {
  await writeEmptyDatabase(path);
  return {
    log: new ClosedFile(`${path}/${FIRST_LOG}`, 0),
    values: new ClosedFile(`${path}/${VALUES_NAME}`, undefined),
    lastSequence: 0,
    tablesEnd: EMPTY_BYTES,
  };
}

function lastKeyOf({ tables }: Manifest): Uint8Array {
  const keys = tables.map(({ largest }) => largest.subarray(0, -KEY_SUFFIX_BYTES));
  return Uint8Array.from(keys.sort(Buffer.compare).at(-1) ?? EMPTY_BYTES);
}

interface ClosedDatabase {
  readonly log: ClosedFile;
  readonly values: ClosedFile;
  lastSequence: number;
  /** Entries with a larger key are only in the log. */
  readonly tablesEnd: Uint8Array;
}

class LevelAppender implements StoreAppender {
  readonly #database: ClosedDatabase;
  /** Stays rejected after a failure, because the files' ends are then unknown. */
  #lastWrite: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(database: ClosedDatabase) {
    this.#database = database;
  }

  get isFull(): boolean {
    return this.#database.log.sizeBytes >= LOG_BYTES_MAX;
  }

  async write(
    operations: readonly WriteOperation[],
    { sync }: { readonly sync: boolean },
  ): Promise<void> {
    this.#checkOpen();
    const database = this.#database;
    const { log, values } = database;
    this.#lastWrite = this.#lastWrite.then(async () => {
      const { placed, values: parts } = placeValues(operations, true, values.sizeBytes);
      // The values are synced first, so that no pointer outlives its value in a power loss.
      await values.append(parts, sync);
      const write = encodeWrite(database.lastSequence + 1, placed);
      await log.append([encodeRecord(write, log.sizeBytes)], sync);
      database.lastSequence += placed.length;
    });
    await this.#lastWrite;
  }

  async index(gte: Uint8Array): Promise<StoreIndex | undefined> {
    this.#checkOpen();
    const { log, values, tablesEnd } = this.#database;
    if (Buffer.compare(gte, tablesEnd) <= 0) return undefined;
    // A write may be adding to both files, so only the completed ones are read.
    const [logBytes, endBytes] = [log.sizeBytes, values.sizeBytes];
    const bytes = await briefFiles
      .run(() => readFile(log.path))
      .catch((thrown: unknown) => {
        throw levelError(thrown, `cannot read ${log.path}`);
      });
    const { changes, intactBytes } = decodeChanges(bytes.subarray(0, logBytes));
    if (intactBytes < logBytes) return undefined;
    const entries = entriesOf(changes, gte).slice(0, INDEX_ENTRIES_COUNT);
    if (entries.length === 0) return undefined;
    const file = new SharedDescriptor(values.path);
    return new ValueIndex(entries, detachedReader({ file, endBytes }));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#lastWrite.catch(() => undefined);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new OttlaError("CLOSED", `${this.#database.log.path} is closed`);
  }
}

/** What the log's changes leave of the keys from `gte` on, in key order. */
function entriesOf(all: readonly WriteOperation[], gte: Uint8Array): readonly StoredEntry[] {
  const changes = all
    .filter(({ key }) => Buffer.compare(key, gte) >= 0)
    .sort((left, right) => Buffer.compare(left.key, right.key));
  return changes.flatMap((change, at) => {
    // The sort is stable, so the last change of a key is its newest.
    const next = changes[at + 1];
    const isReplaced = next !== undefined && Buffer.compare(change.key, next.key) === 0;
    return change.type === "put" && !isReplaced ? [[change.key, change.value] as const] : [];
  });
}
