/**
 * Makes LevelDB read its tables with `pread`. It would map them into memory, where a page that the
 * drive cannot deliver kills the process with SIGBUS instead of failing one read.
 *
 * LevelDB has no option for this, but it maps at most 1,000 tables in a process (`util/env_posix.cc`).
 * A placeholder database takes all of those mappings and keeps them. Its tables are links to one empty
 * table, and its directory is removed again at once.
 */
import { linkSync, mkdtempSync, rmSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import type { KeyValueStores } from "../../ports/key-value-store.ts";
import { encodeRecord, fileName, TAGS } from "./level-format.ts";
import { Level } from "./level-package.ts";
import { levelStores } from "./level-stores.ts";

const MAPPINGS_COUNT = 1_000;
const FIRST_NUMBER = 128;
/** A block without entries, then a footer that names it as both the metaindex and the index. */
const EMPTY_TABLE = Buffer.from(
  `00000000010000000000000000${"00080008".padEnd(80, "0")}57fb808b247547db`,
  "hex",
);

/** Keeps the placeholder from being collected, which would close it. */
let placeholder: Promise<Level> | undefined;

/**
 * Like `levelStores`, but on Linux no table is mapped. Call it before any database with tables is
 * open. If the mappings cannot be taken, `onFailure` is called and the stores still work.
 */
export function unmappedLevelStores(onFailure: (reason: string) => void): KeyValueStores {
  // On macOS and Windows, making the links would slow down the start.
  if (process.platform !== "linux") return levelStores;
  placeholder ??= takeMappings("/dev/shm").catch(() => takeMappings(tmpdir()));
  const taken = placeholder.catch((thrown: unknown) => onFailure(String(thrown)));
  return {
    ...levelStores,
    open: (path, options) => taken.then(() => levelStores.open(path, options)),
  };
}

/** The calls are synchronous, because 2,000 asynchronous ones cost several times as much CPU. */
async function takeMappings(parent: string): Promise<Level> {
  const path = mkdtempSync(`${parent}/ottla-mappings-`);
  try {
    const tables = Array.from(
      { length: MAPPINGS_COUNT },
      (_, index) => `${path}/${fileName(FIRST_NUMBER + index, "ldb")}`,
    );
    writeFileSync(`${path}/table`, EMPTY_TABLE);
    for (const table of tables) linkSync(`${path}/table`, table);
    writeFileSync(`${path}/MANIFEST-000001`, manifest());
    writeFileSync(`${path}/CURRENT`, "MANIFEST-000001\n");
    // The cache of open tables has 16 shards, and each must have room for its share.
    const level = new Level(path, {
      createIfMissing: false,
      maxOpenFiles: 16 * MAPPINGS_COUNT,
    });
    await level.open();
    // The search for a first key opens every table.
    await level.keys().all();
    for (const table of tables) unlinkSync(table);
    return level;
  } finally {
    rmSync(path, { recursive: true, force: true });
  }
}

/** Puts the tables on level 1 with separate key ranges, so that LevelDB never compacts them. */
function manifest(): Uint8Array {
  const counters = [TAGS.logNumber, 0, TAGS.lastSequence, 0, TAGS.nextFileNumber, 0xff, 0x7f];
  // A length, the table's number as the key, and eight bytes of sequence number and type.
  const key = [10, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
  const table = Uint8Array.of(TAGS.newFile, 1, 0, 0, EMPTY_TABLE.length, ...key, ...key);
  const tables = Buffer.alloc(MAPPINGS_COUNT * table.length, table);
  for (let index = 0; index < MAPPINGS_COUNT; index++) {
    const at = index * table.length;
    const number = FIRST_NUMBER + index;
    // The number as a varint of two bytes, in its own field and in both keys.
    tables[at + 2] = tables[at + 6] = tables[at + 17] = (number & 127) | 128;
    tables[at + 3] = tables[at + 7] = tables[at + 18] = number >> 7;
  }
  return encodeRecord(Buffer.concat([Uint8Array.from(counters), tables]));
}
