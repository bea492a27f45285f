/** The transactional data of a fixture, from format 2 on. */
import assert from "node:assert/strict";
import type { Admin, NewTopic, Producer } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Build } from "../builds.ts";
import { readPartition } from "../read-partition.ts";
import { withBroker } from "./sequenced-producer.ts";

export const MIXED_TOPIC = "transactional";
export const COMPACTED_TOPIC = "transactional-compacted";
/** Its contents change when the open transaction ends, so manifests leave it out. */
export const OPEN_TOPIC = "transactional-open";
export const GROUP = "transformers";
export const OPEN_ID = "left-open";
/** The offset of `plain-0` that the last committed transaction stores for the group. */
export const COMMITTED_OFFSET = 6;

const ON_PURPOSE = new Error("the fixture aborts this transaction");
const MAX_TRANSACTION_TIMEOUT_MS = 900_000;

export function transactionalTopics(compaction: NewTopic["configs"]): readonly NewTopic[] {
  return [
    { name: MIXED_TOPIC, partitions: 2, configs: { "internal.segment.bytes": 1024 } },
    { name: COMPACTED_TOPIC, partitions: 1, configs: compaction },
    { name: OPEN_TOPIC, partitions: 1 },
  ];
}

/** Writes committed and aborted transactions. Each value begins with its transaction's outcome. */
export async function writeTransactions(
  build: Build,
  bootstrapServers: readonly string[],
  round: number,
): Promise<void> {
  await using producer = new build.sdk.Producer({ bootstrapServers, transactionalId: "finished" });
  for (const [index, outcome] of ["committed", "aborted", "committed", "aborted"].entries()) {
    const value = `${outcome} ${round}.${index}`;
    const ended = producer.transaction(async (transaction) => {
      const keys = ["key 0", "key 1", `key of ${value}`];
      await Promise.all([
        ...[0, 1].map((partition) => transaction.send({ topic: MIXED_TOPIC, partition, value })),
        ...keys.map((key) => transaction.send({ topic: COMPACTED_TOPIC, key, value })),
      ]);
      const offset = round * 4 + index;
      transaction.sendOffsets([{ topic: "plain", partition: 0, offset }], { groupId: GROUP });
      if (outcome === "aborted") throw ON_PURPOSE;
    });
    await (outcome === "aborted" ? assert.rejects(ended, ON_PURPOSE) : ended);
  }
  await using admin = new build.sdk.Admin({ bootstrapServers });
  await markersWritten(admin, "finished");
  // A record larger than a segment closes the active segment.
  await using plain = new build.sdk.Producer({ bootstrapServers });
  await plain.send({ topic: COMPACTED_TOPIC, key: `last ${round}`, value: "x".repeat(900) });
  await eventually("the cleaner has left one committed record per key", async () => {
    const partition = { topic: COMPACTED_TOPIC, partition: 0 };
    const messages = await readPartition(build, bootstrapServers, partition);
    return new Set(messages.map(({ key }) => String(key))).size === messages.length;
  });
}

/**
 * Leaves a transaction open, with a record between two plain ones and a pending group offset. Close
 * the returned producer only after the broker has stopped, because closing aborts the transaction.
 */
export async function openTransaction(
  build: Build,
  bootstrapServers: readonly string[],
  kafkaBootstrapServers: string[],
): Promise<Producer> {
  await using plain = new build.sdk.Producer({ bootstrapServers });
  await using admin = new build.sdk.Admin({ bootstrapServers });
  const producer = new build.sdk.Producer({
    bootstrapServers,
    transactionalId: OPEN_ID,
    transactionTimeoutMs: MAX_TRANSACTION_TIMEOUT_MS,
  });
  await plain.send({ topic: OPEN_TOPIC, value: "before" });
  await new Promise((resolve, reject) => {
    producer
      .transaction(async (transaction) => {
        resolve(await transaction.send({ topic: OPEN_TOPIC, value: "open" }));
        await new Promise(() => undefined);
      })
      .catch(reject);
  });
  await plain.send({ topic: OPEN_TOPIC, value: "after" });
  const [described] = await admin.describeTransactions([OPEN_ID]);
  // The SDK sends offsets only together with the commit.
  const { producerId, producerEpoch } = described!;
  const request = { transactionalId: OPEN_ID, producerId, producerEpoch, groupId: GROUP };
  const partitions = [{ partition: 0, offset: String(COMMITTED_OFFSET + 10) }];
  await withBroker(kafkaBootstrapServers, async (broker) => {
    await broker.addOffsetsToTxn(request);
    await broker.txnOffsetCommit({ ...request, topics: [{ topic: "plain", partitions }] });
  });
  return producer;
}

function markersWritten(admin: Admin, transactionalId: string): Promise<unknown> {
  return eventually(`the markers of ${transactionalId} are written`, async () => {
    const [described] = await admin.describeTransactions([transactionalId]);
    return described!.state.startsWith("Complete");
  });
}
