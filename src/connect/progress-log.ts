/** Logs the progress of a snapshot, and each warning when it appears. */
import type { Context } from "./connector.ts";
import { describeSnapshot, REPORT_INTERVAL_MS } from "./status/core/status.ts";

export function logProgress({ log, progress }: Pick<Context, "log" | "progress">): Disposable {
  let before = { ...structuredClone(progress), atMs: performance.now() };
  const timer = setInterval(() => {
    const now = { ...structuredClone(progress), atMs: performance.now() };
    for (const warning of new Set(now.warnings).difference(new Set(before.warnings)))
      log(`warning: ${warning}`);
    if (now.snapshot !== null) {
      const rows =
        before.snapshot?.table === now.snapshot.table
          ? now.snapshot.rows - before.snapshot.rows
          : -1;
      const rate = Math.round((1_000 * rows) / (now.atMs - before.atMs)).toLocaleString("en");
      // The first line of a table has no rate, because its start is not known.
      log(describeSnapshot(now.snapshot) + (rows < 0 ? "" : `, ${rate} rows/s`));
    }
    before = now;
  }, REPORT_INTERVAL_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
