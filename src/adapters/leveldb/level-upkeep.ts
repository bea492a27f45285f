/** Work on a database's files just before LevelDB opens it. */
import type { StoreOptions } from "../../ports/key-value-store.ts";
import { damagedError, levelError } from "./level-errors.ts";
import type { Manifest } from "./level-manifest.ts";
import { Level } from "./level-package.ts";
import { levelPath } from "./level-path.ts";
import { planMerges } from "./merge-plan.ts";
import { mergeTablesOf } from "./table-merge.ts";

/** While LevelDB reads a manifest, it keeps every table that the manifest ever named in memory. */
const MANIFEST_RECORDS_MAX = 10_000;
/** Few, because a request may be waiting for the opening. */
const MERGED_TABLES_MAX = 32;

/** Shortens a long manifest, and merges the small tables of an append-only database. */
export async function keepUp(
  path: string,
  manifest: Manifest,
  { appendOnly = false }: StoreOptions,
): Promise<void> {
  const isLong = manifest.recordsCount > MANIFEST_RECORDS_MAX;
  const hasMerges = appendOnly && planMerges(manifest.tables, MERGED_TABLES_MAX).length > 0;
  if (!isLong && !hasMerges) return;
  await checkUnlocked(path);
  if (manifest.isDamaged) throw damagedError(path, "its manifest is damaged");
  if (isLong) await manifest.save();
  // The database is whole after a failure, as on a full disk, and the next opening tries again.
  if (hasMerges) await mergeTablesOf(path, manifest, MERGED_TABLES_MAX).catch(() => undefined);
}

/** This opening always fails, after LevelDB has tried its lock and before it reads anything. */
export async function checkUnlocked(path: string): Promise<void> {
  const { location, release } = await levelPath(path);
  try {
    await new Level(location, { createIfMissing: false, errorIfExists: true }).open();
  } catch (thrown) {
    if (!levelError(thrown, path).message.includes("error_if_exists")) throw thrown;
  } finally {
    await release();
  }
}
