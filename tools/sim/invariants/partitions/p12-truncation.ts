/**
 * P12, truncation: a replica truncates its log only when its leader reports a divergence or an offset
 * out of range, or when it opens a log whose end may be torn. It never removes a batch that it has
 * saved as committed, except after an unclean election or a rewind. Sources: KIP-101, KIP-279, KIP-595;
 * KAFKA-1211 (truncation to the replica's own high watermark).
 */
import { type Invariant, isRewound, type RunContext } from "../../observers/run-context.ts";

const STATEMENT = "P12 only a divergence truncates";

export function truncation(context: RunContext): Invariant {
  /** By machine, life and partition. */
  const told = new Set<string>();
  /** By machine: faults of its disk before the present life. */
  const faultsBefore = new Map<string, number>();
  return {
    onProcessStart({ node }) {
      faultsBefore.set(node.name, node.disk.faultsCount);
    },
    onRefusal({ follower, key }, { diverging, error }) {
      if (diverging === undefined && error !== "OFFSET_OUT_OF_RANGE") return;
      told.add(`${follower.node} ${follower.boot} ${key}`);
    },
    onRemoved(log, batch, how) {
      const { node, key } = log;
      const boot = context.incarnationOf(node)?.boot;
      // Whole segments go with the log start, or with the replica.
      if (how !== "truncated" || boot === undefined) return;
      const head = context.states.head(node, key);
      if (head?.cut?.reset === true || isRewound(context, key, batch)) return;
      const saved = context.states.savedHighWatermark(node, key);
      if (batch.endOffset <= saved && context.newestImage().uncleanElectionsCount === 0) {
        context.fail(
          STATEMENT,
          `${node} removes ${key}:${batch.baseOffset} to ${batch.endOffset}, it saved ${saved} as committed`,
        );
      }
      // It opens its logs as it starts, and after a fault of its disk once more.
      const failed = context.diskOf(node).faultsCount > (faultsBefore.get(node) ?? 0);
      const opens = failed || !context.isRunning(node);
      if (opens || told.has(`${node} ${boot} ${key}`)) return;
      context.fail(
        STATEMENT,
        `${node} removes ${key}:${batch.baseOffset} and no leader told it to`,
      );
    },
  };
}
