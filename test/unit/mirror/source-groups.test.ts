/** Kafka's start offset of a share group is behind the jobs that were acknowledged last. */
import { expect, test } from "vitest";
import type { TopicId } from "../../../src/core/model/ids.ts";
import { readGroups } from "../../../src/mirror/groups/source-groups.ts";
import type { MirrorSource } from "../../../src/mirror/source/source.ts";

const DRAINED = {
  groupState: "Empty",
  startOffset: 4,
  lagBefore: 0,
  /** From the moment at which the end is listed. */
  lagAfter: 0,
  end: { offset: 10 } as object,
};

async function readQueue(changes: Partial<typeof DRAINED>) {
  const { end, groupState, lagAfter, lagBefore, startOffset } = { ...DRAINED, ...changes };
  let lag = lagBefore;
  const topic = (topicName: string, errorCode: number) => ({
    topicName,
    partitions: [{ partitionIndex: 0, startOffset, lag, errorCode, ranges: null }],
  });
  const source = {
    // One response serves as ListGroups and as DescribeShareGroupOffsets.
    ask: async () => {
      const topics = [topic("jobs", 0), topic("offline-and-not-mirrored", 5)];
      const group = { groupId: "q", groupType: "share", groupState, errorCode: 0, topics };
      return { errorCode: 0, groups: [group] };
    },
    listOffsets: async () => {
      lag = lagAfter;
      return [end];
    },
  };
  const { groups } = await readGroups(source as unknown as MirrorSource, {
    brokers: [1],
    matches: () => true,
    topics: new Map([["id" as TopicId, "jobs"]]),
    requireStable: true,
  });
  return groups[0];
}

test.each<[string, number, Partial<typeof DRAINED>]>([
  ["is drained", 10, {}],
  ["has unfinished jobs", 4, { lagBefore: 1, lagAfter: 1 }],
  ["gets a job while it is read", 4, { lagAfter: 1 }],
  ["has an unknown lag", 4, { lagBefore: -1, lagAfter: -1 }],
  ["has members", 4, { groupState: "Stable" }],
  ["has read past an open transaction", 4, { end: { offset: 2 } }],
  ["has not started", -1, { startOffset: -1 }],
])("a queue that %s continues at offset %i", async (_, offset, changes) => {
  expect(await readQueue(changes)).toMatchObject({ error: undefined, positions: [{ offset }] });
});

test("a drained queue whose end cannot be listed has that error", async () => {
  const error = { code: "LEADER_NOT_AVAILABLE", message: "no leader" };
  expect((await readQueue({ end: { error } }))?.error?.code).toBe(error.code);
});
