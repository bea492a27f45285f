import { expect, test } from "vitest";
import { type QuotaEntity, quotaEntityKey } from "../../../../src/core/security/quota/entity.ts";
import { LeakyBucket, QuotaTable } from "../../../../src/core/security/quota/rates.ts";
import { BUCKETS_COUNT } from "../../../../src/core/security/quota/usage.ts";
import { QuotaMeter } from "../../../../src/server/access/quota-meter.ts";
import { anonymousCaller, internalCaller } from "../../../../src/server/operations/caller.ts";

const KEY = "producer_byte_rate";

function quotasOf(...entities: QuotaEntity[]) {
  return new Map(
    entities.map((entity) => [quotaEntityKey(entity), { entity, values: { [KEY]: 1_000 } }]),
  );
}

function meterOf(entity: QuotaEntity) {
  const time = { nowMs: 0 };
  const ports = { clock: { monotonicMs: () => time.nowMs }, meter: { count: () => undefined } };
  const quotas = quotasOf(entity);
  const meter = new QuotaMeter(ports as never, { windowsCount: 2, windowMs: 1_000 }, () => quotas);
  const send = (clientId: string, bytes: number) =>
    meter.record(anonymousCaller("CLIENT", "127.0.0.1", clientId), KEY, bytes);
  return { meter, send, time };
}

test("the most specific entity wins, in Kafka's order", () => {
  const order: QuotaEntity[] = [
    { user: "u", clientId: "c" },
    { user: "u", clientId: null },
    { user: "u" },
    { user: null, clientId: "c" },
    { user: null, clientId: null },
    { user: null },
    { clientId: "c" },
    { clientId: null },
  ];
  for (const [index, entity] of order.entries()) {
    const table = new QuotaTable(quotasOf({ user: "other" }, { ip: null }, ...order.slice(index)));
    expect(table.find(KEY, "u", "c")?.source.entity).toEqual(entity);
    expect(table.find("consumer_byte_rate", "u", "c")).toBeUndefined();
  }
});

test("a client that waits as told gets the burst and then the rate", () => {
  const bucket = new LeakyBucket();
  let nowMs = 50_000;
  for (let count = 0; count < 100; count++) nowMs += bucket.add(500, 1_000, 10_000, nowMs);
  expect(nowMs).toBe(50_000 + 40_000);
});

test("the clients of a user share its quota, and the broker's own work has none", () => {
  const { meter, send } = meterOf({ user: null });
  expect([send("a", 1_000), send("b", 500)]).toEqual([0, 500]);
  expect(meter.record(internalCaller("CLIENT", "a"), KEY, 1e9)).toBe(0);
});

test("client ids beyond the limit share one bucket until others are idle", () => {
  const { meter, send, time } = meterOf({ clientId: null });
  for (let id = 0; id < BUCKETS_COUNT; id++) send(`${id}`, 1_000);
  expect([send("a", 1_000), send("b", 1_000)]).toEqual([0, 1_000]);
  expect(meter.bucketsCount).toBe(BUCKETS_COUNT + 1);
  time.nowMs = 5_000;
  expect([send("a", 1_000), send("b", 1_000)]).toEqual([0, 0]);
  expect(meter.bucketsCount).toBe(2);
});
