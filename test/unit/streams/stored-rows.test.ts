/** Each kind of store, with the rows that its operator really writes. */
import { describe, expect, it } from "vitest";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { type Codec, codecs, type Stream, Topology, topic } from "../../../src/streams/index.ts";
import { compile } from "../../../src/streams/processor/compile.ts";
import { StreamTask } from "../../support/stream-task.ts";

type Formats = Readonly<Record<"key" | "value" | "right", Codec<string>>>;
type Definition = (input: Stream<string, string>, formats: Formats, topology: Topology) => unknown;

const first = ({ value }: Formats) => ({
  initial: () => "",
  add: () => "v",
  merge: () => "v",
  value,
});
const STORES: Readonly<Record<string, Definition>> = {
  aggregate: (input, formats) => input.aggregate("s", first(formats)),
  windows: (input, formats) =>
    input.window({ sizeMs: 100, graceMs: 0 }).aggregate("s", first(formats)),
  sessions: (input, formats) =>
    input.window({ gapMs: 100, graceMs: 0 }).aggregate("s", first(formats)),
  process: (input, { value }) =>
    input.process("s", {
      state: value,
      onRecord: (_, { key }) => ({ state: key === "a" ? "v" : undefined, timerMs: 5_000 }),
      onTimer: () => ({}),
    }),
  join: (input, { right, value: left }) =>
    input.leftJoin(input.map(String), String, {
      name: "s",
      withinMs: 100,
      graceMs: 0,
      left,
      right,
    }),
  table: (_, formats, topology) => topology.table(topic("s", formats)),
};

/** It reads only these texts, so it also refuses any part of a row that no codec wrote. */
function reading(...texts: string[]): Codec<string> {
  return codecs.of<string>(String, (bytes) => {
    if (texts.includes(String(bytes))) return String(bytes);
    throw new Error(`refused ${bytes}`);
  });
}

const SAME: Formats = { key: reading("a", "b"), value: reading("v"), right: reading("v") };

async function check(kind: string, changed: Partial<Formats>): Promise<void> {
  const topologyOf = (formats: Formats): Topology => {
    const topology = new Topology();
    const input = topic("in", { key: formats.key, value: codecs.string });
    STORES[kind]!(
      kind === "table" ? (undefined as never) : topology.stream(input),
      formats,
      topology,
    );
    return topology;
  };
  const task = new StreamTask(topologyOf(SAME));
  const source = kind === "table" ? "s" : "in";
  task.add(
    source,
    [..."ab"].map((key) => ({ key, value: "v", timestamp: 10 })),
  );
  await task.drain();
  const rows = await task.state.scan("s", { gte: Buffer.of(), lt: Buffer.of(255), limit: 99 });
  const { rowChecks } = compile(topologyOf({ ...SAME, ...changed }), "app").lineage;
  await rowChecks.get("app-s-changelog")!(rows);
}

describe.each(Object.keys(STORES))("the check of a store's rows: %s", (kind) => {
  it("accepts the codecs that wrote them", () => expect(check(kind, {})).resolves.toBeUndefined());

  it("refuses another codec for the values", () =>
    expect(check(kind, { value: reading() })).rejects.toThrow(
      'the store "s" cannot read the state of the key "a": refused v',
    ));

  it("refuses another codec for the keys", () =>
    expect(check(kind, { key: reading("b") })).rejects.toThrow('cannot read the stored key "a"'));
});

it("checks the right side of a join with its own codec", () =>
  expect(check("join", { right: reading() })).rejects.toThrow("cannot read the state"));

it("does not blame a codec for an outage of the registry", async () => {
  const outage = new OttlaError("SCHEMA_REGISTRY_UNAVAILABLE", "no answer");
  const value = codecs.of<string>(String, () => Promise.reject(outage));
  await expect(check("aggregate", { value })).rejects.toBe(outage);
});
