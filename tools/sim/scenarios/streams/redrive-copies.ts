/** When an application processes a redriven copy, and when it keeps one as stale. */
import assert from "node:assert/strict";
import {
  describeApplication,
  keptRecords,
  redriveKeptRecords,
  resetApplication,
  Topology,
} from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { KEPT, numbers, type Running, type Stage, streamsScenario } from "./stage.ts";

const of = ({ options }: Stage) => ({ ...options, applicationId: "app" });

/** Passes on the amounts whose key has a rate. */
function joining(kind: "table" | "timed table" | "global table" = "table"): Topology {
  const topology = new Topology();
  const input = topology.stream(numbers("in"));
  const joined =
    kind === "global table"
      ? input.join(topology.globalTable(numbers("rates")), (amount) => amount, {
          key: (_, { key }) => key,
        })
      : input.join(
          topology.table(numbers("rates"), kind === "table" ? { timestamp: () => 0 } : {}),
          (amount) => amount,
        );
  joined.to(numbers("out"));
  return topology;
}

async function stop(stage: Stage, { app }: Running): Promise<void> {
  await app.close();
  await stage.until(async () => (await describeApplication(of(stage))).state, "stopped", 60_000);
}

function keeps(stage: Stage, ...offsets: number[]): Promise<void> {
  const origins = async () =>
    (await keptRecords(of(stage))).records.map(({ source }) => source?.offset);
  return stage.until(origins, offsets);
}

async function redrive(stage: Stage): Promise<void> {
  assert.equal((await redriveKeptRecords({ ...of(stage), records: "all" })).count, 1);
}

/** The one kept record is a stale copy, which only its reason sends back. */
async function redriveStale(stage: Stage): Promise<void> {
  const reasons = async () => (await keptRecords(of(stage))).records.map(({ reason }) => reason);
  await stage.until(reasons, ["stale-copy"]);
  assert.equal((await redriveKeptRecords({ ...of(stage), records: "all" })).outcome, "refused");
  assert.equal((await redriveKeptRecords({ ...of(stage), records: "stale-copy" })).count, 1);
}

function moveTo({ admin }: Stage, offset: number): Promise<unknown> {
  return admin.alterGroupOffsets("app", [{ topic: "in", partition: 0, offset }]);
}

/** Leaves a stopped application that has kept the amount 10 from offset 0, and has yet to read its copy. */
async function withUnreadCopy(stage: Stage, topology = joining()): Promise<void> {
  await stage.create(1, "in");
  const configs = { "cleanup.policy": "compact" };
  await stage.admin.createTopics([{ name: "rates", partitions: 1, configs }]);
  await stage.send("rates", "b", 1);
  await stage.send("in", "a", 10);
  await stage.send("in", "b", 1);
  const running = stage.start("one", topology);
  await stage.outputIs(1);
  await keeps(stage, 0);
  await stop(stage, running);
  await stage.send("rates", "a", 1);
  await redrive(stage);
}

/** Starts the application, and checks its further output up to a last record. */
async function continuesWith(stage: Stage, values: number[], topology = joining()): Promise<void> {
  const before = [...stage.output];
  await stage.send("in", "b", 2);
  const running = stage.start("one", topology);
  await stage.outputIs(...before, ...values, 2);
  await stop(stage, running);
}

export const REDRIVE_COPY_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "copy-outlives-the-kept-topic",
    "an unread copy is kept as stale after the kept topic was deleted, and can be sent back",
    async (stage) => {
      await withUnreadCopy(stage);
      await stage.admin.deleteTopics([KEPT]);
      await continuesWith(stage, []);
      await redriveStale(stage);
      await continuesWith(stage, [10]);
    },
  ),

  streamsScenario(
    "copy-of-an-expired-original",
    "after a reset, a copy whose original is gone is not lost",
    async (stage) => {
      await withUnreadCopy(stage);
      await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
      await resetApplication(of(stage));
      await continuesWith(stage, [1]);
      await redriveStale(stage);
      await continuesWith(stage, [10]);
    },
  ),

  streamsScenario(
    "copy-after-moved-offsets",
    "a copy from before a move of the offsets does not count beside its original",
    async (stage) => {
      await withUnreadCopy(stage);
      await moveTo(stage, 0);
      await continuesWith(stage, [10, 1]);
      await redriveStale(stage);
      await continuesWith(stage, [10]);
    },
  ),

  streamsScenario(
    "copy-after-deleted-offsets",
    "a copy from before a deletion of the offsets does not count beside its original",
    async (stage) => {
      await withUnreadCopy(stage);
      await stage.admin.deleteGroupOffsets("app", [{ topic: "in", partition: 0 }]);
      await continuesWith(stage, [10, 1]);
      await redriveStale(stage);
    },
  ),

  streamsScenario(
    "copy-of-a-record-that-was-read-again",
    "a record that was kept before a move does not count twice, also after a later restart",
    async (stage) => {
      await stage.create(1, "in", "rates");
      await stage.send("in", "a", 10);
      const first = stage.start("one", joining());
      await stage.watchKept();
      await keeps(stage, 0);
      await stop(stage, first);
      for (const key of ["a", "b"]) await stage.send("rates", key, 1);
      await moveTo(stage, 0);
      await continuesWith(stage, [10]);
      await redrive(stage);
      await continuesWith(stage, []);
      await redriveStale(stage);
    },
  ),

  streamsScenario(
    "copy-without-a-ledger",
    "an application without stores does not process a copy from before a reset",
    async (stage) => {
      await withUnreadCopy(stage, joining("global table"));
      await continuesWith(stage, [10], joining("global table"));
      await resetApplication(of(stage));
      await continuesWith(stage, [10, 1, 2], joining("global table"));
    },
  ),

  streamsScenario(
    "copy-before-its-row",
    "a copy that is processed before its table's new row is kept again, and the next redrive works",
    async (stage) => {
      await withUnreadCopy(stage, joining("timed table"));
      stage.start("one", joining("timed table"));
      await keeps(stage, 2);
      await stage.until(
        async () => (await describeApplication(of(stage))).tasks?.[0]?.inputs.map(({ lag }) => lag),
        [0, 0],
      );
      await redrive(stage);
      await stage.outputIs(1, 10);
    },
  ),
];
