/** Work on stored data: compaction, search by time, the schema registry, and restores from S3. */
import { extname } from "node:path";
import { alone } from "../../workloads/cleaner.ts";
import { registry } from "../stored/registry.ts";
import { restore } from "../stored/restore.ts";
import { timeSearch } from "../stored/time-search.ts";
import type { Rows } from "../sweep.ts";

const COMPACTION = new URL(
  `../stored/compaction-process${extname(import.meta.url)}`,
  import.meta.url,
);

export const ROWS: Rows = {
  compaction: ({ runs, scale }) => alone(COMPACTION.href, runs, scale),
  "time-search": timeSearch,
  registry,
  restore,
};
