import { expect, test } from "vitest";
import { captureCut } from "../../../../src/server/backup/capture.ts";

const AT = { topicId: "id", partition: 0, endOffset: 5 };
const FAILOVER = { code: "LEADER_NOT_AVAILABLE", message: "no leader" };

/** Each answer of the leader takes a minute. Null means that the upload is running. */
function capture(answer: (count: number) => unknown) {
  let count = 0;
  const image = {
    remoteLogs: new Map(),
    topics: new Map([["id", { id: "id", partitions: [{ leader: 1 }] }]]),
  };
  return captureCut(
    { clock: { monotonicMs: () => count * 60_000 }, timers: { sleep: () => Promise.resolve() } },
    { image: () => image, ask: () => Promise.resolve([answer(count++)]) },
    { ends: [{ ...AT, label: "t-0", leader: 1 }], snapshot: image, starts: new Map() },
  );
}

test("a long upload outlives a second failover", async () => {
  const done = { ...AT, startOffset: 0 };
  const answers = [FAILOVER, null, FAILOVER, done];
  expect(await capture((count) => answers[count])).toEqual({ partitions: [done], problems: [] });
});

test("an upload that always fails after a while is given up", async () => {
  const { problems } = await capture((count) => (count % 2 === 0 ? null : FAILOVER));
  expect(problems).toEqual([
    { kind: "unavailable", text: "t-0 could not be uploaded: no leader", topicId: "id" },
  ]);
});
