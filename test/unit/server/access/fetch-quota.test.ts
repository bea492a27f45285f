import { expect, test, vi } from "vitest";
import { quotaEntityKey } from "../../../../src/core/security/quota/entity.ts";
import { QuotaMeter } from "../../../../src/server/access/quota-meter.ts";
import { anonymousCaller } from "../../../../src/server/operations/caller.ts";

test("a fetch stream that opens above the quota gets its credit after the wait", async () => {
  const entity = { clientId: "c" };
  const quotas = new Map([
    [quotaEntityKey(entity), { entity, values: { consumer_byte_rate: 1_000 } }],
  ]);
  let nowMs = 0;
  const sleep = async (delayMs: number) => {
    await Promise.resolve();
    nowMs += delayMs;
  };
  const ports = { clock: { monotonicMs: () => nowMs }, meter: { count() {} }, timers: { sleep } };
  const meter = new QuotaMeter(ports as never, { windowsCount: 2, windowMs: 1_000 }, () => quotas);
  const caller = anonymousCaller("CLIENT", "127.0.0.1", "c");
  const waitMs = meter.record(caller, "consumer_byte_rate", 4_000);
  const credits: number[][] = [];
  const inner = { credit: (bytes: number) => credits.push([nowMs, bytes]) };
  const stream = meter.openFetch(caller, vi.fn(), () => inner as never);
  stream.credit(5);
  stream.credit(7);
  await expect.poll(() => credits).toEqual([[waitMs, 12]]);
  stream.credit(1);
  expect(credits.at(-1)).toEqual([waitMs, 1]);
});
