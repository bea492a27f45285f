/** An unclean election loses records. Readers that had those must still get the new ones at their offsets. */
import { expect, test } from "vitest";
import { Admin, Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";
import {
  acceptGaps,
  codecs,
  recoverApplication,
  Streams,
  Topology,
  topic as topicOf,
} from "../../src/streams/index.ts";

const place = { topic: "events", partition: 0 };
const { topic } = place;
const text = { key: codecs.string, value: codecs.string };

test("a stopped queue, and a group that commits no leader epoch, go back once", () =>
  simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const write = async (...values: string[]) => {
      await using producer = new Producer(sim.clientOptions);
      for (const value of values) await producer.send({ ...place, value });
    };
    /** The group commits only through `alterGroupOffsets`, which sends no leader epoch. */
    const read = async () => {
      const got = { queue: [] as string[], group: [] as string[] };
      await using queue = new QueueConsumer({
        ...sim.clientOptions,
        groupId: "q",
        topics: [topic],
      });
      await using group = new Consumer({
        ...sim.clientOptions,
        groupId: "g",
        enableAutoCommit: false,
      });
      await group.subscribe({ topics: [topic] });
      void queue.run({ eachMessage: ({ value }) => void got.queue.push(String(value)) });
      void group.run({ eachMessage: ({ value }) => void got.group.push(String(value)) });
      await sim.runFor(20_000);
      return got;
    };
    const commit = (offset: number) => admin.alterGroupOffsets("g", [{ ...place, offset }]);
    const configs = { "min.insync.replicas": 1 };
    await admin.createTopics([{ name: topic, assignment: [[1, 2]], configs }]);
    await write("kept");
    await commit(0);
    await sim.stopBroker(1);
    await write("lost", "lost");
    expect((await read()).queue).toEqual(["kept", "lost", "lost"]);
    await commit(3);
    await sim.killBroker(2);
    await sim.startBroker(1);
    await sim.runFor(20_000);
    await admin.electLeaders({ type: "unclean", partitions: [place] });
    await write("a", "b", "c");

    await sim.runFor(5_000);
    expect(await admin.listGroupOffsets("g")).toMatchObject([{ offset: 1 }]);
    expect(await read()).toEqual({ queue: ["a", "b", "c"], group: ["a", "b", "c"] });
    await commit(3);
    await sim.heal();
    for (const id of sim.brokerIds) {
      await sim.stopBroker(id);
      await sim.heal();
    }
    expect(await read()).toEqual({ queue: [], group: ["c"] });
  }));

test.each(["before", "during"])(
  "a consumer that starts %s the outage, from an offset without an epoch, goes back",
  (start) =>
    simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
      const admin = new Admin(sim.clientOptions);
      const producer = new Producer(sim.clientOptions);
      const consumer = new Consumer({
        ...sim.clientOptions,
        groupId: "g",
        enableAutoCommit: false,
      });
      const got: string[] = [];
      const join = async () => {
        await consumer.subscribe({ topics: [topic] });
        void consumer.run({ eachMessage: ({ value }) => void got.push(String(value)) });
        await sim.runFor(10_000);
        // The log must have grown again by its next fetch.
        consumer.pause([place]);
      };
      const configs = { "min.insync.replicas": 1 };
      await admin.createTopics([{ name: topic, assignment: [[1, 2]], configs }]);
      await producer.send({ ...place, value: "kept" });
      await admin.alterGroupOffsets("g", [{ ...place, offset: 0 }]);
      await sim.stopBroker(1);
      await producer.send({ ...place, value: "lost" });
      await admin.alterGroupOffsets("g", [{ ...place, offset: 2 }]);
      if (start === "before") await join();
      await sim.killBroker(2);
      await sim.startBroker(1);
      await sim.runFor(20_000);
      if (start === "during") await join();
      await admin.electLeaders({ type: "unclean", partitions: [place] });
      for (const value of "ab") await new Producer(sim.clientOptions).send({ ...place, value });
      consumer.resume([place]);
      await sim.runFor(20_000);
      expect(got).toEqual(["a", "b"]);
    }),
);

test("a stopped streams application counts the new records, and each once", () =>
  simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const write = async (...keys: string[]) => {
      await using producer = new Producer(sim.clientOptions);
      for (const key of keys) await producer.send({ ...place, key, value: "" });
    };
    const countsOf = async (...keys: string[]) => {
      const topology = new Topology();
      const counts = topology.stream(topicOf(topic, text)).count("n");
      await using app = new Streams(topology, {
        ...sim.clientOptions,
        applicationId: "app",
        stateDir: "/state",
      });
      await Promise.race([app.run(), sim.runFor(30_000)]);
      return await Promise.all(keys.map((key) => app.query(counts).get(key)));
    };
    const configs = { "min.insync.replicas": 1 };
    await admin.createTopics([{ name: topic, assignment: [[1, 2]], configs }]);
    await write("kept");
    await countsOf();
    await sim.stopBroker(1);
    await write("lost", "lost");
    expect(await countsOf("kept", "lost")).toEqual([1, 2]);
    await sim.killBroker(2);
    await sim.startBroker(1);
    await sim.runFor(20_000);
    await admin.electLeaders({ type: "unclean", partitions: [place] });
    await write("new", "new", "new");
    await sim.runFor(5_000);
    expect(await countsOf("kept", "new")).toEqual([1, 3]);
    expect(await countsOf("kept", "new")).toEqual([1, 3]);
  }));

test("a streams application stops if its repartition topic has lost records", () =>
  simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const internal = { topic: "app-all-repartition", partition: 0 };
    const count = async () => {
      await new Producer(sim.clientOptions).send({ ...place, key: "k", value: "" });
      const topology = new Topology();
      topology
        .stream(topicOf(topic, text))
        .keyBy("all", () => "all", text)
        .count("n");
      const options = { ...sim.clientOptions, applicationId: "app", stateDir: "/state" };
      await using app = new Streams(topology, options);
      await Promise.race([app.run(), sim.runFor(30_000)]);
    };
    const configs = { "min.insync.replicas": 1, "retention.ms": -1 };
    await admin.createTopics([
      { name: topic, partitions: 1 },
      { name: internal.topic, assignment: [[1, 2]], configs },
    ]);
    await count();
    await sim.stopBroker(1);
    await count();
    await sim.killBroker(2);
    await sim.startBroker(1);
    await sim.runFor(20_000);
    await admin.electLeaders({ type: "unclean", partitions: [internal] });
    await sim.runFor(5_000);
    await expect(count()).rejects.toThrow(
      /removed the records of app-all-repartition-0.*streams reset/,
    );
  }));

const LOSSY = { "min.insync.replicas": 1, "retention.ms": -1 };

/** Starts an application that counts by key. `ended` has its error. */
function counting(sim: Simulation, { hasKeyBy = false, stateDir = "/state" } = {}) {
  const topology = new Topology();
  const input = topology.stream(topicOf(topic, text));
  const counts = (hasKeyBy ? input.keyBy("all", (_, { key }) => key, text) : input).count("n");
  const options = { ...sim.clientOptions, applicationId: "app", stateDir };
  const app = new Streams(topology, options);
  return { app, ended: app.run().catch(String), get: (key: string) => app.query(counts).get(key) };
}

async function loseBroker2(sim: Simulation, lossy: string): Promise<void> {
  await sim.killBroker(2);
  await sim.startBroker(1);
  await sim.runFor(20_000);
  const partitions = [{ topic: lossy, partition: 0 }];
  await new Admin(sim.clientOptions).electLeaders({ type: "unclean", partitions });
}

test("a streams task that commits a lost record's offset after the election skips no new record", () =>
  simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const write = async (name: string, ...keys: string[]) => {
      await using producer = new Producer(sim.clientOptions);
      await producer.sendBatch(
        name,
        keys.map((key) => ({ key, value: "" })),
      );
    };
    await admin.createTopics([
      { name: topic, assignment: [[1, 2]], configs: LOSSY },
      { name: "busy", partitions: 1 },
    ]);
    const topology = new Topology();
    const counts = topology
      .stream(topicOf(topic, text))
      .merge(topology.stream(topicOf("busy", text)))
      .count("n");
    const options = { ...sim.clientOptions, applicationId: "app", stateDir: "/state" };
    await using app = new Streams(topology, options);
    void app.run();
    await write(topic, "kept");
    await sim.stopBroker(1);
    await write(topic, "lost", "lost");
    await sim.runFor(20_000);
    // Each commit for the other input repeats the offset of this one.
    let isBusy = true;
    const busy = (async () => {
      await using producer = new Producer(sim.clientOptions);
      while (isBusy) {
        await producer.send({ topic: "busy", key: "busy", value: "" });
        await sim.runFor(50);
      }
    })();
    await loseBroker2(sim, topic);
    await write(topic, "new", "new", "new");
    await sim.runFor(20_000);
    isBusy = false;
    await busy;
    const keys = ["kept", "lost", "new"];
    expect(await Promise.all(keys.map((key) => app.query(counts).get(key)))).toEqual([1, 2, 3]);
    const commits = await admin.listGroupOffsets("app");
    expect(commits.map(({ leaderEpoch }) => leaderEpoch >= 0)).toEqual([true, true]);
  }));

test("a streams application stops if repartition records that it has not processed may be lost", () =>
  simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
    const name = "app-all-repartition";
    await new Admin(sim.clientOptions).createTopics([
      { name: topic, partitions: 1 },
      { name, assignment: [[1, 2]], configs: LOSSY },
    ]);
    const first = counting(sim, { hasKeyBy: true });
    await sim.runFor(10_000);
    await sim.stopBroker(1);
    await loseBroker2(sim, name);
    const stop = /may have removed the records of app-all-repartition-0.*--accept-gaps/;
    expect(await first.ended).toMatch(stop);
    expect(await counting(sim, { hasKeyBy: true }).ended).toMatch(stop);
    const { truncated } = await acceptGaps({ ...sim.clientOptions, applicationId: "app" });
    expect(truncated).toEqual([{ topic: name, partition: 0 }]);
    const last = counting(sim, { hasKeyBy: true });
    await new Producer(sim.clientOptions).send({ ...place, key: "k", value: "" });
    await sim.runFor(20_000);
    expect(await last.get("k")).toBe(1);
  }));

test("a changelog that has lost state and grown again is refused, and can be written anew", () =>
  simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const name = "app-n-changelog";
    await admin.createTopics([
      { name: topic, partitions: 1 },
      { name, assignment: [[1, 2]], configs: { ...LOSSY, "cleanup.policy": "compact" } },
    ]);
    await new Producer(sim.clientOptions).send({ ...place, key: "k", value: "" });
    const first = counting(sim);
    await sim.runFor(20_000);
    await sim.stopBroker(1);
    await new Producer(sim.clientOptions).send({ ...place, key: "k", value: "" });
    await sim.runFor(20_000);
    await first.app.close();
    await loseBroker2(sim, name);
    const aborting = new Producer({ ...sim.clientOptions, transactionalId: "aborted" });
    const abort = aborting.transaction(async (transaction) => {
      await transaction.sendBatch(
        name,
        [..."abcd"].map((key) => ({ key, value: "" })),
      );
      throw new Error("abort");
    });
    await expect(abort).rejects.toThrow("abort");
    const other = { stateDir: "/other" };
    expect(await counting(sim, other).ended).toMatch(/app-n-changelog-0.*--state-dir/);
    await sim.heal();
    await admin.deleteTopics([name]);
    await recoverApplication({ ...sim.clientOptions, applicationId: "app", stateDir: "/state" });
    expect(await counting(sim, other).get("k")).toBe(2);
  }));

test.each([0, 3])(
  "a commit of a lost record's offset skips nothing, with %i new ones read ahead",
  (ahead) =>
    simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
      const admin = new Admin(sim.clientOptions);
      const write = async (...values: string[]) => {
        await using producer = new Producer(sim.clientOptions);
        for (const value of values) await producer.send({ ...place, value });
      };
      const member = async () => {
        const consumer = new Consumer({
          ...sim.clientOptions,
          groupId: "g",
          enableAutoCommit: false,
        });
        await consumer.subscribe({ topics: [topic] });
        return consumer;
      };
      const configs = { "min.insync.replicas": 1 };
      await admin.createTopics([{ name: topic, assignment: [[1, 2]], configs }]);
      await write("kept");
      await sim.stopBroker(1);
      await write("lost", "lost");
      const first = await member();
      const messages = first.messages();
      for (let i = 0; i < 3; i++) await messages.next();
      await sim.killBroker(2);
      await sim.startBroker(1);
      await sim.runFor(20_000);
      await admin.electLeaders({ type: "unclean", partitions: [place] });
      await write("a", "b", "c");
      await sim.runFor(10_000);
      for (let i = 0; i < ahead; i++) await messages.next();
      await first.commit([{ ...place, offset: 3 }]);
      await messages.return();
      await first.close();

      const got: string[] = [];
      await using next = await member();
      void next.run({ eachMessage: ({ value }) => void got.push(String(value)) });
      await sim.runFor(20_000);
      expect(got).toEqual(["a", "b", "c"]);
    }),
);
