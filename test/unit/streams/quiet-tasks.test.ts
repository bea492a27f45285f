import { expect, it } from "vitest";
import { watermarkAt } from "../../../src/streams/core/time/input.ts";
import { codecs, type Stream, Topology, topic } from "../../../src/streams/topology/index.ts";
import { StreamTask } from "../../support/stream-task.ts";

type Numbers = Stream<string, number>;

const NUMBERS = { key: codecs.string, value: codecs.json<number>() };
const REPARTITION = "app-k-repartition";
const WITHIN = { name: "j", withinMs: 30, graceMs: 5, left: NUMBERS.value, right: NUMBERS.value };

const windowed = (stream: Numbers, sizeMs = 50): Numbers =>
  stream
    .window({ sizeMs, graceMs: 5 })
    .count(`w${sizeMs}`)
    .final()
    .map(({ value }) => value);

const STEPS: Record<string, (stream: Numbers) => Numbers> = {
  window: windowed,
  "window after a window": (stream) => windowed(windowed(stream), 80),
  session: (stream) =>
    stream
      .window({ gapMs: 30, graceMs: 5 })
      .count("s")
      .final()
      .map(({ value }) => value),
  "left join": (stream) =>
    stream.leftJoin(
      stream.filter(() => false),
      (left) => left,
      WITHIN,
    ),
  timer: (stream) =>
    stream.process<number, number>("p", {
      state: NUMBERS.value,
      onRecord: () => ({ timerMs: 70 }),
      onTimer: ({ timestamp }) => ({ emit: [timestamp], timerMs: timestamp + 70 }),
    }),
};

/** Gives a task after a `keyBy` one record, and then 190 watermarks. */
async function play(name: string, deferTimeMs: number, commits: boolean) {
  const topology = new Topology();
  const rekeyed = topology.stream(topic("in", NUMBERS)).keyBy("k", () => "a", NUMBERS);
  STEPS[name]!(rekeyed).to(topic("out", NUMBERS));
  const task = new StreamTask(topology, { deferTimeMs }, 1);
  task.add(REPARTITION, [{ key: "a", value: "1", timestamp: 10 }]);
  const emittedAt: number[] = [];
  let batches = 0;
  for (let timeMs = 10; timeMs < 200; timeMs++) {
    task.processor.inputs.advance(REPARTITION, [watermarkAt(timeMs)]);
    for (; task.processor.hasWork; batches++) {
      if ((await task.step()).outputs.length > 0) emittedAt.push(timeMs);
      if (commits) task.commit();
    }
  }
  return { batches, emittedAt };
}

it.each(Object.keys(STEPS))("a quiet task runs exactly when its %s is due", async (name) => {
  const eager = await play(name, 0, true);
  expect(eager.emittedAt).not.toEqual([]);
  for (const commits of [true, false]) {
    const { batches, emittedAt } = await play(name, 1_000, commits);
    expect(emittedAt).toEqual(eager.emittedAt);
    expect(batches).toBeLessThan(10);
  }
});
