/** The rows of a task that stopped with three records held, before a lookup and a join of tables. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { watermarkAt } from "../../../src/streams/core/time/input.ts";
import { bytesOf } from "../../../src/streams/processor/formats.ts";
import { codecs, Topology, topic } from "../../../src/streams/topology/index.ts";
import { StreamTask } from "../../support/stream-task.ts";

const FIXTURE = new URL("../fixtures/format-11/held-records.json", import.meta.url);
const NUMBERS = { key: codecs.string, value: codecs.json() };

it("the held records of format 11 reach their steps", async () => {
  const topology = new Topology();
  const [input, out] = [topology.stream(topic("in", NUMBERS)), topic("out", NUMBERS)];
  const after = input
    .filter(() => false)
    .keyBy("moved", String, NUMBERS)
    .count("after");
  input.leftJoin(after, (value) => value).to(out);
  input
    .count("before")
    .leftJoin(after, (count) => count, { name: "both", value: NUMBERS.value })
    .toStream()
    .to(out);
  const task = new StreamTask(topology);
  for (const [store, key, value] of JSON.parse(readFileSync(FIXTURE, "utf8")))
    task.state.apply([{ store, key: bytesOf(key), value: bytesOf(value) }]);
  task.add("in", [{ key: "a", value: "40", timestamp: 40 }], 3);
  task.processor.inputs.advance("app-moved-repartition", [watermarkAt(39)]);
  const outputs = (await task.drain()).flatMap((batch) => batch.outputs);
  expect(outputs.map(({ value }) => Number(value))).toEqual([10, 1, 20, 2, 30, 3]);
});
