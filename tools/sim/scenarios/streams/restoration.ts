/** The known ways in which stream processors restore wrong state, or never finish restoring. */
import assert from "node:assert/strict";
import { globalTable, resetApplication, Topology } from "../../../../src/streams/index.ts";
import { RETRY_MS } from "../../../../src/streams/runtime/clients.ts";
import type { Scenario } from "../scenario.ts";
import { CHANGELOG, numbers, type Running, type Stage, streamsScenario } from "./stage.ts";

const BRIEF_TOMBSTONES = {
  "cleanup.policy": "compact",
  "delete.retention.ms": 1_000,
  "segment.ms": 500,
  "min.cleanable.dirty.ratio": 0,
};

/** Starts the machine `one`, and waits until the sum of `a` is 1. */
export async function begin(stage: Stage, partitions = 1): Promise<Running> {
  await stage.create(partitions, "in");
  const one = stage.start("one");
  await stage.send("in", "a", 1);
  await stage.outputIs(1);
  return one;
}

export const RESTORATION_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "no-last-record",
    "restoration ends at markers, aborted and deleted records",
    async (stage) => {
      await (await begin(stage)).app.close();
      await (await stage.leaveOpen(CHANGELOG))();
      assert.equal(await stage.start("two").get("a"), 1);
      await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
      assert.equal(await globalTable(numbers("in"), stage.options).get("a"), undefined);
    },
  ),

  streamsScenario(
    "open-transaction",
    "restoration includes commits after an open transaction",
    async (stage) => {
      const one = await begin(stage);
      const aborts = [await stage.leaveOpen(CHANGELOG), await stage.leaveOpen("out")];
      await stage.send("in", "a", 2);
      await stage.until(() => one.get("a"), 3);
      await one.app.close();
      const reads = [
        stage.start("two").get("a"),
        globalTable(numbers("out"), stage.options).get("a"),
      ];
      await stage.sleep(1_000);
      for (const abort of aborts) await abort();
      assert.deepEqual(await Promise.all(reads), [3, 3]);
    },
  ),

  streamsScenario(
    "interrupted-restore",
    "a close and a power loss interrupt a restoration",
    async (stage) => {
      const one = await begin(stage, 2);
      const abort = await stage.leaveOpen(CHANGELOG, [0, 1]);
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 3);
      await one.app.close();
      const two = stage.start("two");
      await stage.until(() => two.app.status().records.restored > 0, true);
      assert(two.app.status().tasks.every(({ restoreLag }) => restoreLag > 0));
      const three = stage.start("three");
      await stage.until(() => three.app.status().warmUps.length, 1);
      void two.app.close();
      const states = () => three.app.status().tasks.map(({ state }) => state);
      await stage.until(states, ["restoring", "restoring"]);
      await stage.sleep(500);
      three.node.losePower();
      await abort();
      stage.start("three");
      await stage.send("in", "a", 4);
      await stage.outputIs(1, 3, 7);
    },
  ),

  streamsScenario(
    "quick-restart",
    "after a crash, an instance waits for no timeout and keeps its state",
    async (stage) => {
      const one = await begin(stage);
      await stage.send("in", "a", 2);
      await stage.sleep(50);
      // The transaction is open.
      assert.equal(await one.get("a"), 1);
      const again = stage.start("one");
      await stage.until(() => stage.output, [1, 3], 1_000);
      assert.equal(again.app.status().records.restored, 0);
    },
  ),

  streamsScenario(
    "recreated-changelog",
    "local state from before a reset is discarded",
    async (stage) => {
      await (await begin(stage)).app.close();
      await resetApplication({ ...stage.options, applicationId: "app" });
      await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
      const two = stage.start("two");
      await stage.send("in", "b", 5);
      await stage.outputIs(1, 5);
      await two.app.close();
      const one = stage.start("one");
      assert.deepEqual([await one.get("a"), await one.get("b")], [undefined, 5]);
    },
  ),

  streamsScenario(
    "missed-tombstone",
    "local state older than delete.retention.ms is discarded",
    async (stage) => {
      await stage.admin.createTopics([{ name: "in", partitions: 1, configs: BRIEF_TOMBSTONES }]);
      await stage.send("in", "a", 1);
      const open = () => globalTable(numbers("in"), { ...stage.options, stateDir: "/state" });
      const table = open();
      assert.equal(await table.get("a"), 1);
      await table.close();
      const paused = globalTable(numbers("in"), { ...stage.options, stateDir: "/paused" });
      await paused.get("a");
      await paused.close();
      const closedMs = stage.world.nowMs;
      await stage.send("in", "a", null);
      for (let second = 0; second < 8; second++) {
        await stage.sleep(1_000);
        await stage.send("in", "b", second);
      }
      // The machine's clock has stood still meanwhile.
      const clock = stage.options.environment!.clock!;
      const stoppedMs = stage.world.nowMs - closedMs;
      const late = {
        monotonicMs: () => clock.monotonicMs(),
        wallMs: () => clock.wallMs() - stoppedMs,
      };
      const environment = { ...stage.options.environment, clock: late };
      const resumed = globalTable(numbers("in"), {
        ...stage.options,
        environment,
        stateDir: "/paused",
      });
      assert.equal(await resumed.get("a"), undefined);
      assert.equal(await open().get("a"), undefined);
    },
  ),

  streamsScenario(
    "absent-global-table",
    "a global table that was frozen for delete.retention.ms is rebuilt, and a quiet one is not",
    async (stage) => {
      await stage.admin.createTopics([{ name: "in", partitions: 1, configs: BRIEF_TOMBSTONES }]);
      const table = globalTable(numbers("in"), stage.boot("one"));
      await stage.sleep(40_000);
      await stage.send("in", "a", 1);
      const sentMs = stage.world.nowMs;
      await stage.until(() => table.get("a"), 1);
      assert(stage.world.nowMs - sentMs < RETRY_MS / 2, "the quiet table was restored again");
      const thaw = stage.freeze("one");
      // An open fetch stream would still deliver the tombstone.
      stage.restartBroker();
      await stage.send("in", "a", null);
      for (let round = 0; round < 8; round++) {
        await stage.sleep(5_000);
        await stage.send("in", "b", round);
      }
      thaw();
      await stage.until(() => table.get("b"), 7);
      assert.equal(await table.get("a"), undefined);
    },
  ),

  streamsScenario(
    "short-changelog",
    "a changelog that lacks committed state is not restored from",
    async (stage) => {
      await (await begin(stage)).app.close();
      const offsets = await stage.admin.listGroupOffsets("app");
      // The last commit now says that the changelog was ten times as long.
      await stage.admin.alterGroupOffsets(
        "app",
        offsets.map((each) => ({ ...each, metadata: each.metadata.replace(" :", "0 :") })),
      );
      await stage.stops(
        stage.start("two"),
        /changelog-0 ends at offset \d+, but state was committed/,
      );
    },
  ),

  streamsScenario(
    "table-changelog",
    "a table is restored as it was processed, not from its source",
    async (stage) => {
      await stage.create(1, "in", "rates");
      const topology = new Topology();
      const rates = topology.table(numbers("rates"));
      topology
        .stream(numbers("in"))
        .leftJoin(rates, (_, rate) => rate ?? 0)
        .to(numbers("out"));
      await stage.send("rates", "a", 1);
      const one = stage.start("one", topology);
      await stage.until(() => one.app.query(rates).get("a"), 1);
      await one.app.close();
      await stage.send("in", "a", 0);
      await stage.sleep(10);
      await stage.send("rates", "a", 2);
      await stage.admin.deleteRecords([{ topic: "rates", partition: 0, beforeOffset: 1 }]);
      stage.start("two", topology);
      await stage.outputIs(1);
    },
  ),

  streamsScenario(
    "damaged-store",
    "a task is rebuilt after a wrong bit or an I/O error",
    async (stage) => {
      const first = await begin(stage);
      await first.app.close();
      const { disk } = first.node;
      const store = disk.store("/state/app/stores/sums-0", false);
      for (const { key, value } of [...store.entries()]) {
        // The sum is the last byte before the checksum.
        if (key.at(-1) === "a".charCodeAt(0)) store.rot(key, value.with(-5, "9".charCodeAt(0)));
      }
      const one = stage.start("one");
      await stage.send("in", "a", 1);
      await stage.outputIs(1, 2);
      let sum = 2;
      for (const fault of ["write-error", "sync-error", "read-error"] as const) {
        await stage.sleep(200);
        const { restored } = one.app.status().records;
        disk.arm(fault, { path: "sums-0" });
        await stage.send("in", "a", 1);
        await stage.until(() => one.get("a"), ++sum);
        assert(one.app.status().records.restored > restored, fault);
      }
      await stage.outputIs(1, 2, 3, 4, 5);
      disk.arm("write-error", { path: "sums-0", times: Number.POSITIVE_INFINITY });
      await stage.send("in", "a", 1);
      await stage.stops(one, /cannot keep app-sums-changelog in stateDir/);
    },
  ),

  streamsScenario(
    "global-table",
    "a global table follows new partitions and a recreated topic",
    async (stage) => {
      await assert.rejects(
        globalTable(numbers("in"), stage.options).ready(),
        /topic in does not exist/,
      );
      await stage.create(1, "in");
      const table = globalTable(numbers("in"), stage.options);
      await table.ready();
      await stage.admin.createPartitions({ topic: "in", partitions: 2 });
      await stage.producer.send({ topic: "in", partition: 1, key: "a", value: "1" });
      await stage.until(() => table.get("a"), 1);
      await stage.admin.deleteTopics(["in"]);
      await stage.create(2, "in");
      await stage.send("in", "b", 2);
      await stage.until(() => Promise.all([table.get("a"), table.get("b")]), [undefined, 2]);
    },
  ),
];
