/** Replication throttles (KIP-73): what is built up is held back, what is in sync is not. */
import { beforeEach, expect, test } from "vitest";
import type { PartitionState } from "../../../../src/core/metadata/records.ts";
import { image, partition, TOPIC_CONFIG } from "./cluster-image.ts";
import { ReplicaCluster } from "./replica-cluster.ts";

const BATCHES = 100;
const BATCH_BYTES = 10_000;

let cluster: ReplicaCluster;

beforeEach(async () => {
  cluster = await ReplicaCluster.start();
});

/** A log of a megabyte on 1 and 2; broker 3 is about to fetch all of it. */
async function grown(leader: readonly string[], follower: readonly string[]): Promise<void> {
  cluster.config = { ...TOPIC_CONFIG, throttledReplicas: { leader, follower } };
  await cluster.begin(image([partition({ isr: [1, 2] })]));
  cluster.member(3).manager.onMetadata(image([]));
  for (let index = 0; index < BATCHES; index++) cluster.append(1, "x".repeat(BATCH_BYTES));
  await cluster.until(() => cluster.log(2).durableEndOffset === BATCHES);
}

async function build(state: Partial<PartitionState> = {}): Promise<void> {
  cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2, ...state })]));
  await cluster.run(1);
}

const fetched = (): number => cluster.log(3).logEndOffset;
const inKilobytes = (bytes: number): number => (bytes * BATCH_BYTES) / 1_000;

test.each([
  ["its leader's rate", ["0:1"], [], { leader: 100_000, follower: Number.MAX_SAFE_INTEGER }],
  ["its own", [], ["0:3"], { leader: Number.MAX_SAFE_INTEGER, follower: 100_000 }],
  ["the lower of both", ["*"], ["*"], { leader: 100_000, follower: 300_000 }],
])("a follower that is built up is sent %s, and no more", async (_, leader, follower, rates) => {
  cluster.rates = rates;
  await grown(leader, follower);
  await build();
  await cluster.run(5_000);
  // A second's worth at once, and then 100 kB a second; the batch that overdraws it comes whole.
  expect(inKilobytes(fetched())).toBeGreaterThan(400);
  expect(inKilobytes(fetched())).toBeLessThan(650);
  await cluster.until(() => fetched() === BATCHES, 60_000);
});

test("another replica, and one in sync, are not held back", async () => {
  cluster.rates = { leader: 1_000, follower: 1_000 };
  await grown(["1:1", "0:2"], ["0:2"]);
  await build();
  await cluster.until(() => fetched() === BATCHES);
  expect(cluster.log(2).logEndOffset).toBe(BATCHES);
});

test("leaders share the rate of a follower", async () => {
  cluster.rates = { leader: Number.MAX_SAFE_INTEGER, follower: 100_000 };
  await grown([], ["0:3", "1:3"]);
  const other = { isr: [1, 2], leader: 2, leaderEpoch: 1 };
  cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 }), partition(other)]));
  await cluster.run(5_001);
  expect(inKilobytes(fetched())).toBeGreaterThan(200);
  expect(inKilobytes(fetched())).toBeLessThan(350);
});

test("a throttle that is lifted holds nobody up any more", async () => {
  cluster.rates = { leader: 0, follower: Number.MAX_SAFE_INTEGER };
  await grown(["*"], []);
  await build();
  await cluster.run(10_000);
  expect(fetched()).toBe(0);
  cluster.rates = { leader: Number.MAX_SAFE_INTEGER, follower: Number.MAX_SAFE_INTEGER };
  await cluster.until(() => fetched() === BATCHES);
});
