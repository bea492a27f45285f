import { expect, it } from "vitest";
import { UploadPace } from "../../../../src/server/tiering/upload/upload-pace.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

it("shares the limit evenly, saves up no burst, follows a change, and ends with the broker", async () => {
  const { ports, world } = createMemoryPorts({ auto: false });
  const abort = new AbortController();
  let limit = 1e6;
  const pace = new UploadPace(ports, () => limit, abort.signal);
  await world.runFor(60_000);
  const sent = [0, 0];
  const uploads = Promise.allSettled(
    sent.map(async (_bytes, at) => {
      for (;;) sent[at] = (await pace.take(2 ** 26)) + sent[at]!;
    }),
  );
  for (const next of [1e6, 100, 4e6]) {
    limit = next;
    if (sent[0]! > 0) await world.runFor(100);
    sent.fill(0);
    await world.runFor(1_000);
    for (const bytes of sent) expect(Math.abs(bytes / limit - 0.5)).toBeLessThan(0.11);
  }
  abort.abort();
  const closed = { reason: { code: "CLOSED" } };
  expect(await world.settle(uploads)).toMatchObject([closed, closed]);
});

it("finishes the oldest reads first, so that sending begins before all are done", async () => {
  const { ports, world } = createMemoryPorts({ auto: false });
  const pace = new UploadPace(ports, () => 200_000, new AbortController().signal);
  const done: number[] = [];
  const reads = Array.from({ length: 16 }, async (_, sinceMs) => {
    for (let left = 100_000; left > 0;) left -= await pace.take(left, sinceMs);
    done.push(sinceMs);
  });
  await world.runFor(2_100);
  expect(done).toEqual([0, 1, 2, 3]);
  await world.settle(Promise.all(reads));
});
