/**
 * Merges the small tables of a closed append-only database. Each opening turns the write-ahead log
 * into a table, and LevelDB never merges tables whose keys do not overlap. Its compaction would not
 * verify checksums either, so the blocks are checked and copied here.
 *
 * The new tables are durable before the manifest names them, and the old ones are removed only after
 * that. A crash leaves at most some tables without a name, which the next opening deletes.
 */
import fs from "node:fs";
import { readdir, unlink } from "node:fs/promises";
import { promisify } from "node:util";
import type { MergedTables } from "../../ports/key-value-store.ts";
import { replaceFile } from "../disk/replace-file.ts";
import { damagedError, levelError } from "./level-errors.ts";
import { fileName } from "./level-format.ts";
import { Manifest, type Table } from "./level-manifest.ts";
import { planMerges } from "./merge-plan.ts";
import { type DataBlock, decodeTable, encodeTable } from "./table-format.ts";

const STEP_TABLES_COUNT = 512;
const UNREADABLE_COUNT_MAX = 16;

const readFile = promisify(fs.readFile);

/** See `KeyValueStores.mergeTables`. */
export async function mergeTables(path: string): Promise<MergedTables> {
  try {
    const names = await readdir(path);
    const manifest = await Manifest.read(path, names);
    if (manifest.isDamaged || !names.includes(fileName(manifest.logNumber, "log"))) {
      throw damagedError(path, "its manifest is damaged, or its write-ahead log is missing");
    }
    return await mergeTablesOf(path, manifest, STEP_TABLES_COUNT);
  } catch (thrown) {
    throw levelError(thrown, `cannot merge the tables of ${path}`);
  }
}

/** Merges up to `mostCount` tables. One that cannot be read stays as it is, between its neighbours. */
export async function mergeTablesOf(
  path: string,
  manifest: Manifest,
  mostCount: number,
): Promise<MergedTables> {
  const fileOf = (number: number): string => `${path}/${fileName(number, "ldb")}`;
  const blocks = new Map<Table, readonly DataBlock[]>();
  const unreadable = new Map<Table, string>();
  let plan: ReturnType<typeof planMerges>;
  do {
    plan = planMerges(manifest.tables, mostCount, (table) => unreadable.has(table));
    for (const table of plan.flat().filter((each) => !blocks.has(each))) {
      try {
        const file = await readFile(fileOf(table.number));
        if (file.length !== table.sizeBytes) throw new Error("it has the wrong size");
        blocks.set(table, decodeTable(file, table.largest));
      } catch (thrown) {
        // So many errors mean that the drive or the process is in trouble.
        if (unreadable.size >= UNREADABLE_COUNT_MAX) throw thrown;
        unreadable.set(table, levelError(thrown, fileOf(table.number)).message);
      }
    }
  } while (plan.flat().some((table) => unreadable.has(table)));

  for (const group of plan) {
    const file = encodeTable(group.flatMap((table) => blocks.get(table) as readonly DataBlock[]));
    const [{ level, smallest }, { largest }] = [group[0] as Table, group.at(-1) as Table];
    const number = manifest.takeFileNumber();
    await replaceFile(fileOf(number), file);
    manifest.replaceTables(group, { level, number, sizeBytes: file.length, smallest, largest });
  }
  if (plan.length > 0) await manifest.save();
  for (const { number } of plan.flat()) await unlink(fileOf(number));
  return { freedCount: plan.flat().length - plan.length, unreadable: [...unreadable.values()] };
}
