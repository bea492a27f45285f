import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import {
  decodeReplicationDown,
  encodeReplicationDown,
} from "../../../../src/adapters/peers/replication-frames.ts";
import type { Batch } from "../../../../src/core/record/batch.ts";
import { restOfBatch } from "../../../../src/core/record/dense-batches.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { image, partition } from "./cluster-image.ts";
import { ReplicaCluster } from "./replica-cluster.ts";

test("each replica learns the smallest cleaned offset, also of replicas that are away", async () => {
  const cluster = await ReplicaCluster.start();
  const known = (): number[] => [1, 2].map((id) => cluster.log(id).compaction.othersCleanedOffset);
  let end = 0;
  const exchange = async (): Promise<void> => {
    for (let round = 0; round < 2; round++) {
      cluster.append(1, "a");
      end++;
      await cluster.until(() => cluster.leader(1)?.highWatermark === end);
    }
  };
  await cluster.begin(image([partition()]));
  for (const [id, offset] of [
    [1, 20],
    [2, 30],
    [3, 10],
  ] as const) {
    cluster.log(id).compaction.cleanedOffset = offset;
  }
  await exchange();
  expect(known()).toEqual([10, 10]);

  // Broker 3 does not learn of the new leader epoch, so it reports nothing in it.
  const away = { isr: [1, 2], leaderEpoch: 2, partitionEpoch: 2 };
  for (const id of [1, 2]) cluster.publish(image([partition(away)]), id);
  await cluster.until(() => cluster.leader(1)?.leaderEpoch === 2);
  await exchange();
  expect(known()).toEqual([0, 0]);

  const removed = image([partition({ ...away, replicas: [1, 2], partitionEpoch: 3 })]);
  for (const id of [1, 2]) cluster.publish(removed, id);
  await exchange();
  // If it were moved back now, it would not notice that it had been away.
  expect(known()).toEqual([0, 0]);
  await cluster.run(31_000);
  expect(known()).toEqual([30, 20]);
});

test("a replica that needs every tombstone discards its log once, and never while in sync", async () => {
  const cluster = await ReplicaCluster.start();
  cluster.config = { ...cluster.config, deleteRetentionMs: 0 };
  await cluster.begin(image([partition()]));
  cluster.append(1, "a");
  await cluster.run(31_000);
  // A restore or a mirror appends batches that are compacted already.
  const { header } = cluster.log(1).batches[0] as Batch;
  cluster.leader(1)?.append(restOfBatch(header, 0, crc32c));
  await cluster.until(() => cluster.leader(1)?.highWatermark === 2);
  const log = cluster.log(3);
  expect(log.operations).toEqual([]);

  await log.truncateTo(1);
  const movedBack = { isr: [1, 2], adding: [3], leaderEpoch: 2, partitionEpoch: 2 };
  cluster.publish(image([partition(movedBack)]));
  await cluster.until(() => log.logEndOffset === 2);
  expect(log.operations).toEqual(["truncate 1", "reset 0"]);
});

test.each([undefined, 2 ** 40])("a frame carries the cleaned offset %s", (allCleanedOffset) => {
  const fetched = {
    handle: 1,
    highWatermark: 5,
    logStartOffset: 0,
    batches: Uint8Array.of(1, 2),
    allCleanedOffset,
    appendTimes: [],
  };
  const frame = { type: "frame", partitions: [fetched, fetched] } as const;
  const encoded = encodeReplicationDown(frame);
  const bytes = Buffer.alloc(encoded.length);
  expect(encoded.copy(bytes, 0)).toBe(encoded.length);
  expect(decodeReplicationDown(bytes)).toEqual(frame);
});
