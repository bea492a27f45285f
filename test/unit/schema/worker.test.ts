import { describe, expect, it, onTestFinished } from "vitest";
import { systemTimers } from "../../../src/adapters/system-timers.ts";
import { SchemaCache } from "../../../src/schema/schema-cache.ts";
import type { SchemaSource } from "../../../src/schema/types.ts";
import { SchemaWorker, type WorkerLimits } from "../../../src/schema/worker.ts";

const avro = (type: string): SchemaSource => ({ type: "AVRO", schema: `"${type}"` });

function start(limits: Partial<WorkerLimits> = {}): SchemaWorker {
  const worker = new SchemaWorker(systemTimers, limits);
  onTestFinished(() => worker.close());
  return worker;
}

describe("the schema worker", () => {
  it("describes, compares, encodes and decodes, and fails each record alone", async () => {
    const worker = start({ workerJobMs: 30_000 });
    const message: SchemaSource = { type: "PROTOBUF", schema: "message A {}" };
    expect((await worker.describe(message)).name).toBe("A");
    expect(await worker.canRead(avro("int"), message)).toMatchObject([
      { rule: "SCHEMA_TYPE_CHANGED" },
    ]);
    expect(await worker.encode(avro("int"), ["1", "true"])).toMatchObject([
      { value: Uint8Array.of(2) },
      { error: { kind: "INVALID_VALUE" } },
    ]);
    expect(await worker.decode(avro("int"), [Uint8Array.of(), Uint8Array.of(2)])).toMatchObject([
      { error: { kind: "UNDECODABLE" } },
      { value: "1" },
    ]);
    await expect(worker.describe(avro("nothing"))).rejects.toMatchObject({
      kind: "INVALID_SCHEMA",
    });
  });

  it("ends a slow pattern, refuses jobs beyond its queue, and goes on", async () => {
    const worker = start({ workerJobMs: 1_000, workerQueuedJobs: 2 });
    const slow: SchemaSource = { type: "JSON", schema: '{"pattern":"^(a+)+$"}' };
    const outcomes = await Promise.allSettled([
      worker.encode(slow, [`"${"a".repeat(100)}!"`]),
      worker.describe(avro("int")),
      worker.describe(avro("int")),
    ]);
    expect(outcomes).toMatchObject([
      { reason: { kind: "TOO_COSTLY" } },
      { value: { text: '"int"' } },
      { reason: { kind: "BUSY" } },
    ]);
  });

  it("caches the most recently used schemas", () => {
    const cache = new SchemaCache(2, 1_000);
    const [int, long] = [cache.parse(avro("int")), cache.parse(avro("long"))];
    cache.parse(avro("int"));
    cache.parse(avro("null"));
    expect(cache.parse(avro("int"))).toBe(int);
    expect(cache.parse(avro("long"))).not.toBe(long);
  });
});
