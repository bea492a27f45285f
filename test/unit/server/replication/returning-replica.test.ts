/** A replica that returns with an open transaction, after the leader has compacted its log. */
import { expect, test } from "vitest";
import { type Batch, isTransactional } from "../../../../src/core/record/batch.ts";
import { DenseBatches } from "../../../../src/core/record/dense-batches.ts";
import { AbortedIndex } from "../../../../src/core/replica/transaction-index.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { batchesOf } from "../../../support/transaction-batches.ts";
import { image, partition } from "./cluster-image.ts";
import { ReplicaCluster } from "./replica-cluster.ts";

/** The batch after compaction has extended it over those that are gone. */
function grown(kept: Batch, ...gone: (Batch | undefined)[]): Batch {
  const dense = new DenseBatches({ crc32c, isReferenced: () => false });
  dense.keep(kept);
  for (const batch of gone) dense.remove((batch as Batch).header);
  return dense.finish() as Batch;
}

/**
 * Broker 3 has a plain batch and one of a transaction. The leader has since aborted that transaction
 * and removed its batch, and its marker too unless `keepsMarker`.
 */
async function returning(adding: number[], keepsMarker: boolean) {
  const cluster = await ReplicaCluster.start();
  await cluster.begin(image([partition()]));
  for (const batch of batchesOf("- 7 a7 - -")) cluster.leader(1)?.append(batch);
  await cluster.until(() => cluster.leader(1)?.highWatermark === 5);
  const leader = cluster.log(1);
  const [plain, aborted, marker, removed, last] = leader.batches as [Batch, ...Batch[]];
  leader.batches = keepsMarker
    ? [grown(plain, aborted), marker as Batch, grown(removed as Batch, last)]
    : [grown(plain, aborted, marker, removed), last as Batch];

  const log = cluster.log(3);
  await log.truncateTo(2);
  log.producers.restore([]);
  log.transactions.restore(new AbortedIndex(), []);
  for (const batch of log.batches) log.producers.apply(batch);
  expect(log.producers.firstUnstableOffset).toBe(1);
  cluster.publish(image([partition({ isr: [1, 2], adding, leaderEpoch: 2, partitionEpoch: 2 })]));
  await cluster.until(() => log.logEndOffset === 5);
  return log;
}

test("a replica that was moved away and back discards a log whose marker may be gone", async () => {
  const log = await returning([3], false);
  expect(log.batches.filter(({ header }) => isTransactional(header))).toEqual([]);
  expect(log.lastStableOffset(5)).toBe(5);
  expect(log.operations).toEqual(["truncate 2", "reset 0"]);
});

test("a replica that stayed assigned keeps its log, and gets the marker", async () => {
  const log = await returning([], true);
  expect(log.aborted.entries).toMatchObject([{ firstOffset: 1, markerOffset: 2 }]);
  expect(log.operations).toEqual(["truncate 2"]);
});

test("a replica that was cut off for long discards its log before it sees any metadata", async () => {
  const cluster = await ReplicaCluster.start();
  cluster.config = { ...cluster.config, deleteRetentionMs: 40_000 };
  await cluster.begin(image([partition()]));
  const batches = batchesOf("- 7 a7 -");
  for (const batch of batches.slice(0, 2)) cluster.leader(1)?.append(batch);
  await cluster.until(() => cluster.leader(1)?.highWatermark === 2);
  const { network } = cluster.member(1).memory;
  network.setLink("node-1", "node-3", "hold");
  await cluster.run(41_000);

  for (const batch of batches.slice(2)) cluster.leader(1)?.append(batch);
  const leader = cluster.log(1);
  const [plain, aborted, marker, last] = leader.batches as [Batch, ...Batch[]];
  leader.batches = [grown(plain, aborted, marker), last as Batch];
  network.setLink("node-1", "node-3", "open");
  const log = cluster.log(3);
  await cluster.until(() => log.logEndOffset === 4, 60_000);
  expect([log.operations, log.lastStableOffset(4)]).toEqual([["reset 0"], 4]);
});
