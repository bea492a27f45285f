/**
 * P11, leader epochs: every batch carries an epoch in which the partition had a leader, and that
 * leader first wrote or sent it. The epochs in a checkpoint match the batches of its log. P3's check
 * covers that epochs rise along a log. Sources: KIP-101, KIP-279.
 */
import { entryOf, newMap } from "../../observers/position-map.ts";
import { type Invariant, logStart, type RunContext } from "../../observers/run-context.ts";
import { partitionSteps } from "../controller/partition-steps.ts";

export function leaderEpochs(context: RunContext): Invariant {
  /** By partition and leader epoch. */
  const leaders = new Map<string, Map<number, number>>();
  /** A restored or mirrored partition's first epoch. The copied batches keep their earlier ones. */
  const restoredBelow = new Map<string, number>();
  return {
    onMetadata(step) {
      for (const { key, after, record } of partitionSteps(step)) {
        const isNew = record.type === "partition" && !leaders.has(key);
        if (isNew && step.records.some(({ type }) => type === "topic-restoring")) {
          restoredBelow.set(key, after.leaderEpoch);
        }
        const mark = step.after.topics.get(record.topicId)?.mirror;
        if (mark?.source) restoredBelow.set(key, mark.ownEpoch);
        const ofKey = entryOf(leaders, key, newMap);
        if (after.leader !== -1) ofKey.set(after.leaderEpoch, after.leader);
      }
    },
    onWritten(log, batch, _index, restored) {
      if (restored || leaders.get(log.key)?.has(batch.leaderEpoch) !== false) return;
      if (batch.leaderEpoch < (restoredBelow.get(log.key) ?? 0)) return;
      context.fail(
        "P11 each epoch has its leader",
        `${log.node} wrote ${log.key}:${batch.baseOffset} of epoch ${batch.leaderEpoch}, which had no leader`,
      );
    },
    onFrame({ from, fetching }) {
      const { key, start } = fetching;
      const leader = leaders.get(key)?.get(start.leaderEpoch);
      if (leader === undefined || context.nodeOf(leader) === from.node) return;
      context.fail(
        "P11 each epoch has its leader",
        `${from.node} sends ${key} in epoch ${start.leaderEpoch} of broker ${leader}`,
      );
    },
    onCheckpoint(node, key, { offset, epochs }, restored) {
      const log = context.logs.log(node, key);
      if (restored || log === undefined) return;
      let next = 0;
      for (const batch of log.batches) {
        if (batch.endOffset > offset) break;
        while ((epochs[next]?.startOffset ?? Number.POSITIVE_INFINITY) <= batch.baseOffset) next++;
        const covering = epochs[next - 1];
        if (covering?.epoch === batch.leaderEpoch) continue;
        // Epochs are remembered from the log's start on; its segment may hold batches from before it.
        if (covering === undefined && batch.baseOffset < logStart(context, node, key)) continue;
        context.fail(
          "P11 remembered epochs are those of the log",
          `${node} remembers ${JSON.stringify(epochs)} of ${key}, offset ${batch.baseOffset} is of ${batch.leaderEpoch}`,
        );
        return;
      }
    },
  };
}
