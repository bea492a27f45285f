/**
 * P25 and S4: after a store has refused a write, nothing is written to it until it is reopened,
 * because LevelDB loses such writes silently. Sources: LevelDB 1.20 as measured on a full disk;
 * Rebello et al., ATC 2020 (failed fsyncs).
 */
import type { Invariant, RunContext } from "../../observers/run-context.ts";

export function writeFence(context: RunContext): Invariant {
  return {
    onWriteAfterFailure(node, path) {
      context.fail(
        "P25 nothing is written after a refused write",
        `${node} writes to ${path}, which has refused a write since it was opened`,
      );
    },
  };
}
