/** Watermarks, idle inputs and late records. */
import assert from "node:assert/strict";
import { type ClientOptions, Producer } from "../../../../src/client/index.ts";
import { type Stream, Streams, type TaskStatus, Topology } from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { numbers, type Stage, SUM, streamsScenario } from "./stage.ts";

type Numbers = Stream<string, number>;

const { key, value } = numbers("in");
const rekeyed = (stream: Numbers): Numbers => stream.keyBy("all", () => "a", { key, value });
const counted = (stream: Numbers, closeAfterIdleMs?: number): Numbers =>
  stream
    .window({ sizeMs: 100, graceMs: 0, closeAfterIdleMs })
    .count("n")
    .final()
    .map((window) => window.value);
const priced = (stream: Numbers, topology: Topology): Numbers =>
  stream.leftJoin(topology.table(numbers("rates")), (_, rate) => rate ?? 0);

function pipeline(build: (input: Numbers, topology: Topology) => Numbers): Topology {
  const topology = new Topology();
  build(topology.stream(numbers("in")), topology).to(numbers("out"));
  return topology;
}

/** Adds the name of each request outside a stream to `calls`. */
function noting(options: ClientOptions, calls: string[]): ClientOptions {
  const transport = options.environment!.transport!;
  const connect: typeof transport.connect = (...given) => {
    const connection = transport.connect(...given);
    const call = connection.call.bind(connection);
    connection.call = (name, ...rest) => {
      calls.push(name);
      return call(name, ...rest);
    };
    return connection;
  };
  return { ...options, environment: { ...options.environment!, transport: { connect } } };
}

/** Retention would delete records with timestamps this small. */
export async function create(stage: Stage, partitions: number, ...names: string[]): Promise<void> {
  await stage.admin.createTopics(
    names.map((name) => ({ name, partitions, configs: { "retention.ms": -1 } })),
  );
}

/** Each record's value is its timestamp. */
export function write(
  stage: Stage,
  topic: string,
  partition: number,
  times: readonly number[],
): Promise<unknown> {
  return stage.producer.sendBatch(
    topic,
    times.map((timestamp) => ({ partition, timestamp, key: "a", value: `${timestamp}` })),
  );
}

export const TIME_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "time-dead-upstream",
    "a window waits for a dead upstream task, but not for an empty partition",
    async (stage) => {
      await create(stage, 2, "in");
      const topology = pipeline((input) => counted(rekeyed(input), 3_000));
      // With one task each, the other upstream task and the window outlive the crash.
      const all = ["one", "two", "three", "four"].map((name) => stage.start(name, topology));
      const tasks = () => all.map(({ app }) => app.status().tasks);
      await stage.until(() => tasks().map(({ length }) => length), [1, 1, 1, 1]);
      await write(stage, "in", 0, [10, 110]);
      await stage.outputIs(1);
      const isUpstream = ({ inputs, partition }: TaskStatus): boolean =>
        partition === 1 && inputs[0]!.topic === "in";
      all[tasks().findIndex((each) => each.some(isUpstream))]!.node.crash();
      for (const partition of [0, 1]) await write(stage, "in", partition, [120, 210, 310]);
      await stage.outputIs(1, 3, 2, 2);
    },
  ),

  streamsScenario(
    "time-writer-far-ahead",
    "records of a task that is far ahead wait in their topic, also across a crash",
    async (stage) => {
      await create(stage, 2, "in");
      await write(stage, "in", 1, [150]);
      const abort = await stage.leaveOpen("in", [1]);
      await write(stage, "in", 0, [100, ...Array(8_000).fill(200), ...Array(8_000).fill(300), 400]);
      await write(stage, "in", 1, [160, 350]);
      const topology = pipeline((input) => counted(rekeyed(input)));
      const { app } = stage.start("one", topology);
      await stage.sleep(3_000);
      const awaited = app.status().tasks.flatMap(({ waitingFor }) => waitingFor ?? []);
      assert.deepEqual(awaited, [{ topic: "app-all-repartition", upstreamTask: 1 }]);
      stage.start("one", topology);
      await abort();
      await stage.outputIs(3, 8_000, 8_001);
      await stage.sleep(2_000);
      const offsets = await stage.admin.listGroupOffsets("app");
      await stage.sleep(2_000);
      assert.deepEqual(
        await stage.admin.listGroupOffsets("app"),
        offsets,
        "an idle application commits nothing",
      );
    },
  ),

  streamsScenario(
    "time-slow-producer",
    "an input that was idle before is waited for again, for as long as it gets records",
    async (stage) => {
      await create(stage, 1, "in", "rates");
      stage.start("one", pipeline(priced));
      await write(stage, "in", 0, [1]);
      await stage.outputIs(0);
      await write(stage, "in", 0, [100]);
      for (const time of [10, 20, 30, 40, 100]) {
        await stage.sleep(400);
        await write(stage, "rates", 0, [time]);
      }
      await stage.outputIs(0, 100);
    },
  ),

  streamsScenario(
    "time-fast-clock",
    "a busy partition whose clock is ahead does not stop the others",
    async (stage) => {
      await create(stage, 2, "in", "rates");
      const topology = new Topology();
      const input = topology.stream(numbers("in"), { timestamp: (time) => time });
      priced(rekeyed(input.filter((time) => time < 100)), topology).to(numbers("out"));
      stage.start("one", topology);
      await write(stage, "in", 0, [10]);
      for (let round = 0; round < 40; round++) {
        await stage.producer.send({ topic: "in", partition: 1, key: "a", value: "9e15" });
        await stage.sleep(200);
      }
      assert.deepEqual(stage.output, [0]);
    },
  ),

  streamsScenario(
    "time-windowed-table",
    "a table that feeds a window is not idle while its timestamp repeats",
    async (stage) => {
      await create(stage, 2, "in");
      const topology = new Topology();
      counted(rekeyed(topology.table(numbers("in")).toStream().map(Number))).to(numbers("out"));
      stage.start("one", topology);
      await write(stage, "in", 0, [500]);
      for (let round = 0; round < 40; round++) {
        await write(stage, "in", 1, [10]);
        await stage.sleep(200);
      }
      await stage.outputIs(40);
    },
  ),

  streamsScenario(
    "time-transactional-table",
    "a table of time 0 that always has an open transaction does not stop its stream",
    async (stage) => {
      await create(stage, 1, "in", "rates");
      const topology = new Topology();
      const rates = topology.table(numbers("rates"), { timestamp: () => 0 });
      topology
        .stream(numbers("in"))
        .join(rates, (_, rate) => rate)
        .to(numbers("out"));
      stage.start("one", topology);
      await write(stage, "in", 0, [10]);
      const writers = [0, 1].map(async (number) => {
        const producer = new Producer({ ...stage.options, transactionalId: `rates-${number}` });
        await stage.sleep(number * 500);
        for (let round = 0; round < 10; round++) {
          await producer.transaction(async (tx) => {
            await tx.send({ topic: "rates", key: "a", value: "7" });
            await stage.sleep(1_000);
          });
        }
      });
      await stage.until(() => stage.output, [7], 9_000);
      await Promise.all(writers);
    },
  ),

  streamsScenario(
    "time-sparse-input",
    "records that wait for a watermark are no backlog, so transactions stay short",
    async (stage) => {
      await create(stage, 8, "in");
      stage.start(
        "one",
        pipeline((input) =>
          input.keyBy("k", String, { key, value }).aggregate("sums", SUM).toStream().map(Number),
        ),
      );
      await stage.sleep(5_000);
      for (let sent = 1; sent <= 40; sent++) {
        await write(stage, "in", 0, [sent]);
        await stage.sleep(100);
        assert.ok(sent - stage.output.length <= 13, `${stage.output.length} results of ${sent}`);
      }
    },
  ),

  streamsScenario(
    "time-quiet-tasks",
    "quiet tasks do not commit each advance of time, until another instance needs their watermarks",
    async (stage) => {
      await create(stage, 4, "in");
      const topology = pipeline((input) => counted(rekeyed(input)));
      stage.start("one", topology);
      await write(stage, "in", 0, [10, 100]);
      await stage.outputIs(1);
      const notes = new Map(["in", "app-all-repartition"].map((name) => [name, new Set()]));
      const countNotes = async (): Promise<number[]> => {
        for (const { metadata, partition, topic } of await stage.admin.listGroupOffsets("app"))
          if (partition === 1) notes.get(topic)!.add(metadata);
        return [...notes.values()].map(({ size }) => size);
      };
      for (let time = 101; time <= 130; time++) {
        await write(stage, "in", 0, [time]);
        await stage.sleep(100);
        await countNotes();
      }
      await write(stage, "in", 0, [200]);
      await stage.outputIs(1, 31);
      const [writer, reader] = await countNotes();
      assert.equal(writer, 1);
      assert.ok(reader! <= 6, `a quiet reader made ${reader} commits`);
      const { app } = stage.start("two", topology);
      await stage.until(() => app.status().tasks.length, 4);
      await write(stage, "in", 0, [300]);
      await stage.outputIs(1, 31, 1);
    },
  ),

  streamsScenario(
    "time-trickle",
    "a trickle of records on many partitions causes few questions, and none about the own group",
    async (stage) => {
      const [partitions, seconds, perSecond] = [24, 10, 20];
      await create(stage, partitions, "in");
      const calls: string[] = [];
      const options = { ...noting(stage.boot("one"), calls), applicationId: "app", stateDir: "/s" };
      void new Streams(
        pipeline((input) => counted(rekeyed(input))),
        options,
      ).run();
      const trickle = async (fromMs: number): Promise<void> => {
        for (let at = 0; at < seconds * perSecond; at++) {
          const timeMs = fromMs + (1_000 * at) / perSecond;
          await Promise.all([
            write(stage, "in", at % partitions, [timeMs]),
            stage.sleep(1_000 / perSecond),
          ]);
        }
      };
      await trickle(1_000);
      calls.length = 0;
      await trickle(1_000 + 1_000 * seconds);
      const limits = { ListOffsets: 10, Metadata: 6, DescribeGroups: 0, OffsetFetch: 0 };
      for (const [name, limit] of Object.entries(limits)) {
        const rate = calls.filter((each) => each === name).length / seconds;
        assert.ok(rate <= limit, `${rate} ${name} requests per second`);
      }
      // The last window stays open.
      await stage.outputIs(...Array.from({ length: seconds * perSecond - 1 }, () => 2));
    },
  ),

  streamsScenario(
    "time-added-partition",
    "the first records of a partition that is added before a keyBy are not late",
    async (stage) => {
      await create(stage, 1, "in");
      stage.start(
        "one",
        pipeline((input) => counted(rekeyed(input))),
      );
      await write(stage, "in", 0, [10, 110]);
      await stage.outputIs(1);
      // Whether the window hears of the partition before it reads the next record is a race.
      const counts = [1];
      for (let added = 1; added <= 6; added++) {
        await stage.sleep(added * 130);
        await stage.admin.createPartitions({ topic: "in", partitions: added + 1 });
        await write(stage, "in", added, [added * 100 + 20]);
        const earlier = Array.from({ length: added }, (_, partition) => partition);
        await Promise.all(earlier.map((each) => write(stage, "in", each, [added * 100 + 110])));
        counts.push(Math.max(2, added));
        await stage.until(() => stage.output, counts, 5_000);
      }
    },
  ),

  streamsScenario(
    "time-fewer-partitions",
    "time passes again after the input of a keyBy is re-created with fewer partitions",
    async (stage) => {
      await create(stage, 2, "in");
      stage.start(
        "one",
        pipeline((input) => counted(rekeyed(input))),
      );
      await write(stage, "in", 1, [10, 110]);
      await stage.outputIs(1);
      await stage.admin.deleteTopics(["in"]);
      await create(stage, 1, "in");
      await new Producer(stage.options).send({ topic: "in", key: "a", value: "1", timestamp: 210 });
      await stage.outputIs(1, 1);
    },
  ),

  streamsScenario(
    "time-skipped-input",
    "time continues after all offsets are moved to the end, which is 0 in an empty partition",
    async (stage) => {
      await create(stage, 2, "in");
      const topology = pipeline((input) => counted(rekeyed(input)));
      const { app } = stage.start("one", topology);
      await write(stage, "in", 0, [10, 110]);
      await stage.outputIs(1);
      await app.close();
      await write(stage, "in", 0, [120]);
      await stage.admin.alterGroupOffsets(
        "app",
        [3, 0].map((offset, partition) => ({ topic: "in", partition, offset })),
      );
      stage.start("one", topology);
      await write(stage, "in", 0, [130, 210]);
      await stage.outputIs(1, 2);
    },
  ),

  streamsScenario(
    "time-shared-table",
    "a stream waits for another that looks up its table only if a row lies between them",
    async (stage) => {
      await create(stage, 1, "in", "slow", "rates");
      const topology = new Topology();
      const rates = topology.table(numbers("rates"));
      for (const name of ["in", "slow"])
        topology
          .stream(numbers(name))
          .join(rates, (time, rate) => time + rate)
          .to(numbers("out"));
      await write(stage, "rates", 0, [1, 2_000]);
      await write(stage, "in", 0, [1_000, 3_000]);
      stage.start("one", topology);
      for (let time = 10; time < 40; time++) {
        await write(stage, "slow", 0, [time]);
        await stage.sleep(200);
      }
      const ahead = (): unknown[] => stage.output.filter((sum) => Number(sum) > 100);
      assert.deepEqual(ahead(), [1_001]);
      await stage.until(ahead, [1_001, 5_000]);
    },
  ),

  streamsScenario(
    "time-newer-table",
    "a large table passes a quiet stream at once, and does not make it late",
    async (stage) => {
      await create(stage, 1, "in", "rates");
      const length = 20_000;
      await write(
        stage,
        "rates",
        0,
        Array.from({ length }, (_, at) => 1_000 + at),
      );
      const { app } = stage.start(
        "one",
        pipeline((input, topology) => counted(priced(rekeyed(input), topology))),
        { idleAfterMs: 2_000 },
      );
      await stage.until(() => app.status().records.processed, length, 4_000);
      await write(stage, "in", 0, [10, 20, 110]);
      await stage.outputIs(2);
    },
  ),

  streamsScenario(
    "time-held-results",
    "a final result finds the row of its own time, and is not late for the next window",
    async (stage) => {
      await create(stage, 1, "in", "rates");
      await write(stage, "rates", 0, [5, 15, 25, 150]);
      await write(stage, "in", 0, [20, 500]);
      stage.start(
        "one",
        pipeline((input, topology) =>
          priced(counted(input), topology)
            .window({ sizeMs: 10, graceMs: 0 })
            .aggregate("sums", SUM)
            .final()
            .map((window) => window.value),
        ),
      );
      await stage.outputIs(15);
    },
  ),

  streamsScenario(
    "time-own-key-by",
    "a stream joins its own keyBy without a round trip for each record",
    async (stage) => {
      await create(stage, 1, "in");
      const times = Array.from({ length: 500 }, (_, at) => at * 10);
      await write(stage, "in", 0, times);
      const within = { name: "pairs", withinMs: 1, graceMs: 0, left: value, right: value };
      stage.start(
        "one",
        pipeline((input) => rekeyed(input).join(input, (left) => left, within)),
      );
      await stage.until(() => stage.output, times, 5_000);
    },
  ),

  streamsScenario(
    "time-held-records",
    "records that bypass a keyBy wait for those that pass it, also across a restart",
    async (stage) => {
      await create(stage, 2, "in");
      await write(stage, "in", 0, [10, 20, 30]);
      const topology = pipeline((input) =>
        input.merge(rekeyed(input).map((time) => -time)).process<number, number>("order", {
          state: value,
          onRecord: (time) => ({ emit: [time] }),
        }),
      );
      const { app } = stage.start("one", topology, { idleAfterMs: 600_000 });
      await stage.until(() => app.status().records.processed, 3);
      await app.close();
      stage.start("two", topology);
      await stage.outputIs(10, -10, 20, -20, 30, -30);
    },
  ),

  streamsScenario(
    "time-set-aside",
    "late and future records are logged at a limited rate, and go to their topic",
    async (stage) => {
      await create(stage, 1, "in");
      const topology = new Topology();
      counted(topology.stream(numbers("in"), { timestamp: (time) => time })).to(numbers("out"));
      for (const time of [10, 9e15, 20, 110, 30, 40]) await stage.send("in", "a", time);
      const warnings: unknown[] = [];
      const ignore = (): void => undefined;
      const warn = ({ reason }: { reason?: string }): void => void warnings.push(reason);
      const logger = { debug: ignore, info: ignore, error: ignore, warn };
      stage.start("one", topology, { logger });
      await stage.outputIs(2);
      const kept = await stage.watchKept();
      await stage.until(() => kept.map(({ value }) => Number(value)), [9e15, 30, 40]);
      assert.deepEqual(warnings, ["wrong-time", "late"]);
    },
  ),

  streamsScenario(
    "time-instance-behind",
    "no current record has a wrong time on an instance whose clock is behind",
    async (stage) => {
      await create(stage, 1, "in");
      const topology = new Topology();
      topology.stream(numbers("in")).to(numbers("out"));
      await stage.send("in", "a", 1);
      const { node } = stage.start("one", topology);
      node.wallOffsetMs -= 300_000;
      await stage.outputIs(1);
      node.wallOffsetMs -= 300_000;
      await stage.send("in", "a", 2, (await stage.admin.clusterTime())! + 120_000);
      await stage.send("in", "a", 3);
      await stage.outputIs(1, 3);
    },
  ),

  streamsScenario(
    "time-new-leader",
    "producers get time to deliver what an outage has held up",
    async (stage) => {
      await create(stage, 2, "in");
      stage.start(
        "one",
        pipeline((input) => counted(rekeyed(input))),
      );
      await write(stage, "in", 0, [10, 110]);
      await stage.outputIs(1);
      stage.restartBroker();
      await write(stage, "in", 0, [210]);
      await stage.sleep(5_000);
      await write(stage, "in", 1, [120]);
      await stage.outputIs(1, 2);
    },
  ),
];
