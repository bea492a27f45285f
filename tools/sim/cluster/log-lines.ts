/** Puts the brokers' warnings into the timeline, and fails the run at an error that no fault explains. */
import type { Cluster } from "./cluster.ts";

const EXPLAINED_BY_DISK = /storage|disk|database|log|replica|segment|directory|write|flush|open/i;

export function watchLogLines(cluster: Cluster, isVerbose: boolean): void {
  const { world } = cluster;
  cluster.onLog = ({ node, level, message, fields }) => {
    const text = `${node} ${level}: ${message} ${JSON.stringify(fields, jsonError)}`;
    if (level === "error") {
      const explained =
        // Drawn values may be too small for what is written.
        fields["code"] === "INVALID_CONFIG" ||
        (cluster.diskOf(node).faultsCount > 0 && EXPLAINED_BY_DISK.test(message));
      cluster.note(text);
      if (!explained) cluster.fail("nothing is logged as an error without a cause", text);
    } else if (level === "warn") cluster.note(text);
    else if (level === "info" && isVerbose)
      world.onNote({ atMs: world.nowMs, text: cluster.named(text) });
  };
}

function jsonError(_key: string, value: unknown): unknown {
  return value instanceof Error ? value.message : value;
}
