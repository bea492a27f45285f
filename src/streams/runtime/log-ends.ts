/** Fresh word on the ends of input partitions. */
import { listOffsets } from "../../client/admin/log-admin.ts";
import type { ListedOffset } from "../../client/admin/types.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import type { PartitionState } from "../../client/consumer/core/partition-state.ts";
import type { TopicPartition } from "../../client/consumer/types.ts";
import type { InputRecord } from "../plan.ts";
import { LAST_RECORDS } from "../processor/record-times.ts";
import type { Clients } from "./clients.ts";

export const QUESTION_TIMEOUT_MS = 5_000;
/** The other brokers that are asked for the leader. One answer suffices. */
const WITNESSES = 2;
const POLL_MS = 20;

/** The high watermarks. One is undefined if another broker knows a newer leader than the one that answered. */
export async function confirmedEnds(
  cluster: ClusterClient,
  partitions: readonly TopicPartition[],
  signal: AbortSignal,
): Promise<(ListedOffset | undefined)[]> {
  const call = { signal, timeoutMs: QUESTION_TIMEOUT_MS };
  const queries = partitions.map(({ partition, topic }) => ({
    topic,
    partition,
    offset: "end" as const,
  }));
  const request = {
    topics: [...new Set(queries.map(({ topic }) => topic))],
    noTopics: false,
    allowAutoTopicCreation: false,
  };
  const views = new Map<number, Promise<void>>();
  const viewOf = (broker: number): Promise<void> => {
    const ask = async (): Promise<void> =>
      cluster.remember(await cluster.connection(broker)!.call("Metadata", request, call));
    if (!views.has(broker)) views.set(broker, ask());
    return views.get(broker)!;
  };
  const ends = await listOffsets(cluster, queries, { readCommitted: false }, call);
  return await Promise.all(
    ends.map(async (end) =>
      (await isCurrentLeader(cluster.cache, end, viewOf)) ? end : undefined,
    ),
  );
}

/** `learn` adds a broker's metadata to the cache. */
export async function isCurrentLeader(
  cache: ClusterClient["cache"],
  { leaderEpoch, partition, topic }: Pick<ListedOffset, "leaderEpoch" | "partition" | "topic">,
  learn: (broker: number) => Promise<void>,
): Promise<boolean> {
  const others = cache.brokers().filter(({ id }) => id !== cache.leader(topic, partition)?.leader);
  if (others.length > 0) await Promise.any(others.slice(0, WITNESSES).map(({ id }) => learn(id)));
  return (cache.leader(topic, partition)?.leaderEpoch ?? 0) <= leaderEpoch;
}

/** Reads a few records from the end of an input, apart from its task. There may be none. */
export async function lastRecords(
  { environment, feed }: Clients,
  {
    lastStableOffset: end,
    partition,
    position = 0,
    topic,
    topicId,
  }: Pick<PartitionState, "lastStableOffset" | "partition" | "position" | "topic" | "topicId">,
  signal: AbortSignal,
): Promise<readonly InputRecord[]> {
  // A global table is reading the same topic.
  if (feed.driver.core.state(topic, partition) !== undefined) return [];
  const state = feed.add(topic, partition, Math.max(position, end - LAST_RECORDS), topicId);
  let records: readonly InputRecord[] = [];
  try {
    for (let waitedMs = 0; waitedMs < QUESTION_TIMEOUT_MS; waitedMs += POLL_MS) {
      await environment.timers.sleep(POLL_MS, signal);
      const taken = await feed.take(state, LAST_RECORDS);
      if (taken.length > 0) records = taken;
      if (state.failed || (state.position ?? 0) >= end) break;
    }
    return records;
  } finally {
    feed.remove(state);
  }
}
