/**
 * Writes to an append-only database while it is closed, by adding records to its write-ahead log as
 * LevelDB would. The next opening recovers them like any others. Opening a database costs milliseconds
 * and five file descriptors, whereas this keeps three numbers and no descriptor.
 */

import fs, { constants } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { promisify } from "node:util";
import { OttlaError } from "../../core/model/errors.ts";
import type { StoreAppender, WriteOperation } from "../../ports/key-value-store.ts";
import { briefFiles } from "../disk/brief-files.ts";
import { levelError } from "./level-errors.ts";
import { decodeWriteAheadLog, encodeRecord, encodeWrite, fileName } from "./level-format.ts";
import { Manifest } from "./level-manifest.ts";
import { needsRecovery, numbersOf } from "./level-recovery.ts";
import { placeValues, VALUES_NAME, writeAll } from "./value-file.ts";

/** An opening reads the whole log, and makes one table for each write buffer that it fills. */
const LOG_BYTES_MAX = 128 * 1024;

const [open, close, datasync] = [promisify(fs.open), promisify(fs.close), promisify(fs.fdatasync)];
const readFile = promisify(fs.readFile);

interface End {
  readonly path: string;
  bytes: number;
}

/** Undefined unless the database has a value file and one whole log. Opening it deals with the rest. */
export async function openAppender(path: string): Promise<StoreAppender | undefined> {
  try {
    const names = await readdir(path);
    const [number, ...others] = numbersOf(names);
    if (!names.includes(VALUES_NAME) || others.length > 0 || needsRecovery(names)) return undefined;
    const manifest = await Manifest.read(path, names);
    if (number !== manifest.logNumber) return undefined;
    const [logPath, valuesPath] = [`${path}/${fileName(number, "log")}`, `${path}/${VALUES_NAME}`];
    const bytes = await readFile(logPath);
    if (bytes.length >= LOG_BYTES_MAX) return undefined;
    const { state, lastSequence } = decodeWriteAheadLog(bytes);
    if (state !== "whole") return undefined;
    return new LevelAppender(
      { path: logPath, bytes: bytes.length },
      { path: valuesPath, bytes: (await stat(valuesPath)).size },
      Math.max(lastSequence, manifest.lastSequence),
    );
  } catch {
    return undefined;
  }
}

class LevelAppender implements StoreAppender {
  readonly #log: End;
  readonly #values: End;
  #lastSequence: number;
  /** Stays rejected after a failure, because the files' ends are then unknown. */
  #lastWrite: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(log: End, values: End, lastSequence: number) {
    this.#log = log;
    this.#values = values;
    this.#lastSequence = lastSequence;
  }

  get isFull(): boolean {
    return this.#log.bytes >= LOG_BYTES_MAX;
  }

  async write(
    operations: readonly WriteOperation[],
    { sync }: { readonly sync: boolean },
  ): Promise<void> {
    if (this.#isClosed) throw new OttlaError("CLOSED", `${this.#log.path} is closed`);
    this.#lastWrite = this.#lastWrite.then(async () => {
      const { placed, values } = placeValues(operations, true, this.#values.bytes);
      // The values are synced first, so that no pointer outlives its value in a power loss.
      await append(this.#values, values, sync);
      const write = encodeWrite(this.#lastSequence + 1, placed);
      await append(this.#log, [encodeRecord(write, this.#log.bytes)], sync);
      this.#lastSequence += placed.length;
    });
    await this.#lastWrite;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#lastWrite.catch(() => undefined);
  }
}

/** The sync also covers the earlier writes to the file, whichever descriptor made them. */
async function append(end: End, parts: readonly Uint8Array[], sync: boolean): Promise<void> {
  try {
    await briefFiles.run(async () => {
      const fd = await open(end.path, constants.O_WRONLY);
      try {
        end.bytes = await writeAll(fd, parts, end.bytes);
        if (sync) await datasync(fd);
      } finally {
        await close(fd);
      }
    });
  } catch (thrown) {
    throw levelError(thrown, `cannot write ${end.path}`);
  }
}
