import { describe, expect, it, onTestFinished } from "vitest";
import { systemTimers } from "../../../src/adapters/system/system-timers.ts";
import type { SchemaSource } from "../../../src/core/model/schema-types.ts";
import { SchemaCache } from "../../../src/schema/schema-cache.ts";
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

  it("counts no time in which the thread starts or the process does not run", async () => {
    const worker = start({ workerJobMs: 1_000 });
    for (const type of ["int", "long"]) {
      const describing = worker.describe(avro(type));
      await systemTimers.yield();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);
      expect(await describing).toMatchObject({ text: `"${type}"` });
    }
  });

  it("answers only the first values if they are huge, and refuses one beyond the limit", async () => {
    const worker = start({ workerJobMs: 30_000 });
    const list = (field: object): SchemaSource => {
      const items = { type: "record", name: "R", fields: [field] };
      return { type: "AVRO", schema: JSON.stringify({ type: "array", items }) };
    };
    // Lists of 1,000 and of 10,000 records that take no bytes.
    const [large, huge] = [Buffer.from("d00f00", "hex"), Buffer.from("a09c0100", "hex")];
    const named = list({ name: "a".repeat(2_000), type: "null" });
    expect(await worker.decode(named, [huge, large, large])).toMatchObject([
      { error: { kind: "TOO_LARGE" } },
      { value: expect.any(String) },
    ]);
    const defaulted = list({ name: "a", type: "string", default: "a".repeat(100_000) });
    const texts = [200, 20, 20].map((count) => JSON.stringify(Array(count).fill({})));
    expect(await worker.encode(defaulted, texts)).toMatchObject([
      { error: { kind: "TOO_LARGE" } },
      { value: expect.any(Uint8Array) },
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
