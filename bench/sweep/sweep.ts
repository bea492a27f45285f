/**
 * The sweep: what each feature costs through each interface, beside a peer or a stated baseline.
 * Every file in `rows` exports `ROWS`.
 */
import { readdirSync } from "node:fs";
import { extname } from "node:path";
import type { Figure } from "../report.ts";

export interface Sweep {
  readonly runs: number;
  /** The fraction of the full load. */
  readonly scale: number;
  /** The directory of another built copy of Ottla. */
  readonly baseline?: string | undefined;
}

export type Rows = Readonly<Record<string, (sweep: Sweep) => Promise<Figure[]>>>;

export async function sweepRows(): Promise<Rows> {
  const folder = new URL("rows/", import.meta.url);
  const files = readdirSync(folder).filter((file) => extname(file) === extname(import.meta.url));
  const modules: { readonly ROWS: Rows }[] = await Promise.all(
    files.map((file) => import(new URL(file, folder).href)),
  );
  return Object.fromEntries(modules.flatMap(({ ROWS }) => Object.entries(ROWS)));
}
