/** A member of a consumer group, which reads the events and the transfers and commits what it has read. */
import { setTimeout as sleep } from "node:timers/promises";
import type { OffsetCommit, TopicPartition } from "../../../src/client/index.ts";
import { recordName } from "../../sim/clients/client-shared.ts";
import {
  type Batch,
  keyOf,
  onError,
  partitionsOf,
  type Shared,
  sdkOptions,
  TOPICS,
} from "./workload.ts";

const p = "consumer";
const group = "readers";
const topics = [TOPICS.events, TOPICS.transfers];
const COMMIT_PAUSE_MS = 500;

/** Reads until `writersDone`, and then to the end of each partition. */
export async function consumeInGroup(shared: Shared, writersDone: Promise<void>): Promise<void> {
  const { access, history, progress, sdk, troubles } = shared;
  const consumer = new sdk.Consumer({
    ...sdkOptions(access),
    groupId: group,
    autoOffsetReset: "earliest",
    isolationLevel: "read_committed",
    // The history must know every commit.
    enableAutoCommit: false,
  });
  troubles.watch(p, consumer);
  consumer.on("rebalance", ({ type }) => {
    if (type === "lost") troubles.add("failed operation", p, "it lost its partitions");
  });
  const partitions = partitionsOf(topics);
  const keys = partitions.map(keyOf);
  const reads = new Map(keys.map((key) => [key, progress.track(`the consumer reads ${key}`)]));
  const committed = progress.track("the consumer commits");
  const given = new Map<string, OffsetCommit>();

  const onAssigned = (assigned: readonly TopicPartition[]): void => {
    const generation = consumer.groupMetadata()?.generationId;
    if (generation === undefined || assigned.length === 0) return;
    history.write({ p, type: "info", f: "own", group, generation, keys: assigned.map(keyOf) });
  };
  const onRevoked = (revoked: readonly TopicPartition[]): void => {
    if (revoked.length === 0) return;
    for (const each of revoked) given.delete(keyOf(each));
    history.write({ p, type: "info", f: "disown", group, keys: revoked.map(keyOf) });
  };
  const eachBatch = ({ messages, partition, topic }: Batch): void => {
    const key = keyOf({ topic, partition });
    const records = messages.map((each) => [each.offset, recordName(each)] as const);
    history.write({ p, type: "info", f: "deliver", group, recs: { [key]: records } });
    for (const [offset] of records) given.set(key, { topic, partition, offset: offset + 1 });
    reads.get(key)?.();
  };
  const commit = async (): Promise<void> => {
    const generation = consumer.groupMetadata()?.generationId;
    if (generation === undefined || given.size === 0) return;
    const beganMs = performance.now();
    const offsets = Object.fromEntries([...given].map(([key, { offset }]) => [key, offset]));
    const of = history.write({ p, type: "invoke", f: "commit", group, generation, offsets });
    try {
      await consumer.commit([...given.values()]);
      history.write({ p, type: "ok", f: "commit", of });
      committed(beganMs);
    } catch (thrown) {
      history.write({ p, type: "info", f: "commit", of, error: String(thrown) });
      troubles.add("failed operation", p, `commit: ${thrown}`);
    }
  };
  const commitUntilDrained = async (): Promise<void> => {
    let isWritten = false;
    void writersDone.then(() => {
      isWritten = true;
    });
    for (; !isWritten; await sleep(COMMIT_PAUSE_MS)) {
      if (shared.pace.isConsumerPaused) consumer.pause(consumer.assignment());
      else consumer.resume(consumer.paused());
      if (!shared.pace.isIdle) await commit();
    }
    const of = history.write({ p, type: "invoke", f: "drain", group, keys });
    const ends = await consumer.endOffsets(partitions);
    while (ends.some((end) => (consumer.position(end) ?? 0) < end.offset)) await sleep(100);
    await consumer.close();
    history.write({ p, type: "ok", f: "drain", of });
  };

  await consumer.subscribe({ topics, onAssigned, onRevoked });
  await Promise.all([consumer.run({ eachBatch, onError }), commitUntilDrained()]);
}
