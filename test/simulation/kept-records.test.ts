/** Records go only when someone means it, on virtual time. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Admin, Producer, QueueAdmin } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";
import { SimDisk } from "../../src/simulation/world/disk/sim-disk.ts";

const DAY_MS = 86_400_000;
const topic = "orders";

function withTopic(configs: object, run: (sim: Simulation) => Promise<void>) {
  const properties = { "log.retention.check.interval.ms": 1_000, "log.cleaner.backoff.ms": 500 };
  const topics = [{ name: topic, partitions: 1, configs }];
  return simulate(
    { brokers: 3, topics, properties, checkDeterminism: false, maxVirtualMs: 2_000_000 },
    run,
  );
}

async function add(sim: Simulation, value: string | null, more = {}): Promise<void> {
  await using producer = new Producer(sim.clientOptions);
  await producer.send({ topic, value, ...more });
}

async function storedAfter(sim: Simulation, days: number): Promise<string[]> {
  await sim.skip(days * DAY_MS);
  await sim.runFor(20_000);
  return (await sim.records(topic)).map(({ value }) => String(value));
}

function alter(sim: Simulation, key: string, value: unknown, options = {}) {
  const changes = [{ key, operation: "set", value: `${value}` }] as const;
  return new Admin(sim.clientOptions).alterConfigs(
    [{ type: "topic", name: topic, changes }],
    options,
  );
}

test("a backfill ages from its append, also after a power loss of all brokers", async () => {
  await withTopic({}, async (sim) => {
    await add(sim, "old", { timestamp: Date.now() - 400 * DAY_MS });
    for (const id of sim.brokerIds) await sim.killBroker(id, { powerLoss: true });
    await Promise.all(sim.brokerIds.map((id) => sim.startBroker(id)));
    await sim.runFor(20_000);
    expect(await storedAfter(sim, 6.9)).toEqual(["old"]);
    expect(await storedAfter(sim, 0.2)).toEqual([]);
  });
});

test("replicas that copy a backfill days later give it the same age", async () => {
  await withTopic({}, async (sim) => {
    await add(sim, "old", { timestamp: Date.now() - 400 * DAY_MS });
    await storedAfter(sim, 4);
    for (const id of sim.brokerIds) {
      await sim.stopBroker(id);
      await sim.wipeBroker(id);
      await sim.heal();
    }
    expect(await storedAfter(sim, 2.9)).toEqual(["old"]);
    expect(await storedAfter(sim, 0.2)).toEqual([]);
  });
});

test("a shorter retention needs a confirmation if it deletes records within an hour", async () => {
  await withTopic({}, async (sim) => {
    await add(sim, "first");
    await storedAfter(sim, 3);
    await add(sim, "backfill", { timestamp: 1_000 });
    await alter(sim, "retention.ms", 4 * DAY_MS);
    await expect(alter(sim, "retention.ms", 3 * DAY_MS + 1_800_000)).rejects.toMatchObject({
      code: "CONFIRMATION_REQUIRED",
      message: "topic orders: the change deletes 1 of its 2 records within an hour",
    });
    expect(await storedAfter(sim, 0.5)).toEqual(["first", "backfill"]);
    await alter(sim, "retention.ms", 7, { confirm: true });
    expect(await storedAfter(sim, 0.1)).toEqual([]);
  });
});

test("a partition without a leader may have records", async () => {
  await withTopic({}, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    await admin.deleteTopics([topic]);
    await admin.createTopics([{ name: topic, assignment: [[3]] }]);
    await sim.stopBroker(3);
    await expect(alter(sim, "retention.ms", 7)).rejects.toThrow(
      "1 partition could not be measured",
    );
  });
});

test("a deleted key does not return with a replica that was away", async () => {
  const configs = {
    "cleanup.policy": "compact",
    "segment.ms": 1_000,
    "min.cleanable.dirty.ratio": 0,
  };
  await withTopic(configs, async (sim) => {
    await add(sim, "secret", { key: "deleted" });
    const away = sim.brokerIds.find((id) => id !== sim.leaderOf(topic))!;
    await sim.stopBroker(away);
    await add(sim, null, { key: "deleted" });
    const clean = async (): Promise<string[]> => {
      for (let day = 0; day < 4; day++) {
        await add(sim, "other", { key: "other" });
        await storedAfter(sim, 1.1);
      }
      return await storedAfter(sim, 0);
    };
    expect(await clean()).toEqual(["null", "other"]);
    await sim.startBroker(away);
    await sim.heal();
    await clean();
    while (sim.leaderOf(topic) !== away) {
      const replicas = [away, ...sim.brokerIds.filter((id) => id !== away)];
      const admin = new Admin(sim.clientOptions);
      await admin.alterPartitionReassignments([{ topic, partition: 0, replicas }]);
      await admin.electLeaders({ type: "preferred" });
      await sim.runFor(1_000);
    }
    expect(await storedAfter(sim, 0)).toEqual(["other"]);
  });
});

test("a scheduled record that its topic refuses waits, and holds up no other", async () => {
  await withTopic({}, async (sim) => {
    await add(sim, "x".repeat(2_000), { delayMs: 60_000 });
    await add(sim, "small", { delayMs: 61_000 });
    await alter(sim, "max.message.bytes", 1_000);
    expect(await storedAfter(sim, 30)).toEqual(["small"]);
    const { stopped } = await new Admin(sim.clientOptions).listSchedules({ topic });
    expect(stopped).toMatchObject([{ reason: "refused", count: 1 }]);
    await alter(sim, "max.message.bytes", 10_000);
    expect(await storedAfter(sim, 0)).toEqual(["small", "x".repeat(2_000)]);
  });
});

test("the brokers' own topics get the replicas that a smaller cluster could not give them", async () => {
  await withTopic({}, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const small = { partitions: 2, replicationFactor: 1, configs: { "cleanup.policy": "compact" } };
    const names = ["__consumer_offsets", "_schemas", "table"];
    await admin.createTopics(names.map((name) => ({ name, ...small })));
    await sim.runFor(20_000);
    const topics = await admin.describeTopics(names);
    expect(topics.map(({ partitions }) => partitions.map(({ isr }) => isr.length))).toEqual([
      [3, 3],
      [3, 3],
      [1, 1],
    ]);
  });
});

const COMPACT = { "cleanup.policy": "compact" };

function stopQueue(sim: Simulation) {
  const start = [{ topic, partition: 0, startOffset: 0 }];
  return new Admin(sim.clientOptions).alterShareGroupOffsets("mail", start);
}

test.each([
  [{}, "share.retention.hold.excluded.groups", "m*"],
  [COMPACT, "share.retention.hold.excluded.groups", "mail"],
  [COMPACT, "max.compaction.lag.ms", DAY_MS],
  [COMPACT, "delete.retention.ms", 2 * DAY_MS],
])("with %j, %s shortens a hold and needs a confirmation", async (configs, key, value) => {
  await withTopic(configs, async (sim) => {
    await stopQueue(sim);
    await add(sim, "job", { key: "k" });
    expect(await storedAfter(sim, 10)).toEqual(["job"]);
    await expect(alter(sim, key, value)).rejects.toMatchObject({ code: "CONFIRMATION_REQUIRED" });
  });
});

test("a queue's shorter hold needs a confirmation if it deletes jobs", async () => {
  await withTopic({ "retention.ms": DAY_MS }, async (sim) => {
    await stopQueue(sim);
    await add(sim, "job");
    expect(await storedAfter(sim, 3)).toEqual(["job"]);
    const hold = (days: number, options = {}) =>
      new Admin(sim.clientOptions).alterGroupConfigs(
        "mail",
        { "share.retention.hold.ms": days * DAY_MS },
        options,
      );
    await hold(5);
    await expect(hold(1)).rejects.toThrow("deletes 1 of its 1 record");
    await hold(1, { confirm: true });
    expect(await storedAfter(sim, 0)).toEqual([]);
  });
});

test("imported jobs are young, for compaction and for the queue's report", async () => {
  await withTopic(COMPACT, async (sim) => {
    await stopQueue(sim);
    const old = { key: "k", timestamp: 1_000 };
    await add(sim, "first", { key: "other", timestamp: 1_000 });
    await storedAfter(sim, 6.9);
    for (const value of ["a", "b"]) await add(sim, value, old);
    await storedAfter(sim, 0.2);
    expect(await storedAfter(sim, 1)).toEqual(["first", "a", "b"]);
  });
  await withTopic({}, async (sim) => {
    await stopQueue(sim);
    await add(sim, "job", { timestamp: 1_000 });
    await sim.runFor(30_000);
    const { problems } = await new QueueAdmin(sim.clientOptions).describe("mail");
    expect(problems.map(({ reason }) => reason)).not.toContain("topic-growing");
  });
});

test.each([
  ["a group has not read it", 1, {}, true],
  ["the disks are six sevenths full", 1, {}, true],
  ["the group has read it", 2, {}, false],
  ["its retention was set", 1, { "delete.retention.ms": DAY_MS }, false],
])("a tombstone after 4 weeks, if %s", async (when, offset, configs, stays) => {
  if (when.includes("disks")) {
    const free = vi.spyOn(SimDisk.prototype, "freeBytes", "get");
    free.mockImplementation(function (this: SimDisk) {
      return Math.floor(this.totalBytes / 7);
    });
    onTestFinished(() => free.mockRestore());
  }
  await withTopic(
    { ...COMPACT, "min.cleanable.dirty.ratio": 0, "segment.ms": DAY_MS, ...configs },
    async (sim) => {
      for (const value of ["old", null]) await add(sim, value, { key: "user" });
      await new Admin(sim.clientOptions).alterGroupOffsets("copy", [
        { topic, partition: 0, offset },
      ]);
      const hasTombstoneAfter = async (weeks: number) => {
        for (let left = weeks; left > 0; left--) {
          await add(sim, "other", { key: "other" });
          await storedAfter(sim, 7);
        }
        return (await storedAfter(sim, 0)).includes("null");
      };
      expect(await hasTombstoneAfter(4)).toBe(stays);
      expect(await hasTombstoneAfter(3)).toBe(false);
    },
  );
});
