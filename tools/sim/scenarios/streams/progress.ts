/** Slow steps and oversized records: the application goes on, or names what stops it. */
import assert from "node:assert/strict";
import { codecs, type Stream, Topology, topic } from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { CHANGELOG, numbers, type Stage, streamsScenario } from "./stage.ts";

const SHORT = { transactionTimeoutMs: 1_000 };
const DEAD_LETTER = { deadLetter: { topic: "dead" } };
const SMALL = { "max.message.bytes": 2_000 };

function wallMs(stage: Stage): number {
  return Math.floor(stage.options.environment!.clock!.wallMs());
}

/** Each value has its own key. */
async function fill(stage: Stage, length: number): Promise<number[]> {
  const values = Array.from({ length }, (_, index) => index);
  const timestamp = wallMs(stage);
  await stage.create(1, "in");
  await stage.producer.sendBatch(
    "in",
    values.map((value) => ({ key: `k${value}`, value: String(value), timestamp })),
  );
  return values;
}

/** Only a codec can take virtual time for one record after another. */
function slowly(
  stage: Stage,
  costMs: (value: number) => number,
  build = (input: Stream<string, number>) => input,
): Topology {
  const value = codecs.of(async (each: number) => {
    if (costMs(each) > 0) await stage.sleep(costMs(each));
    return String(each);
  }, Number);
  const topology = new Topology();
  build(topology.stream(numbers("in"))).to(topic("out", { key: codecs.string, value }));
  return topology;
}

/** Writes that many bytes for each number. */
function padding(): Topology {
  const topology = new Topology();
  topology
    .stream(numbers("in"))
    .map((length) => "x".repeat(length))
    .to(topic("small", { key: codecs.string, value: codecs.string }));
  return topology;
}

export const PROGRESS_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "slow-codec",
    "slow records are committed without any repetition",
    async (stage) => {
      const values = await fill(stage, 200);
      let calls = 0;
      const counted = (input: Stream<string, number>) => input.filter(() => ++calls > 0);
      stage.start(
        "one",
        slowly(stage, () => 15, counted),
        SHORT,
      );
      await stage.outputIs(...values);
      assert.equal(calls, values.length);
    },
  ),

  streamsScenario(
    "suddenly-slow",
    "slow records amid fast ones are committed, and only a hopeless one is named",
    async (stage) => {
      await fill(stage, 200);
      const costMs = (value: number): number => {
        if (value === 120) return 2_000;
        return value >= 100 && value < 110 ? 450 : 0;
      };
      const one = stage.start("one", slowly(stage, costMs), { ...SHORT, commitIntervalMs: 500 });
      await stage.stops(one, /the record at offset 120 of in-0, mostly in the step to "out"/);
      assert.equal(stage.output.length, 120);
    },
  ),

  streamsScenario(
    "slow-closing",
    "the windows that one record closes can take many transactions",
    async (stage) => {
      const values = await fill(stage, 100);
      await stage.sleep(5_000);
      await stage.send("in", "last", 0, wallMs(stage));
      const finals = (input: Stream<string, number>) =>
        input
          .window({ sizeMs: 1_000, graceMs: 0 })
          .count("counts")
          .final()
          .map(({ value }) => value);
      stage.start(
        "one",
        slowly(stage, () => 30, finals),
        SHORT,
      );
      await stage.outputIs(...values.map(() => 1));
    },
  ),

  streamsScenario(
    "slow-sends",
    "results that a slow network holds back are spread over transactions",
    async (stage) => {
      await stage.create(1, "in", "small");
      await stage.producer.sendBatch("in", Array(300).fill({ key: "a", value: "10000" }));
      const one = stage.start("one", padding(), SHORT);
      stage.limitUpload("one", 1_000_000);
      await stage.until(() => one.error ?? one.app.status().records.processed, 300, 150_000);
    },
  ),

  streamsScenario(
    "oversized-state",
    "state that outgrows its changelog is refused with its record",
    async (stage) => {
      await stage.create(1, "in", "dead");
      const configs = { ...SMALL, "cleanup.policy": "compact" };
      await stage.admin.createTopics([{ name: CHANGELOG, partitions: 1, configs }]);
      for (const length of [1_000, 1_500, 1]) await stage.send("in", "a", length);
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .aggregate("sums", {
          initial: () => "",
          add: (text, length) => text + "x".repeat(length),
          value: codecs.string,
        })
        .toStream()
        .map((text) => text?.length ?? 0)
        .to(numbers("out"));
      await stage.stops(
        stage.start("one", topology),
        /offset 1 of in-0: the store "sums" .* key "a": .*max.message.bytes allows 2000/,
      );
      const one = stage.start("one", topology, DEAD_LETTER);
      await stage.outputIs(1_000, 1_001);
      await stage.until(() => one.app.status().records.deadLetters, 1);
    },
  ),

  streamsScenario(
    "oversized-result",
    "a result that is too large even when compressed is refused with its record",
    async (stage) => {
      await stage.create(1, "in");
      await stage.admin.createTopics(
        ["small", "dead"].map((name) => ({ name, partitions: 1, configs: SMALL })),
      );
      for (const length of [1, 3_000_000, 5_000]) await stage.send("in", "a", length);
      await stage.stops(
        stage.start("one", padding()),
        /offset 1 of in-0: a record for small takes/,
      );
      const one = stage.start("one", padding(), { ...DEAD_LETTER, compressionType: "gzip" });
      await stage.until(() => one.app.status().tasks[0]?.inputs[0]?.lag, 0);
      await stage.until(() => one.app.status().records.deadLetters, 1);
      const two = stage.start("one", padding(), DEAD_LETTER);
      await stage.producer.send({ topic: "in", value: "x".repeat(3_000) });
      await stage.stops(two, /the dead letter of the record at offset 3 of in-0: dead-0/);
    },
  ),

  streamsScenario(
    "slow-timestamps",
    "slow event times are found in slices, and a hanging one is named",
    async (stage) => {
      const values = await fill(stage, 200);
      // Only the first decoding is slow, so that the processor runs out of timed records.
      const timed = new Set<number>();
      const value = codecs.of<number>(String, async (bytes) => {
        if (Number(bytes) < 0) await stage.sleep(60_000);
        else if (!timed.has(Number(bytes))) await stage.sleep(15);
        timed.add(Number(bytes));
        return Number(bytes);
      });
      const topology = new Topology();
      topology
        .stream(topic("in", { key: codecs.string, value }), {
          timestamp: (_, { timestamp }) => timestamp,
        })
        .to(numbers("out"));
      stage.start("one", topology, SHORT);
      await stage.until(() => stage.output.length > 0, true);
      while (stage.output.length < 100) {
        const [committed] = await stage.admin.listGroupOffsets("app");
        assert.notEqual(committed?.offset, values.length, "unprocessed records were committed");
        await stage.sleep(20);
      }
      const one = stage.start("one", topology, SHORT);
      await stage.outputIs(...values);
      await stage.send("in", "a", -1);
      await stage.stops(one, /did not decode the record at offset 200 of in-0/);
    },
  ),

  streamsScenario(
    "timer-state",
    "a timer whose state cannot be stored becomes a dead letter",
    async (stage) => {
      await stage.create(1, "in", "dead");
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .process("timers", {
          state: codecs.json(),
          onRecord: (value, { state = 0, timestamp }) => ({
            state: value,
            timerMs: timestamp + 1,
            emit: [state as number],
          }),
          onTimer: () => ({ state: /x/, emit: [-1] }),
        })
        .to(numbers("out"));
      for (const value of [1, 2]) await stage.send("in", "a", value, wallMs(stage) + value * 10);
      await stage.stops(
        stage.start("one", topology),
        /timer of the key "a" with the timestamp \d+, in the step process "timers"/,
      );
      const { app } = stage.start("one", topology, DEAD_LETTER);
      await stage.outputIs(0, 1);
      await stage.until(() => app.status().records.deadLetters, 1);
    },
  ),
];
