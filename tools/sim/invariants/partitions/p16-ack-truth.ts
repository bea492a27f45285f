/**
 * P16: an acknowledgement names the batch's offset in the leader's log.
 * P17: even with `leader.acks.enable`, the batch is on the leader's disk, and fsynced in the strict profile.
 * Sources: KIP-98; design goal 1 in ARCHITECTURE.md.
 */
import { isStrict } from "../../../../src/core/metadata/image-configs.ts";
import { segmentBase, segmentName } from "../../../../src/server/storage/segments/keys.ts";
import { CLEANED_SUFFIX } from "../../../../src/server/storage/segments/swap.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import { swapOf } from "../../observers/logs/observed-compaction.ts";
import { isInJournalOnly } from "../../observers/logs/observed-journal.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import { isBatchSynced } from "../../observers/logs/stored-runs.ts";
import {
  type Invariant,
  logStart,
  type RunContext,
  topicOfKey,
} from "../../observers/run-context.ts";

/**
 * Whether a loss of power would leave the batch. Between two renames of a swap it lies only in the
 * cleaned segment, which was whole and fsynced before the swap was written down.
 */
export function isSynced(
  context: RunContext,
  { node, key }: Pick<ObservedLog, "node" | "key">,
  batch: ObservedBatch,
): boolean {
  if (context.logs.isSyncedInJournal(node, key, batch)) return true;
  const disk = context.diskOf(node);
  const store = disk.node(batch.store);
  if (store?.type === "store") {
    return isBatchSynced(store.state, (batch.compacted ?? batch).endOffset);
  }
  if (isInJournalOnly(batch)) return false;
  const slash = batch.store.lastIndexOf("/");
  const base = segmentBase(batch.store.slice(slash + 1));
  const swap = swapOf({ disk }, key);
  if (swap === undefined || base === undefined || !swap.replaced.includes(base)) return false;
  const replica = batch.store.slice(0, slash);
  const cleaned = disk.node(`${replica}/${segmentName(swap.base)}${CLEANED_SUFFIX}`);
  return cleaned?.type === "store" && cleaned.state.unsyncedCount === 0;
}

export function ackTruth(context: RunContext): Invariant {
  return {
    onAcknowledged({ node, key, baseOffset, crc, acks }) {
      const log = context.logs.log(node, key);
      const batch = log?.at(baseOffset);
      const image = context.newestImage();
      const topic = topicOfKey(image, key);
      const isDeleted = topic === undefined || logStart(context, node, key) > baseOffset;
      if (batch?.crc !== crc) {
        if (isDeleted) return;
        context.fail(
          "P16 an acknowledgement names the batch's place",
          `${node} acknowledges ${key}:${baseOffset} with acks=${acks}, there ${batch === undefined ? "is nothing" : "are other bytes"} on its disk`,
        );
      } else if (
        !isDeleted &&
        isStrict(image, topic, new Map()) &&
        !isSynced(context, { node, key }, batch)
      ) {
        context.fail(
          "P17 what a leader acknowledges is fsynced",
          `${node} acknowledges ${key}:${baseOffset} with acks=${acks} before a sync covers it`,
        );
      }
    },
  };
}
