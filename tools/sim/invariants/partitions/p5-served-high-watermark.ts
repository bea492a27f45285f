/**
 * P5: once a client has seen a high watermark, neither that leader nor a later one reports a lower
 * latest offset. A leader that does not know the offset yet returns an error. A deposed leader that
 * has not heard of its successor may lag. Only a rewind lowers it. Source: KIP-207.
 *
 * As in Kafka, the high watermark in a fetch response may lag after an election. It bounds that
 * response and does not mark the log's end. P2's check covers it within a leader epoch.
 */
import { type Offset, partitionKey } from "../../../../src/core/model/ids.ts";
import {
  type Invariant,
  type ListCall,
  partitionByKey,
  type RunContext,
} from "../../observers/run-context.ts";

const LATEST = -1;

export function servedHighWatermark(context: RunContext): Invariant {
  /** By partition, by leader epoch. */
  const served = new Map<string, Map<number, Offset>>();
  const asked = new WeakMap<ListCall, ReadonlyMap<number, Offset>>();
  const serve = (key: string, leaderEpoch: number, offset: Offset): void => {
    const epochs = served.get(key) ?? new Map<number, Offset>();
    served.set(key, epochs);
    epochs.set(leaderEpoch, Math.max(epochs.get(leaderEpoch) ?? 0, offset));
  };
  return {
    onMetadata({ after, before }) {
      for (const { id, rewind } of after.topics.values()) {
        if (rewind?.epoch === before.topics.get(id)?.rewind?.epoch) continue;
        for (const [partition, end] of rewind?.endOffsets.entries() ?? []) {
          const epochs = served.get(partitionKey(id, partition));
          for (const [epoch, offset] of epochs ?? []) epochs?.set(epoch, Math.min(offset, end));
        }
      }
    },
    onFetched({ where, key }, { error, highWatermark }) {
      const image = context.imageOf(where.node);
      if (key === undefined || error !== undefined || image === undefined) return;
      serve(key, partitionByKey(image, key)?.leaderEpoch ?? 0, highWatermark);
    },
    onListCall(call) {
      if (call.key === undefined || call.item.timestamp !== LATEST) return;
      // The answer is then the last stable offset.
      if (call.item.isolationLevel === "read_committed" && context.transactions.has(call.key))
        return;
      asked.set(call, new Map(served.get(call.key)));
    },
    onListed(call, { error, offset, leaderEpoch }) {
      const shown = asked.get(call);
      if (call.key === undefined || shown === undefined || error !== undefined) return;
      serve(call.key, leaderEpoch, offset);
      // What an unclean election gave up is gone, and counted.
      if (context.newestImage().uncleanElectionsCount > 0) return;
      for (const [epoch, least] of shown) {
        if (epoch > leaderEpoch || offset >= least) continue;
        context.fail(
          "P5 the latest offset never falls",
          `${call.where.node} says in epoch ${leaderEpoch} that ${call.key} ends at ${offset}, clients had been shown ${least} in epoch ${epoch}`,
        );
      }
    },
  };
}
