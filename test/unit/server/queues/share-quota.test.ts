import { expect, test } from "vitest";
import { quotaEntityKey } from "../../../../src/core/security/quota/entity.ts";
import { QuotaMeter } from "../../../../src/server/access/quota-meter.ts";
import { anonymousCaller } from "../../../../src/server/operations/caller.ts";
import {
  emptySharePartition,
  type ShareFetchRequest,
} from "../../../../src/server/queues/share/share-api.ts";
import { makeBatch } from "../../../support/storage.ts";

test("a share fetch is limited to the burst, and counts towards the consumer quota", async () => {
  const entity = { clientId: "c" };
  const quotas = new Map([
    [quotaEntityKey(entity), { entity, values: { consumer_byte_rate: 1_000 } }],
  ]);
  const ports = { clock: { monotonicMs: () => 0 }, meter: { count: () => undefined } };
  const meter = new QuotaMeter(ports as never, { windowsCount: 2, windowMs: 1_000 }, () => quotas);
  const caller = anonymousCaller("CLIENT", "127.0.0.1", "c");
  const batch = makeBatch({ baseOffset: 0, valueBytes: 3_000 });
  const partitions = [{ ...emptySharePartition({ topicId: "t", partition: 0 }), batches: [batch] }];
  const result = { error: undefined, lockDurationMs: 1_000, deliveryCountLimit: 5, partitions };
  await meter.shareFetch(caller, { maxBytes: 50_000 } as ShareFetchRequest, ({ maxBytes }) => {
    expect(maxBytes).toBe(1_000);
    return { done: Promise.resolve(result), finish: () => undefined };
  }).done;
  expect(meter.record(caller, "consumer_byte_rate", 0)).toBeGreaterThan(2_000);
});
