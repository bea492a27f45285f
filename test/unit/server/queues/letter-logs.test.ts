/** The search for dead letters asks the object store only for records that are there. */
import { expect, test } from "vitest";
import { LetterLogs } from "../../../../src/server/queues/monitor/letter-logs.ts";

test.each([
  { start: 88, downloads: [] },
  { start: 50, downloads: [50] },
])("a log from $start without a committed local record", async ({ downloads, start }) => {
  const name = { topic: "orders", topicId: "id", partition: 0 };
  const asked: number[] = [];
  const unifiedLog = {
    logStartOffset: start,
    isRemote: (offset) => offset >= start && offset < 88,
    download: async (offset) => {
      asked.push(offset);
      return { read: async () => [] };
    },
  };
  const follower = { name, unifiedLog, log: { logStartOffset: 88 }, highWatermark: 88 };
  const logs = new LetterLogs({}, { get: () => ({ follower }) });
  expect(logs.hasLetter(name, 90, false)).toBeUndefined();
  await logs.read();
  expect(asked).toEqual(downloads);
});
