/** The public API of a build as a flat list of entries, one line each in the stored form. */

import { join } from "node:path";
import { compareText } from "../../../src/core/base/text.ts";
import { fixturesOf, type Release } from "../builds.ts";
import { commandEntries, errorEntries, metricEntries, protoEntries } from "./table-entries.ts";
import { typeEntries } from "./type-entries.ts";

export type Snapshot = ReadonlyMap<string, readonly string[]>;

export function snapshotFileOf(release: Release): string {
  return join(fixturesOf(release), "api.txt");
}

/** `root` is a built package. */
export async function takeSnapshot(root: string): Promise<Snapshot> {
  return new Map([
    ...typeEntries(root),
    ...(await commandEntries(root)),
    ...protoEntries(root),
    ...(await metricEntries(root)),
    ...(await errorEntries(root)),
  ]);
}

export function formatSnapshot(snapshot: Snapshot): string {
  const lines = [...snapshot].map(([name, facts]) =>
    [name, ...[...facts].sort(compareText)].join("\t"),
  );
  return `${lines.sort((a, b) => (a < b ? -1 : 1)).join("\n")}\n`;
}

export function parseSnapshot(text: string): Snapshot {
  const rows = text.trimEnd().split("\n");
  return new Map(rows.map((row) => row.split("\t")).map(([name = "", ...facts]) => [name, facts]));
}
