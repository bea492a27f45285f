/** What each quantity may reach under the load of this tool. The first matching row applies. */
import type { Budget } from "./verdict.ts";

const KB = 1_000;
const MB = 1_000_000;

interface Row extends Budget {
  readonly name: string;
  /** Matches labels such as `broker 1: tables in quiet`. */
  readonly pattern: RegExp;
}

function row(name: string, pattern: RegExp, limit: number, tolerance: number): Row {
  return { name, pattern, limit, tolerance };
}

export const BUDGETS: readonly Row[] = [
  // Unused objects wait for the next sweep.
  row("files in the object store", /files in object store/, 5_000, 200),
  row("bytes in the object store", /bytes in object store/, 100 * MB, 4 * MB),
  // Each of the three quiet partitions collects about a dozen tables before they are merged.
  row("tables", /tables in/, 1_000, 24),
  row("other files", /other files in/, 1_000, 24),
  // A database starts both files again when they have grown by 256 KiB together.
  row("bytes of manifests", /MANIFEST bytes/, 2 * MB, 40 * KB),
  row("bytes of LOG files", /LOG bytes/, 2 * MB, 140 * KB),
  // A busy coordinator's segment is rolled at 4 MiB.
  row("bytes of the group coordinator's log", /bytes in __consumer_offsets/, 16 * MB, 2.2 * MB),
  row("bytes of the other internal topics", /bytes in _/, 16 * MB, 64 * KB),
  row("bytes of the busy topic and the journal", /bytes in (busy|journal)/, 16 * MB, MB),
  // LevelDB keeps overwritten values in its write buffer, and in about 10 MB of tables.
  row(
    "bytes of other databases",
    /bytes in (broker|raft|schedules|streams|long)/,
    100 * MB,
    12 * MB,
  ),
  // It grows to 64 MiB in the first minutes.
  row("bytes of the disk reserve", /bytes in reserve$/, 68 * MB, 34 * MB),
  row("bytes of other topics and files", /data bytes in/, 100 * MB, 64 * KB),

  // The compiler's data adds about 3 MB in the first minutes.
  row("heap bytes", /heap bytes/, 256 * MB, 2.5 * MB),
  row("buffer bytes", /buffer bytes/, 256 * MB, 2 * MB),
  row("resident bytes", /resident bytes/, 2_000 * MB, 32 * MB),
  // A broker remembers 10,000 deleted topics and 10,000 quota buckets, so a round may add one of each.
  row("entries for deleted topics and users", /broker.*with temp-(topic|user) keys/, 15_000, 16),
  // The coordinator remembers the last expired ids.
  row("entries for transactional ids", /entries with temp-transaction/, 1_000, 10),
  row("entries for other temporary names", /entries with temp-/, 1_000, 4),
  row("other entries, such as producers", /entries with/, 100_000, 500),

  // A database closes after a minute without use.
  row("descriptors of files", /descriptors of files/, 2_000, 60),
  row("other descriptors", /descriptors of/, 1_000, 8),
  row("metric series with temporary names", /series with temp-/, 1_000, 4),
  row("other metric series", /series with/, 10_000, 100),
];
