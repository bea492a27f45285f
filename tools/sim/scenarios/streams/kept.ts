/** Records that an application cannot use: wrong times, misplaced keys, and the topic that keeps them. */
import assert from "node:assert/strict";
import { crc32 } from "node:zlib";
import { Producer } from "../../../../src/client/index.ts";
import { partitionOfKey } from "../../../../src/core/base/murmur2.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { REDRIVEN_FOR_HEADER } from "../../../../src/streams/core/kept-records.ts";
import {
  codecs,
  type SourceOptions,
  type Stream,
  Topology,
  topic,
} from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { KEPT, type Kept, numbers, type Stage, streamsScenario } from "./stage.ts";
import { create } from "./time.ts";

const { key, value } = numbers("in");
const PAYLOAD_TIME = { timestamp: (time: number): number => time };
const YEAR_MS = 365 * 86_400_000;
const KEYS = Array.from({ length: 60 }, (_, at) => `k${at}`);

function summary(kept: readonly Kept[]): string[] {
  return kept.map((each) => `${each.cause["error.name"]} ${each.value}`);
}

function counting(input: Stream<string, number>, closeAfterIdleMs?: number): void {
  input
    .window({ sizeMs: 1_000, graceMs: 0, closeAfterIdleMs })
    .count("n")
    .final()
    .map((window) => window.value)
    .to(numbers("out"));
}

function joining(
  kind: "join" | "leftJoin",
  options: SourceOptions<string, unknown> = {},
): Topology {
  const topology = new Topology();
  const rates = topology.table(numbers("rates"), { ...options, timestamp: () => 0 });
  const input = topology.stream(numbers("in"), options);
  const joined =
    kind === "join"
      ? input.join(rates, (_, rate) => rate)
      : input.leftJoin(rates, (_, rate) => rate ?? -1);
  joined.to(numbers("out"));
  return topology;
}

/** Writes as librdkafka does by default. */
function sendByCrc32(stage: Stage, name: string): Promise<unknown> {
  return stage.producer.sendBatch(
    name,
    KEYS.map((each) => ({ key: each, value: "7", partition: crc32(each) % 3 })),
  );
}

/** A device reports times of 1970, and a window of one record must close meanwhile. */
async function reportUntilOutput(
  stage: Stage,
  { everyMs, partition }: Record<"everyMs" | "partition", number>,
): Promise<void> {
  const sends: Promise<unknown>[] = [];
  for (let time = 0; time < 10_000 && stage.output.length === 0; time += everyMs) {
    sends.push(stage.producer.send({ topic: "in", partition, key: "b", value: `${time}` }));
    await stage.sleep(everyMs);
  }
  assert.deepEqual(stage.output, [1]);
  await Promise.all(sends);
}

/** Sends a kept record back to where it came from. */
async function redrive(stage: Stage, { cause, headers, ...record }: Kept): Promise<void> {
  await stage.producer.send({
    ...record,
    topic: cause.topic!,
    partition: Number(cause.partition),
    timestamp: Number(cause.timestamp),
    headers: [...headers, { key: REDRIVEN_FOR_HEADER, value: "app" }],
  });
}

export const STREAMS_KEPT_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "kept-1970-backlog",
    "a device of 1970 is kept in last year's backlog, although it is alone in its partition",
    async (stage) => {
      await create(stage, 2, "in");
      const startMs = Math.floor(((await stage.admin.clusterTime())! - YEAR_MS) / 1_000) * 1_000;
      const send = (partition: number, ...times: number[]) =>
        stage.producer.sendBatch(
          "in",
          times.map((time) => ({ partition, key: "a", value: `${time}` })),
        );
      await send(0, 5, 2_000);
      await send(1, startMs, startMs + 1, startMs + 1_000);
      const topology = new Topology();
      counting(topology.stream(numbers("in"), PAYLOAD_TIME));
      for (const name of ["one", "two"]) stage.start(name, topology);
      await stage.outputIs(2);
      const kept = await stage.watchKept();
      await stage.until(() => summary(kept), ["wrong-time 5", "wrong-time 2000"]);
      assert.deepEqual(stage.output, [2]);
    },
  ),

  streamsScenario(
    "kept-busy-wrong-clock",
    "a partition is idle however often it gets wrong times",
    async (stage) => {
      await create(stage, 2, "in");
      const topology = new Topology();
      const input = topology.stream(numbers("in"), PAYLOAD_TIME);
      counting(input.keyBy("all", () => "a", { key, value }));
      const nowMs = (await stage.admin.clusterTime())!;
      for (const time of [nowMs, nowMs + 1_000])
        await stage.producer.send({ topic: "in", partition: 0, key: "a", value: `${time}` });
      stage.start("one", topology);
      await reportUntilOutput(stage, { partition: 1, everyMs: 2 });
    },
  ),

  streamsScenario(
    "kept-wrong-clock-is-quiet",
    "wrong times do not keep a window from following the wall clock",
    async (stage) => {
      await create(stage, 1, "in");
      const topology = new Topology();
      counting(topology.stream(numbers("in"), PAYLOAD_TIME), 2_000);
      await stage.send("in", "a", (await stage.admin.clusterTime())!);
      stage.start("one", topology);
      await reportUntilOutput(stage, { partition: 0, everyMs: 20 });
    },
  ),

  streamsScenario(
    "kept-slow-clock",
    "a device whose clock is slow raises no alert for each report",
    async (stage) => {
      await create(stage, 1, "in");
      const topology = new Topology();
      topology
        .stream(numbers("in"), PAYLOAD_TIME)
        .process<number, number>("silent", {
          state: value,
          onRecord: (time) => ({ timerMs: time + 30_000 }),
          onTimer: ({ timestamp }) => ({ emit: [timestamp] }),
        })
        .to(numbers("out"));
      await stage.send("in", "right", 600_000);
      for (const time of [1_000, 2_000]) await stage.send("in", "slow", time);
      await stage.send("in", "other", 630_000);
      stage.start("one", topology);
      await stage.outputIs(630_000);
      const kept = await stage.watchKept();
      await stage.until(() => summary(kept), ["late 1000", "late 2000"]);
    },
  ),

  streamsScenario(
    "kept-refused-timestamp",
    "a result whose timestamp the output refuses is kept, and the application goes on",
    async (stage) => {
      await create(stage, 1, "in");
      const topology = new Topology();
      topology.stream(numbers("in"), { ...PAYLOAD_TIME, maxAheadMs: 9e15 }).to(numbers("out"));
      for (const time of [1, 4e12, 2]) await stage.send("in", "a", time);
      stage.start("one", topology);
      await stage.outputIs(1, 2);
      const kept = await stage.watchKept();
      await stage.until(() => summary(kept), ["wrong-time 4000000000000"]);
    },
  ),

  streamsScenario(
    "kept-topic",
    "the topic is created for the first kept record, takes large ones, and returns after a deletion",
    async (stage) => {
      const configs = { "max.message.bytes": LIMITS.batchBytes };
      await stage.admin.createTopics([{ name: "in", partitions: 1, configs }]);
      const topology = new Topology();
      topology
        .stream(topic("in", { key, value: codecs.string }))
        .count("n")
        .toStream()
        .to(numbers("out"));
      const running = stage.start("one", topology);
      await stage.send("in", "a", 1);
      await stage.outputIs(1);
      assert(!(await stage.admin.listTopics()).some(({ name }) => name === KEPT));
      const producer = new Producer({ ...stage.options, maxRequestSize: LIMITS.batchBytes });
      for (const bytes of [2 << 20, LIMITS.batchBytes - 200])
        await producer.send({ topic: "in", value: "x".repeat(bytes) });
      const large = await stage.watchKept();
      await stage.until(
        () => large.map((each) => [each.cause.topic, each.value?.length]),
        [
          ["in", 2 << 20],
          ["", undefined],
        ],
      );
      for (const text of ["again", "once more"]) {
        await stage.admin.deleteTopics([KEPT]);
        await producer.send({ topic: "in", value: text });
        const kept = await stage.watchKept();
        await stage.until(() => summary(kept), [`null ${text}`]);
      }
      assert.equal(running.error, undefined);
    },
  ),

  streamsScenario(
    "kept-limits",
    "records are kept under an administrator's retention limit",
    async (stage) => {
      await create(stage, 1, "in", "rates");
      await stage.admin.alterTopicLimits([{ prefix: "app", maxRetentionMs: 86_400_000 }]);
      await stage.send("in", "a", 1);
      stage.start("one", joining("join"));
      const kept = await stage.watchKept();
      await stage.until(() => summary(kept), ["unmatched 1"]);
    },
  ),

  streamsScenario(
    "kept-redrive",
    "a record that is sent back counts once in its own application, and not again in another",
    async (stage) => {
      await create(stage, 1, "in", "rates", "copy");
      const other = new Topology();
      const counts = other.stream(numbers("in")).count("counts");
      const reader = stage.start("two", other, { applicationId: "other" });
      stage.start("one", joining("join"));
      await stage.send("in", "a", 1);
      const kept = await stage.watchKept();
      await stage.until(() => summary(kept), ["unmatched 1"]);
      await redrive(stage, kept[0]!);
      await stage.until(() => kept.length, 2);
      assert.deepEqual(Object.keys(kept[1]!.cause), Object.keys(kept[0]!.cause));
      await stage.send("rates", "a", 7);
      await redrive(stage, kept[1]!);
      await stage.outputIs(7);
      await stage.send("in", "b", 1);
      await stage.until(() => reader.get("b", counts.name), 1);
      assert.equal(await reader.get("a", counts.name), 1);
    },
  ),

  streamsScenario(
    "kept-redrive-after-key-by",
    "a record that is sent back to a repartition topic is processed once, also across a crash",
    async (stage) => {
      await create(stage, 2, "in", "rates");
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .keyBy("by-value", String, { key, value })
        .join(topology.table(numbers("rates"), { timestamp: () => 0 }), (_, rate) => rate)
        .to(numbers("out"));
      await stage.send("rates", "2", 20);
      await stage.send("in", "a", 1);
      await stage.send("in", "a", 2);
      const { node } = stage.start("one", topology);
      await stage.outputIs(20);
      const kept = await stage.watchKept();
      await stage.until(() => summary(kept), ["unmatched 1"]);
      assert.equal(kept[0]!.cause.topic, "app-by-value-repartition");
      node.crash();
      await stage.send("rates", "1", 10);
      await redrive(stage, kept[0]!);
      stage.start("one", topology);
      await stage.outputIs(20, 10);
      stage.start("one", topology);
      await stage.send("in", "a", 2);
      await stage.outputIs(20, 10, 20);
    },
  ),

  streamsScenario(
    "kept-partly-processed",
    "a record is kept once, and is marked if another step has used it",
    async (stage) => {
      await create(stage, 1, "in");
      const topology = new Topology();
      const input = topology.stream(numbers("in"), PAYLOAD_TIME);
      counting(input);
      input.window({ sizeMs: 1_000, graceMs: 0 }).count("twice");
      input.filter((time) => time === 2).count("twos");
      for (const time of [1_000, 1, 2]) await stage.send("in", "a", time);
      stage.start("one", topology);
      const kept = await stage.watchKept();
      await stage.until(
        () => kept.map((each) => `${each.value} ${each.cause["partly.processed"]}`),
        ["1 undefined", "2 true"],
      );
    },
  ),

  streamsScenario(
    "kept-other-partitioner",
    "a join of topics with different partitioners stops before it commits, and a shared one can be declared",
    async (stage) => {
      await create(stage, 3, "in", "rates");
      await sendByCrc32(stage, "rates");
      await sendByCrc32(stage, "in");
      await stage.stops(stage.start("one", joining("leftJoin")), /murmur2_random.*keyBy/);
      await stage.sleep(1_000);
      assert.deepEqual(stage.output, []);
      stage.start("one", joining("leftJoin", { partitioner: "crc32" }));
      await stage.outputIs(...KEYS.map(() => 7));
    },
  ),

  streamsScenario(
    "kept-stray-keys",
    "two stray keys are kept, however often they repeat",
    async (stage) => {
      await create(stage, 3, "in", "rates");
      const strays = Array.from({ length: 100 }, (_, at) => KEYS[at % 2]!).map((each) => ({
        key: each,
        value: "1",
        partition: (partitionOfKey(each, 3) + 1) % 3,
      }));
      await stage.producer.sendBatch("in", strays);
      await stage.send("rates", "a", 7);
      await stage.send("in", "a", 1);
      const { app } = stage.start("one", joining("leftJoin"));
      await stage.until(() => app.status().records.droppedWrongPartition, 100);
      await stage.outputIs(7);
    },
  ),

  streamsScenario(
    "kept-strays-after-restart",
    "the records before a restart count as well placed, so a few strays stop no join",
    async (stage) => {
      await create(stage, 3, "in", "rates");
      const records = KEYS.map((each) => ({ key: each, value: "1" }));
      await stage.producer.sendBatch("in", records);
      const one = stage.start("one", joining("leftJoin"));
      await stage.until(() => stage.output.length, KEYS.length);
      await one.app.close();
      const strays = records.filter((each) => partitionOfKey(each.key, 3) !== 0).slice(0, 3);
      await stage.producer.sendBatch(
        "in",
        strays.map((each) => ({ ...each, partition: 0 })),
      );
      const two = stage.start("one", joining("leftJoin"));
      await stage.until(() => two.app.status().records.droppedWrongPartition, 3);
      assert.equal(two.error, undefined);
    },
  ),
];
