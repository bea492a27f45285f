import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { customAlphabet, nanoid } from "nanoid";
import { Consumer, Producer } from "ottla";
import {
  avroSerializer,
  jsonSchemaSerializer,
  protobufSerializer,
  SchemaRegistry,
  schemaDeserializer,
} from "ottla/schema";
import { type Simulation, simulate } from "ottla/simulation";
import { v1, v4, v6, v7 } from "uuid";
import { expect, test } from "vitest";

const small = { brokers: 1, topics: ["t"] };
const url = "http://127.0.0.1:1";

test("ids of nanoid and uuid depend only on the seed, although they were used before", async () => {
  const makers: (() => string)[] = [nanoid, customAlphabet("abc", 30), v1, v4, v6, v7];
  const draw = () => makers.map((make) => make());
  const runs: string[][] = [];
  const play = async (sim: Simulation) => {
    const ids: string[] = [];
    runs.push(ids);
    const app = sim.process("app", () => ids.push(...draw(), ...draw()), { instances: 2 });
    await sim.runFor(10);
    app.crash({ downMs: 0 });
    await sim.runFor(10);
    const ordered = Array.from({ length: 10 }, () => v7());
    expect(ordered.toSorted((one, other) => (one < other ? -1 : 1))).toEqual(ordered);
    expect(Number.parseInt(v7().replace("-", "").slice(0, 12), 16)).toBe(Date.now());
  };
  draw();
  await simulate({ brokers: 1, seeds: 2 }, play);
  await simulate({ brokers: 1, seeds: [2] }, play);
  expect(runs).toEqual([runs[0], runs[0], runs[2], runs[2], runs[2]]);
  expect(new Set(runs.flat()).size).toBe(2 * 8 * makers.length);
});

test("ids of cuid2 and bson are the same in every Node process", async () => {
  const script = `import { createId, init } from "@paralleldrive/cuid2";
    import { ObjectId } from "bson";
    const makers = [createId, init({ length: 20 }), () => String(new ObjectId())];
    const { simulate } = await import("ottla/simulation");
    await simulate({ brokers: 1 }, async (sim) => {
      sim.process("app", () => [...makers, ...makers].forEach((make) => console.log(make())), { instances: 2 });
      await sim.runFor(10);
    });`;
  const run = () =>
    promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script]);
  const ids = (await Promise.all([run(), run()])).flatMap(({ stdout }) =>
    stdout.trim().split("\n"),
  );
  expect([ids.length, new Set(ids).size]).toEqual([48, 12]);
});

test("serializers of a module start with empty caches in each process", async () => {
  const registry = new SchemaRegistry({ url });
  const write = avroSerializer(registry, { schema: '"string"' });
  const read = schemaDeserializer(registry);
  const context = { topic: "t", headers: [] };
  await simulate({ brokers: 1, seeds: 2 }, async (sim) => {
    const values: unknown[] = [];
    const app = sim.process("app", async () => {
      values.push(await read((await write("a", context)) as Buffer, context));
    });
    // The first lookup is in flight.
    await sim.runFor(1);
    app.crash({ downMs: 0 });
    await sim.runFor(100);
    expect([values, await registry.subjects()]).toEqual([["a"], ["t-value"]]);
  });
});

test("a topic can demand a schema of the run's registry", async () => {
  const configs = { "confluent.value.schema.validation": "true" };
  await simulate({ brokers: 1, topics: [{ name: "t", configs }] }, async (sim) => {
    const write = avroSerializer(new SchemaRegistry({ url }), { schema: '"string"' });
    const producer = new Producer(sim.clientOptions);
    await producer.send({ topic: "t", value: await write("a", { topic: "t" }) });
    await expect(producer.send({ topic: "t", value: "a" })).rejects.toThrow("has no schema id");
  });
});

test("other state in a module needs checkDeterminism: false", async () => {
  let count = 0;
  const play = (sim: Simulation) => sim.log(`${count++}`);
  await expect(simulate(small, play)).rejects.toThrow("checkDeterminism: false");
  await simulate({ ...small, checkDeterminism: false }, play);
});

test("a clock that was saved before the import fails with its line", async () => {
  const script = `const clocks = [Date.now, performance.now.bind(performance), process.hrtime, process.hrtime.bigint];
    const { simulate } = await import("ottla/simulation");
    for (const now of clocks) await simulate({ brokers: 1 }, () => now()).catch((error) => console.log(error.message));`;
  const { stdout } = await promisify(execFile)(process.execPath, [
    "--input-type=module",
    "--eval",
    script,
  ]);
  expect(stdout.match(/read the real clock, through a saved .*\nLine: .*:3:/g)).toHaveLength(4);
});

test("serializers of each format share a registry that is new in each run, and has the real rules", async () => {
  const avro = (type: string, doc = "") => ({
    type: "record",
    name: "A",
    doc,
    fields: [{ name: "id", type }],
  });
  await simulate({ brokers: 1, topics: ["a", "j", "p"] }, async (sim) => {
    const registry = new SchemaRegistry({ url });
    expect(await registry.subjects()).toEqual([]);
    const values: unknown[] = [];
    sim.process("reader", async ({ clientOptions }) => {
      const valueDeserializer = schemaDeserializer(new SchemaRegistry({ url }));
      const consumer = new Consumer({
        ...clientOptions,
        groupId: "g",
        autoOffsetReset: "earliest",
        valueDeserializer,
      });
      await consumer.subscribe({ topics: ["a", "j", "p"] });
      for await (const { value } of consumer) values.push(value);
    });
    for (const [topic, valueSerializer] of Object.entries({
      a: avroSerializer(registry, { schema: avro("string", "long ".repeat(5_000)) }),
      j: jsonSchemaSerializer(registry, { schema: { type: "object" } }),
      p: protobufSerializer(registry, {
        schema: 'syntax = "proto3"; message P { string id = 1; }',
      }),
    })) {
      await new Producer({ ...sim.clientOptions, valueSerializer }).send({
        topic,
        value: { id: "1" },
      });
    }
    await sim.until(() => values.length === 3);
    expect(values).toEqual(Array(3).fill({ id: "1" }));
    const changed = { schemaType: "AVRO", schema: JSON.stringify(avro("int")) } as const;
    expect(await registry.checkCompatibility("a-value", changed)).toMatchObject({
      isCompatible: false,
    });
    await expect(registry.register("a-value", changed)).rejects.toMatchObject({
      code: "INCOMPATIBLE_SCHEMA",
    });
    await registry.setCompatibility("NONE", "a-value");
    expect(await registry.register("a-value", changed)).toBe(4);
    expect(await registry.deleteSubject("a-value")).toEqual([1, 2]);
    await expect(registry.getById(9)).rejects.toMatchObject({ code: "SCHEMA_NOT_FOUND" });
  });
});
