/** Describing an application, and sending its kept records back. */
import assert from "node:assert/strict";
import { Consumer, headerText, type RawRecord } from "../../../../src/client/index.ts";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { partitionOfKey } from "../../../../src/core/base/murmur2.ts";
import { REDRIVEN_FOR_HEADER } from "../../../../src/streams/core/kept-records.ts";
import {
  codecs,
  describeApplication,
  discardKeptRecords,
  keptRecords,
  listApplications,
  redriveKeptRecords,
  resetApplication,
  Topology,
} from "../../../../src/streams/index.ts";
import { type Kept, keep } from "../../../support/kept-records.ts";
import type { Scenario } from "../scenario.ts";
import { REDRIVE_COPY_SCENARIOS } from "./redrive-copies.ts";
import { numbers, type Stage, SUM, streamsScenario } from "./stage.ts";

const KEPT = "app-streams.kept";
const LEDGER = "app-streams.ledger";

const of = ({ options }: Stage) => ({ ...options, applicationId: "app" });
const describe = (stage: Stage) => describeApplication(of(stage));

const keptCount = async (stage: Stage) => (await keptRecords(of(stage))).records.length;

async function offsetOf(
  { admin }: Stage,
  topic: string,
  offset: "beginning" | "end",
): Promise<number | undefined> {
  return (await admin.listOffsets([{ topic, partition: 0, offset }]))[0]?.offset;
}

/** A stopped application that has read `in`. Returns the committed records that `in` gets. */
async function stopped(stage: Stage, partitions = 1): Promise<RawRecord[]> {
  await stage.create(partitions, "in");
  const { app } = stage.start("one");
  await stage.until(
    async () => (await stage.admin.listGroupOffsets("app").catch(() => [])).length,
    partitions,
  );
  await app.close();
  const records: RawRecord[] = [];
  const consumer = new Consumer(stage.options);
  await consumer.assign(
    Array.from({ length: partitions }, (_, partition) => ({ topic: "in", partition })),
  );
  void consumer.run({
    onError: ({ error }) => assert.ifError(error),
    eachMessage: (each) => void records.push(each),
  });
  return records;
}

function many(length: number, more: (at: number) => Partial<Kept> = () => ({})): Kept[] {
  return Array.from({ length }, (_, at) => ({ value: String(at), ...more(at) }));
}

function joining(): Topology {
  const topology = new Topology();
  const rates = topology.table(numbers("rates"));
  topology
    .stream(numbers("in"))
    .join(rates, (_, rate) => rate)
    .to(numbers("out"));
  return topology;
}

export const OPERATION_SCENARIOS: readonly Scenario[] = [
  ...REDRIVE_COPY_SCENARIOS,

  streamsScenario(
    "describe",
    "an application is described while it runs, and once it has stopped",
    async (stage) => {
      await stage.create(2, "in");
      await assert.rejects(describe(stage), { code: "GROUP_ID_NOT_FOUND" });
      await assert.rejects(discardKeptRecords({ ...of(stage), records: "all" }), {
        code: "GROUP_ID_NOT_FOUND",
      });
      const abort = await stage.leaveOpen("in");
      await abort();
      await stage.admin.alterGroupOffsets("plain", [{ topic: "in", partition: 0, offset: 0 }]);
      const { app } = stage.start("one", undefined, { advertisedUrl: "http://one:80/q" });
      const timestamp = Date.UTC(2025, 11, 31);
      await stage.producer.send({ topic: "in", partition: 1, key: "d", value: "1", timestamp });
      await stage.outputIs(1);
      await stage.sleep(1_000);
      const running = await describe(stage);
      assert.deepEqual([running.state, running.problems, running.kept?.count], ["running", [], 0]);
      assert.deepEqual(
        running.instances?.map(({ clientId, tasks, url }) => [clientId, url, tasks]),
        [["app", "http://one:80/q", ["in-0", "in-1"]]],
      );
      assert.deepEqual(running.tasks?.[1]?.inputs, [
        { topic: "in", lag: 0, eventTimeMs: timestamp },
      ]);

      const end = await offsetOf(stage, LEDGER, "end");
      await stage.sleep(20_000);
      assert.equal(
        await offsetOf(stage, LEDGER, "end"),
        end,
        "an idle application reports nothing",
      );

      await app.close();
      await (await stage.leaveOpen("in"))();
      await stage.producer.send({ topic: "in", partition: 1, key: "d", value: "1" });
      await stage.until(async () => (await describe(stage)).state, "stopped", 60_000);
      const { tasks } = await describe(stage);
      assert.deepEqual(
        tasks?.map(({ inputs, state }) => [state, inputs[0]?.lag]),
        [
          ["stopped", 0],
          ["stopped", 1],
        ],
      );
      assert.deepEqual(await listApplications(stage.options), {
        applications: [{ applicationId: "app", instances: 0, hasKeptRecords: false }],
        complete: true,
      });
    },
  ),

  streamsScenario(
    "describe-waits",
    "a wait is shown while it lasts, and never for a later member",
    async (stage) => {
      await stage.create(1, "in", "rates");
      const waits = async () =>
        (await describe(stage)).tasks?.map(({ state, waitingFor }) => [state, waitingFor?.topic]);
      await stage.send("rates", "a", 7, Date.UTC(2025, 11, 30));
      let abort = await stage.leaveOpen("rates");
      await stage.send("in", "a", 1);
      const { app } = stage.start("one", joining());
      await stage.until(() => app.status().state, "running");
      await stage.until(waits, [["waiting", "rates"]]);
      const end = await offsetOf(stage, LEDGER, "end");
      await stage.sleep(12_000);
      assert.equal(await offsetOf(stage, LEDGER, "end"), end, "an unchanged wait is written once");
      assert.deepEqual((await describe(stage)).problems, [
        "The open transaction of open-rates blocks rates-0.",
      ]);
      await abort();
      await stage.outputIs(7);
      await stage.until(waits, [["running", undefined]]);

      abort = await stage.leaveOpen("rates");
      await stage.send("in", "a", 2);
      await stage.until(waits, [["waiting", "rates"]]);
      stage.boot("one");
      await abort();
      stage.start("one", joining());
      await stage.outputIs(7, 7);
      await stage.until(waits, [["running", undefined]]);
    },
  ),

  streamsScenario(
    "describe-restoring",
    "a task that restores for long is shown as restoring",
    async (stage) => {
      await stage.create(1, "in");
      const first = stage.start("one");
      await stage.send("in", "a", 1);
      await stage.outputIs(1);
      await first.app.close();
      // A restoration waits for an open transaction in its changelog.
      const abort = await stage.leaveOpen("app-sums-changelog");
      stage.start("one");
      await stage.until(async () => (await describe(stage)).state, "restoring");
      await abort();
      await stage.until(async () => (await describe(stage)).state, "running");
    },
  ),

  streamsScenario(
    "redrive",
    "kept records return as they were, and those that cannot stay",
    async (stage) => {
      const sent = await stopped(stage, 3);
      await stage.create(1, "foreign");
      await stage.admin.alterConfigs([
        {
          type: "topic",
          name: "in",
          changes: [{ key: "message.timestamp.after.max.ms", operation: "set", value: 1_000 }],
        },
      ]);
      const own = partitionOfKey(utf8("a"), 3);
      const [other, timestamp] = [(own + 1) % 3, Date.UTC(2025, 11, 31)];
      await keep(stage.options, "app", [
        { value: "0", partition: other },
        { value: "1", reason: "wrong-time", timestamp: Date.UTC(2099, 0) },
        { value: "2", reason: "wrong-partition", partition: other, keyPartition: own },
        { value: "3", isPartlyProcessed: true },
        { value: "4", topic: "" },
        { value: "5", topic: "foreign" },
      ]);
      const { kept } = await describe(stage);
      assert.deepEqual(kept?.byReason, { late: 4, "wrong-time": 1, "wrong-partition": 1 });
      assert.equal(kept?.oldest?.expiresAtMs, (kept?.oldest?.keptAtMs ?? 0) + 30 * 86_400_000);

      const result = await redriveKeptRecords({ ...of(stage), records: "all" });
      assert.deepEqual([result.outcome, result.count, result.problems.length], ["partly", 2, 4]);
      const shown = () =>
        sent
          .map((each) => [
            String(each.value),
            each.partition,
            each.timestamp,
            each.headers.length,
            headerText(each, "trace"),
            headerText(each, REDRIVEN_FOR_HEADER),
          ])
          .sort((left, right) => Number(left[0]) - Number(right[0]));
      await stage.until(shown, [
        ["0", other, timestamp, 3, "t", "app"],
        ["2", own, timestamp, 3, "t", "app"],
      ]);
      assert.equal(await offsetOf(stage, KEPT, "beginning"), 1);
      const page = await keptRecords({ ...of(stage), limit: 2 });
      const rest = await keptRecords({ ...of(stage), limit: 2, cursor: page.cursor ?? "" });
      assert.deepEqual(
        [[...page.records, ...rest.records].map(({ offset }) => offset), rest.cursor],
        [[1, 3, 4, 5], null],
      );

      const again = await redriveKeptRecords({
        ...of(stage),
        records: [2, 3],
        partlyProcessed: true,
      });
      assert.deepEqual([again.outcome, again.count], ["partly", 1]);
      await stage.until(() => sent.length, 3);
      assert.deepEqual(await discardKeptRecords({ ...of(stage), records: "all" }), {
        outcome: "done",
        count: 3,
        problems: [],
      });
      assert.equal(await offsetOf(stage, KEPT, "beginning"), await offsetOf(stage, KEPT, "end"));
      assert.equal((await redriveKeptRecords({ ...of(stage), records: "all" })).outcome, "nothing");
      assert.equal(await offsetOf(stage, "foreign", "end"), 0);

      await keep(stage.options, "app", [{ value: "6", partition: own, timestamp: 1_000 }]);
      await stage.until(async () => (await describe(stage)).state, "stopped", 60_000);
      const old = await redriveKeptRecords({ ...of(stage), records: "all" });
      assert.match(`${old.outcome} ${old.problems}`, /^refused .*start app first/);
      const { app } = stage.start("one");
      await stage.until(() => app.status().state, "running");
      assert.equal((await redriveKeptRecords({ ...of(stage), records: "all" })).outcome, "done");
    },
  ),

  streamsScenario(
    "redrive-once",
    "concurrent and interrupted redrives send each record once",
    async (stage) => {
      const sent = await stopped(stage);
      const count = 6_000;
      await keep(
        stage.options,
        "app",
        many(count, (at) => ({ reason: at % 2 ? "late" : "null" })),
      );
      const redrive = (machine: string, records: "all" | "late") =>
        redriveKeptRecords({ ...stage.boot(machine), applicationId: "app", records }).catch(
          (error) => error.code,
        );
      const past = async (length: number) => {
        while (sent.length <= length) await stage.sleep(1);
      };
      void redrive("crashing", "late");
      await past(0);
      stage.boot("crashing");
      const frozen = redrive("frozen", "all");
      await past(sent.length + 1_000);
      const thaw = stage.freeze("frozen");
      assert.equal((await redrive("last", "late")).outcome, "done");
      assert.equal((await describe(stage)).kept?.byReason.late, undefined);
      thaw();
      assert.equal(await frozen, "PRODUCER_FENCED");
      await Promise.all([redrive("left", "all"), redrive("right", "all")]);
      await stage.sleep(2_000);
      assert.deepEqual(
        [sent.length, new Set(sent.map(({ value }) => String(value))).size],
        [count, count],
      );
    },
  ),

  streamsScenario(
    "kept-expiry",
    "records that expire unhandled are reported, and marks end with their topic",
    async (stage) => {
      await stopped(stage);
      await keep(stage.options, "app", many(3));
      const { endOffset: before, topicId } = (await describe(stage)).kept ?? {};
      await keep(stage.options, "app", many(2));
      const shown = { ...of(stage), records: "all", before } as const;
      await assert.rejects(discardKeptRecords(shown), { field: "topicId" });
      await assert.rejects(discardKeptRecords({ ...shown, topicId: "other" }), {
        code: "PREVIEW_OUTDATED",
      });
      await discardKeptRecords({ ...shown, topicId });
      const state = async () => {
        const { kept } = await describe(stage);
        return [kept?.count, kept?.hasExpired];
      };
      assert.deepEqual(await state(), [2, false]);
      assert.equal((await listApplications(stage.options)).applications[0]?.hasKeptRecords, true);
      await stage.admin.deleteRecords([{ topic: KEPT, partition: 0, beforeOffset: 5 }]);
      assert.deepEqual(await state(), [1, true]);

      const abort = await stage.leaveOpen(KEPT);
      await keep(stage.options, "app", many(1));
      const hidden = await discardKeptRecords({ ...of(stage), records: "all" });
      assert.deepEqual([hidden.outcome, hidden.count], ["partly", 1]);
      await abort();
      await stage.until(state, [1, false]);

      await stage.admin.deleteTopics([KEPT]);
      await keep(stage.options, "app", many(2));
      assert.deepEqual(await state(), [2, false]);
    },
  ),

  streamsScenario(
    "redrive-to-a-table",
    "a redrive replaces no newer row of a compacted topic",
    async (stage) => {
      const configs = { "cleanup.policy": "compact" };
      await stage.admin.createTopics([{ name: "in", partitions: 1, configs }]);
      stage.start("one");
      await stage.send("in", "a", 1);
      await stage.outputIs(1);
      await keep(stage.options, "app", [{ value: "0" }]);
      const { outcome, problems } = await redriveKeptRecords({ ...of(stage), records: "all" });
      assert.equal(outcome, "refused");
      assert.match(problems.join(), /in is compacted/);
      assert.equal(await offsetOf(stage, "in", "end"), 1);
    },
  ),

  streamsScenario(
    "redrive-then-reset",
    "a redriven record counts once after a restart, and once after each reset",
    async (stage) => {
      await stage.create(1, "in", "rates");
      const summing = (): Topology => {
        const topology = new Topology();
        const rates = topology.table(numbers("rates"), { timestamp: () => 0 });
        const joined = topology.stream(numbers("in")).join(rates, (amount) => amount);
        joined.aggregate("sums", SUM).toStream().to(numbers("out"));
        return topology;
      };
      let running = stage.start("one", summing());
      await stage.send("in", "a", 10);
      await stage.watchKept();
      await stage.until(() => keptCount(stage), 1);
      const [kept] = (await keptRecords(of(stage))).records;
      assert.deepEqual(kept?.source, { topic: "in", partition: 0, offset: 0 });
      assert.match(kept.message, /could not use the record: the table has no row/);
      await running.app.close();
      await stage.send("rates", "a", 1);
      assert.equal((await redriveKeptRecords({ ...of(stage), records: "all" })).count, 1);
      running = stage.start("one", summing());
      await stage.outputIs(10);

      for (const sum of [11, 12]) {
        await running.app.close();
        await stage.until(async () => (await describe(stage)).state, "stopped", 60_000);
        await resetApplication(of(stage));
        // The second time, a new kept topic exists when the copy is read.
        if (sum === 12) await keep(stage.options, "app", many(1));
        await stage.send("in", "a", 1);
        running = stage.start("one", summing());
        await stage.until(() => stage.output.at(-1), sum);
      }
      assert.deepEqual(stage.output, [10, 10, 11, 10, 11, 12]);
    },
  ),

  streamsScenario(
    "redrive-to-an-uncompacted-table",
    "a redrive neither replaces a newer row nor revives a deleted one",
    async (stage) => {
      await stage.create(1, "in");
      const topology = new Topology();
      const timestamp = (value: number | null): number => (value === 666 ? -1 : 0);
      topology.table(numbers("in"), { timestamp }).toStream().to(numbers("out"));
      for (const key of ["a", "b"]) await stage.send("in", key, 666);
      await stage.send("in", "b", null);
      await stage.send("in", "a", 1);
      stage.start("one", topology);
      await stage.until(() => stage.output.at(-1), 1);
      await stage.until(() => keptCount(stage), 2);
      const { outcome, problems } = await redriveKeptRecords({ ...of(stage), records: "all" });
      assert.match(`${outcome} ${problems}`, /^refused Left 2 records .* is read as a table/);
      assert.equal(await offsetOf(stage, "in", "end"), 4);
      assert.equal((await discardKeptRecords({ ...of(stage), records: "all" })).count, 2);
    },
  ),

  streamsScenario(
    "unreadable-repartition",
    "a keyBy rejects what it could not read back, and stops at what another codec wrote",
    async (stage) => {
      await stage.create(1, "in", "dead");
      const start = (refused: number) => {
        const value = codecs.of<number>(String, (bytes) => {
          if (Number(String(bytes)) === refused) throw new Error("refused");
          return Number(String(bytes));
        });
        const topology = new Topology();
        const keyed = topology
          .stream(numbers("in"))
          .keyBy("all", () => "a", { key: codecs.string, value });
        keyed.aggregate("sums", SUM).toStream().to(numbers("out"));
        return stage.start("one", topology, { deadLetter: { topic: "dead" } });
      };
      const first = start(2);
      for (const amount of [2, 1]) await stage.send("in", "a", amount);
      await stage.outputIs(1);
      await first.app.close();
      const letters = await offsetOf(stage, "dead", "end");
      assert.equal(letters, 2, "one dead letter and its transaction marker");

      await stage.send("app-all-repartition", "a", 5);
      await stage.stops(start(5), /keyBy "all" cannot read .* refused; deploy a codec that also/);
      assert.equal(await offsetOf(stage, "dead", "end"), letters);
      start(2);
      await stage.until(() => stage.output, [1, 6], 90_000);
    },
  ),

  streamsScenario(
    "kept-erasure-limit",
    "the kept topic and a repartition topic follow the smallest limit of the application",
    async (stage) => {
      const key = "max.compaction.lag.ms";
      const configs = { "cleanup.policy": "compact", [key]: 60_000 };
      await stage.admin.createTopics([{ name: "rates", partitions: 1, configs }]);
      await stage.create(1, "in");
      const topology = new Topology();
      const { key: keyCodec, value } = numbers("in");
      topology
        .stream(numbers("in"))
        .keyBy("all", () => "a", { key: keyCodec, value })
        .join(topology.table(numbers("rates")), (amount) => amount)
        .to(numbers("out"));
      stage.start("one", topology);
      await stage.send("in", "a", 1);
      await stage.watchKept();
      const limits = async () => {
        const topics = [KEPT, "app-all-repartition"].map((name) => ({
          type: "topic" as const,
          name,
        }));
        return (await stage.admin.describeConfigs(topics)).map(({ entries }) =>
          Number(entries.find((each) => each.key === "segment.ms")?.value),
        );
      };
      assert.deepEqual(await limits(), [60_000, 60_000]);
      const changes = [{ key, operation: "set" as const, value: 20_000 }];
      await stage.admin.alterConfigs([{ type: "topic", name: "rates", changes }], {
        confirm: true,
      });
      await stage.until(limits, [20_000, 20_000]);
    },
  ),
];
