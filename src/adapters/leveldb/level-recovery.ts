/**
 * Keeps LevelDB's recovery from destroying data. Without `paranoid_checks`, which Node cannot set, it
 * ignores an error on a write-ahead log and then deletes that log. It also deletes every table that
 * the manifest does not name, even if the manifest is incomplete or was just created in place of a
 * missing one.
 *
 * Before the database opens, each log with writes gets a second name, which LevelDB leaves alone:
 *
 *   <n>.log.saved     until it is certain that the log was read. If it was not, or the
 *                     process died first, the next opening hands the log to LevelDB again
 *   <n>.log.damaged   the log has lost writes. Every opening reports that, until the next write
 *   <n>.log.kept      the same log after that write, for inspection
 */
import { readFile as readFileWithCallback } from "node:fs";
import { link, readdir, unlink, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import type { WriteOperation } from "../../ports/key-value-store.ts";
import { rename } from "../disk/busy-files.ts";
import { isMissing, syncDirectory } from "../disk/durable-directory.ts";
import { isUncreated } from "./level-creation.ts";
import { damagedError } from "./level-errors.ts";
import {
  decodeChanges,
  decodeWriteAheadLog,
  fileName,
  type WriteAheadLog,
} from "./level-format.ts";
import { Manifest } from "./level-manifest.ts";
import { checkUnlocked } from "./level-upkeep.ts";

/** It costs less CPU per call than the one in `fs/promises`. */
const readFile = promisify(readFileWithCallback);

const [LOG, SAVED, DAMAGED, KEPT] = ["log", "log.saved", "log.damaged", "log.kept"];

interface FoundLog extends WriteAheadLog {
  readonly number: number;
  readonly bytes: Uint8Array;
}

interface OpenDatabase {
  getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
}

export class LevelRecovery {
  /** The directory holds no database. */
  readonly isNew: boolean;
  /** A write-ahead log is missing or has bad bytes, even if only at its end. */
  hasBadLog = false;
  readonly #path: string;
  /** The logs with writes that LevelDB is to read, oldest first. */
  #logs: readonly FoundLog[] = [];
  /** The numbers of the `.damaged` files. */
  readonly #damaged: Set<number>;

  private constructor(path: string, names: readonly string[], isNew: boolean) {
    this.#path = path;
    this.isNew = isNew;
    this.#damaged = new Set(numbersOf(names, DAMAGED));
  }

  /**
   * Call it before LevelDB opens `path`. `onChecked` runs for an existing database that may be opened.
   * Rejects with DIRECTORY_DAMAGED or the system's error.
   */
  static async prepare(
    path: string,
    onChecked: (manifest: Manifest) => Promise<void>,
  ): Promise<LevelRecovery> {
    const names = await namesIn(path);
    const recovery = new LevelRecovery(path, names, await isUncreated(path, names));
    if (recovery.isNew) {
      if (!names.includes("CURRENT")) return recovery;
      await checkUnlocked(path);
      await unlink(`${path}/CURRENT`);
      return recovery;
    }
    if (!names.includes("CURRENT")) throw damagedError(path, "CURRENT is missing");
    const manifest = await Manifest.read(path, names);
    await recovery.#checkLogIsThere(names, manifest);
    await onChecked(manifest);
    await recovery.#saveLogs(names, manifest);
    return recovery;
  }

  /** For a database without data. */
  static async skip(path: string): Promise<LevelRecovery> {
    const names = await namesIn(path);
    return new LevelRecovery(path, names, !names.includes("CURRENT"));
  }

  /** See `KeyValueStore.hasLostWrites`. */
  get hasLostWrites(): boolean {
    return this.#damaged.size > 0;
  }

  /**
   * Call it once LevelDB is open. Returns the error that LevelDB ignored, if any. The database must
   * then be closed without a write.
   */
  async confirm(database: OpenDatabase): Promise<string | undefined> {
    if (this.#logs.length === 0) return undefined;
    const ignored = await readFile(`${this.#path}/LOG`, "utf8").then(
      (text) => this.#findIgnoredError(text.split("\n")),
      // On Windows, LevelDB writes no info log if its path has a character outside ASCII.
      (thrown) => (isMissing(thrown) ? this.#findMissingWrite(database) : Promise.reject(thrown)),
    );
    if (ignored === undefined) await this.release();
    return ignored;
  }

  #findIgnoredError(lines: readonly string[]): string | undefined {
    for (const { number, state } of this.#logs) {
      const name = fileName(number, LOG);
      const ignored = lines.find(
        (line) =>
          /ignoring error/i.test(line) &&
          line.includes(name) &&
          (state === "whole" || line.includes("IO error")),
      );
      if (ignored !== undefined) return ignored.slice(ignored.search(/\(?ignoring error/i));
      const wasRead = lines.some((line) => line.trimEnd().endsWith(`Recovering log #${number}`));
      if (!wasRead) return `${name} was not read`;
    }
    return undefined;
  }

  /** Compares the last change of each key in the logs with the database. */
  async #findMissingWrite(database: OpenDatabase): Promise<string | undefined> {
    const latest = new Map<string, WriteOperation>();
    for (const log of this.#logs.toSorted((a, b) => a.lastSequence - b.lastSequence)) {
      for (const change of decodeChanges(log.bytes).changes) {
        latest.set(Buffer.from(change.key).toString("latin1"), change);
      }
    }
    const changes = [...latest.values()];
    const values = await database.getMany(changes.map(({ key }) => key));
    const isWhole = changes.every((change, index) => {
      const value = values[index];
      if (change.type === "delete") return value === undefined;
      return value !== undefined && Buffer.compare(value, change.value) === 0;
    });
    // LevelDB also applies the writes after a damaged place. The loss is reported in any case.
    const isDamaged = this.#logs.some(({ state }) => state === "damaged");
    return isWhole || isDamaged ? undefined : "a write is missing after an IO error";
  }

  /** Removes the second names, oldest first: an older log alone would undo the newer one's writes. */
  async release(): Promise<void> {
    for (const { number } of this.#logs) await unlink(this.#file(number, SAVED));
    this.#logs = [];
  }

  /** Durably ends the report of lost writes. */
  async acknowledge(): Promise<void> {
    for (const number of this.#damaged) {
      await rename(this.#file(number, DAMAGED), this.#file(number, KEPT));
    }
    await syncDirectory(this.#path);
    this.#damaged.clear();
  }

  async #checkLogIsThere(names: readonly string[], { logNumber }: Manifest): Promise<void> {
    const numbers = numbersOf(names, LOG);
    // A log is created before the manifest names it, and deleted only after it names a later one.
    const isLogMissing = logNumber > 0 && !numbers.some((number) => number <= logNumber);
    if (isLogMissing && numbers.length > 0) {
      throw damagedError(
        this.#path,
        `${fileName(logNumber, LOG)} or the end of the manifest is missing`,
      );
    }
    if (isLogMissing) {
      await writeFile(this.#file(logNumber, DAMAGED), "", { flag: "a" });
      this.#damaged.add(logNumber);
      this.hasBadLog = true;
    }
  }

  async #saveLogs(names: readonly string[], manifest: Manifest): Promise<void> {
    const live = await this.#read(
      numbersOf(names).filter((number) => number >= manifest.logNumber),
      LOG,
    );
    this.#logs = [...live, ...(await this.#restore(names, manifest, live))];
    for (const log of this.#logs) {
      await this.#link(log, SAVED);
      this.hasBadLog ||= log.state !== "whole";
      if (log.state === "whole" || (log.state === "torn" && log === this.#logs.at(-1))) continue;
      await this.#link(log, DAMAGED);
      this.#damaged.add(log.number);
    }
  }

  /**
   * Turns the saved logs that LevelDB has deleted into its newest logs. A write that it reads twice
   * keeps its sequence number, so it does no harm as long as nothing was written since.
   */
  async #restore(
    names: readonly string[],
    manifest: Manifest,
    live: readonly FoundLog[],
  ): Promise<readonly FoundLog[]> {
    const saved = await this.#read(
      numbersOf(names, SAVED).filter((number) => !live.some((log) => log.number === number)),
      SAVED,
    );
    const newest = (all: readonly { readonly lastSequence: number }[]): number =>
      Math.max(...all.map(({ lastSequence }) => lastSequence));
    // A power loss can bring back a name that was removed.
    const isOutdated = newest([manifest, ...live]) > newest(saved);
    const restored: FoundLog[] = [];
    let number = Math.max(manifest.logNumber, ...numbersOf(names, LOG));
    for (const log of saved) {
      const from = this.#file(log.number, SAVED);
      if (isOutdated) await unlink(from);
      else {
        await rename(from, this.#file(++number, LOG));
        restored.push({ ...log, number });
      }
    }
    return restored;
  }

  /** Leaves out the empty files. */
  async #read(numbers: readonly number[], extension: string): Promise<readonly FoundLog[]> {
    const logs: FoundLog[] = [];
    for (const number of numbers) {
      const bytes = await readFile(this.#file(number, extension));
      if (bytes.length > 0) logs.push({ number, bytes, ...decodeWriteAheadLog(bytes) });
    }
    return logs;
  }

  /** LevelDB syncs the directory before it deletes a log, which makes the new name durable too. */
  async #link({ number, bytes }: FoundLog, extension: string): Promise<void> {
    const path = this.#file(number, extension);
    // The name may be left from an earlier attempt, and some file systems have no hard links.
    await link(this.#file(number, LOG), path).catch(async () => {
      await writeFile(`${this.#path}/draft`, bytes, { flush: true });
      await rename(`${this.#path}/draft`, path);
    });
  }

  #file(number: number, extension: string): string {
    return `${this.#path}/${fileName(number, extension)}`;
  }
}

/** Whether an opening has a log to read again, or a loss to report. */
export function needsRecovery(names: readonly string[]): boolean {
  return names.some((name) => name.endsWith(SAVED) || name.endsWith(DAMAGED));
}

/** The numbers of the write-ahead logs among `names`, or of the files with another extension. */
export function numbersOf(names: readonly string[], extension = LOG): readonly number[] {
  return names
    .map((name) => Number.parseInt(name, 10))
    .filter((number, index) => names[index] === fileName(number, extension))
    .sort((left, right) => left - right);
}

async function namesIn(path: string): Promise<readonly string[]> {
  try {
    return await readdir(path);
  } catch (thrown) {
    if (isMissing(thrown)) return [];
    throw thrown;
  }
}
