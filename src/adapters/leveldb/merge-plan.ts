/** Chooses the tables of an append-only database that are worth merging. */
import type { Table } from "./level-manifest.ts";

/** A table of this size is never copied again. */
const FULL_BYTES = 1024 * 1024;
/** A merge costs four syncs, so it waits until it frees this many files. */
const FREED_COUNT_MIN = 12;
/** A plan ends once it copies this much, because the database is closed meanwhile. */
const PLAN_BYTES = 4 * FULL_BYTES;

/**
 * Groups of small tables that are neighbours in one level, in key order, with at most `mostCount`
 * tables in all. Only tables in level 0 can overlap each other, and LevelDB keeps those few.
 */
export function planMerges(
  tables: readonly Table[],
  mostCount: number,
  isExcluded: (table: Table) => boolean = () => false,
): readonly (readonly Table[])[] {
  if (tables.length <= FREED_COUNT_MIN) return [];
  const groups = neighbours(tables, isExcluded)
    .map(withoutLargeHead)
    .filter(({ length }) => length > 1);
  if (groups.flat().length - groups.length < FREED_COUNT_MIN) return [];
  const plan: Table[][] = [];
  let [leftCount, leftBytes] = [mostCount, PLAN_BYTES];
  for (const group of groups) {
    if (leftCount < 2 || leftBytes <= 0) break;
    const taken = group.slice(0, leftCount);
    plan.push(taken);
    leftCount -= taken.length;
    leftBytes -= bytesOf(taken);
  }
  return plan;
}

/** A table of another level ends a group too. LevelDB would rewrite it if the result spanned it. */
function neighbours(tables: readonly Table[], isExcluded: (table: Table) => boolean): Table[][] {
  const groups: Table[][] = [];
  let bytes = 0;
  for (const table of tables.filter(({ level }) => level > 0).sort(byFirstKey)) {
    const group = groups.at(-1);
    if (table.sizeBytes >= FULL_BYTES || isExcluded(table)) groups.push([]);
    else if (group?.[0]?.level === table.level && bytes < FULL_BYTES) {
      group.push(table);
      bytes += table.sizeBytes;
    } else {
      groups.push([table]);
      bytes = table.sizeBytes;
    }
  }
  return groups;
}

/** An earlier result is copied again only when that doubles it or makes it full. */
function withoutLargeHead(group: readonly Table[]): Table[] {
  let bytes = bytesOf(group);
  if (bytes >= FULL_BYTES) return [...group];
  const first = group.findIndex(({ sizeBytes }) => {
    bytes -= sizeBytes;
    return sizeBytes <= bytes;
  });
  return first < 0 ? [] : group.slice(first);
}

function bytesOf(tables: readonly Table[]): number {
  return tables.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** LevelDB's order: by key, and then from the newest change to the oldest. */
function byFirstKey({ smallest: left }: Table, { smallest: right }: Table): number {
  return (
    Buffer.compare(left.subarray(0, -8), right.subarray(0, -8)) ||
    Buffer.compare(right.subarray(-8).toReversed(), left.subarray(-8).toReversed())
  );
}
