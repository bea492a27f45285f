/** The known ways in which stream processors restore wrong state, or never finish restoring. */
import assert from "node:assert/strict";
import type { Files } from "../../../../src/ports/files.ts";
import { codecs, globalTable, resetApplication, Topology } from "../../../../src/streams/index.ts";
import { RETRY_MS } from "../../../../src/streams/runtime/clients.ts";
import type { Scenario } from "../scenario.ts";
import {
  CHANGELOG,
  numbers,
  type Running,
  type Stage,
  SUM,
  streamsScenario,
  summing,
} from "./stage.ts";

const MAX_LAG = "max.compaction.lag.ms";
const COMPACT = { "cleanup.policy": "compact" };
const BRIEF_TOMBSTONES = {
  ...COMPACT,
  "delete.retention.ms": 1_000,
  "segment.ms": 500,
  "min.cleanable.dirty.ratio": 0,
};

function configure(
  stage: Stage,
  name: string,
  configs: Record<string, string | number>,
): Promise<unknown> {
  const changes = Object.entries(configs).map(([key, value]) => ({
    key,
    operation: "set" as const,
    value,
  }));
  return stage.admin.alterConfigs([{ type: "topic", name, changes }], { confirm: true });
}

async function settingOf({ admin }: Stage, name: string, setting = MAX_LAG): Promise<number> {
  const [config] = await admin.describeConfigs([{ type: "topic", name }]);
  return Number(config?.entries.find(({ key }) => key === setting)?.value);
}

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
      await configure(stage, "in", { "retention.ms": -1 });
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
      // Each task looks up the end of its changelog in its own time.
      const lagging = () => two.app.status().tasks.map(({ restoreLag }) => restoreLag > 0);
      await stage.until(lagging, [true, true]);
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
      await stage.admin.createTopics([{ name: "in", partitions: 1, configs: COMPACT }]);
      const table = globalTable(numbers("in"), stage.options);
      await table.ready();
      await stage.admin.createPartitions({ topic: "in", partitions: 2 });
      await stage.producer.send({ topic: "in", partition: 1, key: "a", value: "1" });
      await stage.until(() => table.get("a"), 1);
      await stage.admin.deleteTopics(["in"]);
      await stage.admin.createTopics([{ name: "in", partitions: 2, configs: COMPACT }]);
      await stage.send("in", "b", 2);
      await stage.until(() => Promise.all([table.get("a"), table.get("b")]), [undefined, 2]);
    },
  ),

  streamsScenario(
    "forgetful-global-table",
    "a global table refuses retention, and drops the records that were deleted on purpose",
    async (stage) => {
      const open = () => globalTable(numbers("in"), stage.options);
      await stage.create(1, "in", "orders");
      await stage.send("in", "a", 1);
      const fix =
        /in forgets rows.*"ottla topic alter in --config cleanup.policy=compact --confirm"/;
      await assert.rejects(open().ready(), fix);
      const topology = new Topology();
      topology
        .stream(numbers("orders"))
        .join(topology.globalTable(numbers("in")), Math.max)
        .to(numbers("out"));
      await stage.stops(stage.start("one", topology), fix);
      assert.deepEqual(await stage.admin.listGroups(), []);

      await configure(stage, "in", { "cleanup.policy": "compact,delete", "retention.ms": -1 });
      const table = open();
      assert.equal(await table.get("a"), 1);
      await stage.send("in", "b", 2);
      await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
      await stage.until(() => Promise.all([table.get("a"), table.get("b")]), [undefined, 2]);
      await configure(stage, "in", { "retention.bytes": 1e9 });
      await stage.until(() => table.status().ready, false);
      await assert.rejects(
        table.get("b"),
        /retention.bytes=1000000000; its oldest records are gone/,
      );
      await configure(stage, "in", COMPACT);
      await assert.rejects(open().ready(), /has forgotten rows.*compact,delete.*retention.ms=-1/);
    },
  ),

  streamsScenario(
    "unreadable-state",
    "a deployment that cannot read the state takes no task, and makes no dead letter",
    async (stage) => {
      let oldUpTo = 1;
      const value = codecs.of<number>(String, (bytes) => {
        assert(Number(bytes) > oldUpTo, "an old form");
        return Number(bytes);
      });
      const topology = new Topology();
      topology.stream(numbers("in")).aggregate("sums", { ...SUM, value });
      const one = await begin(stage);
      await stage.create(1, "dead");
      const deploy = () => stage.start("two", topology, { deadLetter: { topic: "dead" } });
      const unreadable = /store "sums" cannot read the state of the key "a": an old form/;
      await stage.stops(deploy(), unreadable);
      assert.equal((await stage.admin.describeGroups(["app"]))[0]?.members.length, 1);
      // The old row is overwritten, but still in the changelog.
      await stage.send("in", "a", 1);
      await stage.outputIs(1, 2);
      const two = deploy();
      await stage.until(() => two.error ?? two.app.status().state, "running");
      await one.app.close();
      await stage.until(() => two.get("a"), 2);
      // This stands for a row that the sample has missed.
      oldUpTo = 2;
      await stage.send("in", "a", 1);
      await stage.stops(two, unreadable);
      assert.equal(two.app.status().records.deadLetters, 0);
    },
  ),

  streamsScenario(
    "erasure-limits",
    "each changelog gets the smallest limit for erasure of the inputs that reach it",
    async (stage) => {
      await stage.create(1, "in");
      await stage.admin.createTopics([
        { name: "rates", partitions: 1, configs: { ...COMPACT, [MAX_LAG]: 60_000 } },
        { name: "names", partitions: 1, configs: COMPACT },
      ]);
      const { key, value } = numbers("in");
      const topology = new Topology();
      const input = topology.stream(numbers("in"));
      input.count("n");
      input
        .join(topology.table(numbers("rates")), Math.max)
        .join(topology.globalTable(numbers("names")), Math.max)
        .keyBy("all", () => "a", { key, value })
        .aggregate("sums", SUM);
      const one = stage.start("one", topology);
      await stage.until(() => one.error ?? one.app.status().state, "running");
      const limits = () =>
        Promise.all(
          ["n", "rates", "sums"].map((name) => settingOf(stage, `app-${name}-changelog`)),
        );
      assert.deepEqual(await limits(), [2 ** 63, 60_000, 60_000]);
      await configure(stage, "names", { [MAX_LAG]: 5_000 });
      await stage.until(limits, [2 ** 63, 60_000, 5_000]);
      await stage.until(() => settingOf(stage, "app-all-repartition", "segment.ms"), 5_000);
      await one.app.close();
      await configure(stage, "rates", { [MAX_LAG]: 9_000 });
      stage.start("one", topology);
      await stage.until(limits, [2 ** 63, 9_000, 5_000], 5_000);
    },
  ),

  streamsScenario(
    "erased-unused-store",
    "a store whose task has moved is deleted within its limit for erasure",
    async (stage) => {
      await stage.admin.createTopics([
        { name: "in", partitions: 2, configs: { ...COMPACT, [MAX_LAG]: 20_000 } },
      ]);
      const options = stage.boot("disk");
      const one = stage.start("one", summing(), options);
      await stage.until(() => one.app.status().state, "running");
      const two = stage.start("two");
      await stage.until(() => two.app.status().ready, true);
      const { files } = options.environment!.disk as { files: Files };
      await stage.until(async () => (await files.list("/state/app/stores")).length, 1, 20_000);
    },
  ),

  streamsScenario(
    "rewritten-store",
    "a local store loses no row while it is rewritten, also if the copy fails",
    async (stage) => {
      await stage.admin.createTopics([
        { name: "in", partitions: 1, configs: { ...COMPACT, [MAX_LAG]: 500 } },
      ]);
      const topology = new Topology();
      topology.table(numbers("in"));
      const warnings: string[] = [];
      const warn = (_: unknown, text: unknown): void => void warnings.push(String(text));
      const one = stage.start("one", topology, {
        commitIntervalMs: 0,
        logger: { debug() {}, info() {}, error: warn, warn },
      });
      // A copy of several pages lasts long enough for writes to meet it.
      const filling = Array.from({ length: 10_000 }, (_, at) => ({ key: `z${at}`, value: "1" }));
      await stage.producer.sendBatch("in", filling);
      const keys = Array.from({ length: 900 }, (_, at) => String(999 - at));
      for (const key of keys) {
        if (key === "800") one.node.disk.arm("write-error", { path: "+copy" });
        await stage.send("in", key, 1);
        await stage.sleep(2);
      }
      await stage.until(() => one.app.status().records.processed, filling.length + keys.length);
      assert.deepEqual(
        await Promise.all(keys.map((key) => one.get(key, "in"))),
        keys.map(() => 1),
      );
      assert.equal(one.app.status().records.restored, 0);
      assert.match(warnings.join(), /cannot erase old values from the local store in-0/);
    },
  ),
];
