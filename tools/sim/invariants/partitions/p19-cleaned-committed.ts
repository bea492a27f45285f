/**
 * P19 for the log cleaner: it cleans only committed records. Otherwise a record could replace older
 * values and then be truncated. The check requires that as many replicas as the smallest allowed ISR
 * have had a log that reached that far. Source: Kafka's LogCleanerManager.
 */
import { minIsrOf } from "../../../../src/core/metadata/image-configs.ts";
import type { Offset } from "../../../../src/core/model/ids.ts";
import {
  type Invariant,
  partitionByKey,
  type RunContext,
  topicOfKey,
} from "../../observers/run-context.ts";

export function cleanedIsCommitted(context: RunContext): Invariant {
  /** By partition and machine: how far its log ever reached. */
  const reached = new Map<string, Map<string, Offset>>();
  return {
    onWritten({ key, node }, { endOffset }) {
      const ends = reached.get(key) ?? new Map<string, Offset>();
      reached.set(key, ends);
      ends.set(node, Math.max(ends.get(node) ?? 0, endOffset));
    },
    onCleaned(node, key, offset, restored) {
      const image = context.newestImage();
      const topic = topicOfKey(image, key);
      const state = partitionByKey(image, key);
      if (restored || topic === undefined || state === undefined) return;
      const ends = [...(reached.get(key)?.values() ?? [])];
      const count = ends.filter((end) => end >= offset).length;
      const wanted = minIsrOf(image, topic, state);
      if (count >= wanted) return;
      context.fail(
        "P19 only what is committed is cleaned",
        `${node} has cleaned ${key} up to ${offset}, which ${count} of ${wanted} replicas have had`,
      );
    },
  };
}
