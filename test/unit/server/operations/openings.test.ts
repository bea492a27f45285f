/** Requests for a partition that this broker is opening, or does not know yet that it leads. */
import { beforeEach, describe, expect, test } from "vitest";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import { clientWriter } from "../../../../tools/sim/clients/client-writer.ts";
import { MemoryBrokers } from "../../../support/memory-brokers.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { ShareFixture } from "../queues/share-fixture.ts";
import { image, partition, sealedBatch, TOPIC, TOPIC_ID } from "../replication/cluster-image.ts";

let fixture: BrokerFixture;

const TWO = image([partition(), partition()]);
const NEVER = new Promise<never>(() => undefined);
const settle = (work) => fixture.cluster.member(1).memory.world.settle(work);
const code = (result): string => result.error?.code ?? "ok";
const fetchOf = (index: number, currentLeaderEpoch = -1) => ({
  topic: TOPIC,
  partition: index,
  offset: 0,
  currentLeaderEpoch,
  lastFetchedEpoch: -1,
  maxBytes: 1_000,
});

function send(change = {}) {
  const { producers } = fixture;
  const one = fixture.one(fixture.batch("a"), { acks: 1, partition: 1, ...change });
  return producers.whenOpen(one, (ready) => producers.produce(ready));
}

/** Adds partition 1, whose log opens when the result is called, or fails with its argument. */
async function addSlowly(): Promise<(error?: Error) => void> {
  const { logs } = fixture.cluster.member(1);
  const open = logs.open.bind(logs);
  let finish = (_error?: Error): void => undefined;
  logs.open = (...call) =>
    new Promise((resolve, reject) => {
      finish = (error) => (error ? reject(error) : resolve(open(...call)));
    });
  await fixture.publish(TWO);
  return (error) => finish(error);
}

function holdBarrier(): () => void {
  let pass = (): void => undefined;
  fixture.passed = new Promise((resolve) => {
    pass = () => resolve(true);
  });
  return pass;
}

describe("on one broker", () => {
  beforeEach(async () => {
    fixture = await BrokerFixture.start(image([partition()]));
  });

  test("batches with any acks wait for the log, in order", async () => {
    const finish = await addSlowly();
    const sent = [-1, 0, 1].map((acks) => send({ acks, timeoutMs: 20_000 }));
    await fixture.cluster.run(100);
    finish();
    expect((await settle(Promise.all(sent))).map((one) => one.baseOffset)).toEqual([0, 1, 2]);
  });

  test("a batch waits for the metadata, and is not overtaken", async () => {
    holdBarrier();
    const first = send();
    await fixture.publish(TWO);
    const results = await settle(Promise.all([first, send()]));
    expect(results).toMatchObject([{ baseOffset: 0 }, { baseOffset: 1 }]);
  });

  test("each batch has its own timeout, and frees its memory", async () => {
    const finish = await addSlowly();
    const patient = send({ timeoutMs: 20_000 });
    expect(fixture.producers.inFlightBytes).toBeGreaterThan(0);
    expect(code(await settle(send({ timeoutMs: 100 })))).toBe("LEADER_NOT_AVAILABLE");
    finish();
    expect(await settle(patient)).toMatchObject({ baseOffset: 0 });
    expect(fixture.producers.inFlightBytes).toBe(0);
  });

  test("the wait ends when the log fails", async () => {
    const finish = await addSlowly();
    let result: unknown;
    void send({ acks: 0 }).then((given) => {
      result = given;
    });
    finish(new OttlaError("KAFKA_STORAGE_ERROR", "cannot be opened"));
    await fixture.cluster.run(10);
    expect(code(result)).toBe("KAFKA_STORAGE_ERROR");
  });

  test("a follower waits for the metadata that may have elected it", async () => {
    await fixture.publish(image([partition(), partition({ leader: 2 })]));
    expect(code(await settle(send()))).toBe("NOT_LEADER_OR_FOLLOWER");
    const pass = holdBarrier();
    const all = Promise.all([send(), fixture.fetchOnce([fetchOf(1, 2)], { clientRack: "" }).done]);
    await fixture.publish(image([partition(), partition({ leaderEpoch: 2, partitionEpoch: 2 })]));
    pass();
    expect((await settle(all)).flat().map(code)).toEqual(["ok", "ok"]);
  });

  test("nothing waits for a partition that cannot be led here", async () => {
    const elsewhere = partition({ leader: 2, replicas: [2, 3], isr: [2, 3] });
    await fixture.publish(image([partition(), elsewhere, partition({ leader: 2 })]));
    fixture.passed = NEVER;
    const { openings } = fixture.partitions;
    const follows = { topic: TOPIC, partition: 2 };
    expect(openings.delays({ topic: TOPIC, partition: 1 })).toBe(false);
    expect(openings.delays({ ...follows, currentLeaderEpoch: 1 })).toBe(false);
    expect(openings.delays({ ...follows, anyReplica: true })).toBe(false);
  });

  test("a fetch waits without maxWaitMs too, and can be cancelled", async () => {
    const finish = await addSlowly();
    const [kept, cancelled] = [0, 500].map((maxWaitMs) =>
      fixture.fetchOnce([fetchOf(1)], { maxWaitMs }),
    );
    await fixture.cluster.run(100);
    cancelled.cancel();
    expect((await cancelled.done).map(code)).toEqual(["LEADER_NOT_AVAILABLE"]);
    finish();
    expect((await settle(kept.done)).map(code)).toEqual(["ok"]);
  });

  test("a fetch returns its other partitions if one does not open", async () => {
    await fixture.produce(fixture.batch("a"));
    await addSlowly();
    const fetch = fixture.fetchOnce([fetchOf(0), fetchOf(1)], { maxWaitMs: 20_000 });
    await fixture.cluster.run(2_000);
    expect(fetch.settled).toBe(true);
    expect((await fetch.done).map(({ batches }) => batches.length)).toEqual([1, 0]);
  });

  test("a stream starts a waiting handle, unless it was stopped or lost its right", async () => {
    const finish = await addSlowly();
    const fetched: string[] = [];
    const stream = fixture.openFetch((all) => {
      fetched.push(...all.map((one) => `${one.handle} ${code(one)}`));
    });
    stream.credit(1_000);
    stream.start({ ...fetchOf(1), handle: 1 });
    stream.revoke(() => ({ code: "TOPIC_AUTHORIZATION_FAILED", message: "" }));
    for (const handle of [2, 3]) stream.start({ ...fetchOf(1), handle });
    stream.stop(2);
    finish();
    await fixture.cluster.run(100);
    expect(fetched).toEqual(["1 TOPIC_AUTHORIZATION_FAILED", "3 ok"]);
  });
});

test("a share fetch waits", async () => {
  const shares = await ShareFixture.start();
  fixture = shares.broker;
  const finish = await addSlowly();
  const partitions = [{ topicId: TOPIC_ID, partition: 1, acknowledgements: [] }];
  const fetched = shares.member("m").start({ partitions });
  await shares.run(50);
  finish();
  expect(await settle(fetched)).toBe("");
});

test("a broker serves every request that arrives before the partition's metadata", async () => {
  const cluster = new MemoryBrokers({ "controller.quorum.voters": "1@node-1:9392" });
  await cluster.run([1, 2]);
  const broker = cluster.broker(2);
  const { clock, codecs } = cluster.machine(2).ports;
  const batch = sealedBatch("a", codecs.crc32c, { timestamp: clock.wallMs() });
  const producer = { producerId: 1, producerEpoch: 0, coordinatorEpoch: 0 };
  const topics = [
    { name: "t", partitionsCount: -1, replicationFactor: -1, assignment: [[2]], configs: {} },
  ];
  const created = cluster
    .broker(1)
    .controller("create-topics", { topics, validateOnly: false }, 5_000);
  await cluster.until(() => cluster.topicsOf(1).includes("t"));
  expect(cluster.topicsOf(2)).toEqual([]);
  const one = { topic: "t", partition: 0, currentLeaderEpoch: -1 };
  const results = await cluster.world.settle(
    Promise.all([
      broker.produce({
        topic: "t",
        partition: 0,
        batch,
        acks: -1,
        timeoutMs: 5_000,
        writer: clientWriter(),
      }),
      broker.fetchOnce([{ ...fetchOf(0), ...one }], { minBytes: 1, maxBytes: 1e6, maxWaitMs: 0 })
        .done,
      broker.listOffsets([{ ...one, timestamp: -1 }]),
      broker.leaderEpochEnds([{ ...one, leaderEpoch: 0 }]),
      broker.deleteRecords([{ ...one, beforeOffset: 0 }], 5_000),
      broker.describeProducers([one]),
      broker.abortPartitionTransaction({ ...one, ...producer }),
    ]),
  );
  expect(results.flat().map(code)).toEqual(Array(7).fill("ok"));
  await cluster.world.settle(created);
});
