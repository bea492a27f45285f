import { expect, test } from "vitest";
import { afterLosses } from "../../../../src/server/coordinator/groups/partition-starts.ts";

test.each([
  ["the SDK", true, 4],
  ["a Kafka client, which could then commit nothing of an older epoch", false, -1],
])("without a leader, the epoch of an offset for %s", async (_, isSdk, expected) => {
  const image = { topics: new Map([["id", { partitions: [{ leader: -1, leaderEpoch: 4 }] }]]) };
  const partitions = [{ topicId: "id", partition: 0, offset: 9, leaderEpoch: -1 }];
  const fetched = await afterLosses({}, { partitions }, { image, isSdk }, () => ({}));
  expect(fetched.partitions).toMatchObject([{ offset: 9, leaderEpoch: expected }]);
});
