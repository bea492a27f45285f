import { beforeEach, describe, expect, test } from "vitest";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { compressed as simCompressed } from "../../../../src/simulation/world/sim-codecs.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition, TOPIC_CONFIG } from "../replication/cluster-image.ts";

let fixture: BrokerFixture;

beforeEach(async () => {
  fixture = await BrokerFixture.start(image([partition()]));
});

function code(result: { readonly error: { readonly code: string } | undefined }): string {
  return result.error?.code ?? "ok";
}

describe("acknowledgements", () => {
  test("acks=all waits until the ISR has the batch on disk", async () => {
    fixture.cluster.log(2).autoSync = false;
    let result: unknown;
    fixture.producers.produce(fixture.one(fixture.batch("a"))).then(
      (settled) => {
        result = settled;
      },
      () => undefined,
    );
    await fixture.cluster.until(() => fixture.cluster.log(2).logEndOffset === 1);
    await fixture.cluster.run(100);
    expect(result).toBeUndefined();
    fixture.cluster.log(2).sync();
    await fixture.cluster.until(() => result !== undefined);
    expect(result).toMatchObject({ error: undefined, baseOffset: 0, logAppendTimeMs: -1 });
  });

  test.each([13, 14])("acks=1 waits for the ISR at level %i", async (metadataVersion) => {
    fixture = await BrokerFixture.start(image([partition()], { metadataVersion }));
    fixture.cluster.log(2).autoSync = false;
    let result: unknown;
    void fixture.producers.produce(fixture.one(fixture.batch("a"), { acks: 1 })).then((settled) => {
      result = settled;
    });
    await fixture.cluster.run(100);
    expect(result).toBeUndefined();
    fixture.cluster.log(2).sync();
    await fixture.cluster.until(() => result !== undefined);
    expect(result).toMatchObject({ error: undefined, baseOffset: 0 });
  });

  test.each([
    { metadataVersion: 13, leaderAcksEnable: false, expected: "ok" },
    { metadataVersion: 14, leaderAcksEnable: false, expected: "NOT_ENOUGH_REPLICAS" },
    { metadataVersion: 14, leaderAcksEnable: true, expected: "ok" },
  ])("acks=1 below min.insync.replicas: %o", async ({ metadataVersion, expected, ...config }) => {
    const alone = image([partition({ isr: [1] })], { metadataVersion });
    fixture = await BrokerFixture.start(alone, config);
    expect(code(await fixture.produce(fixture.batch("a"), { acks: 1 }))).toBe(expected);
  });

  test("with leader.acks.enable, acks=1 waits for the leader's disk alone, acks=0 for nothing", async () => {
    fixture = await BrokerFixture.start(image([partition()]), { leaderAcksEnable: true });
    for (const id of [1, 2, 3]) fixture.cluster.log(id).autoSync = false;
    expect(await fixture.produce(fixture.batch("a"), { acks: 0 })).toMatchObject({ baseOffset: 0 });
    let result: unknown;
    fixture.producers.produce(fixture.one(fixture.batch("b"), { acks: 1 })).then(
      (settled) => {
        result = settled;
      },
      () => undefined,
    );
    await fixture.cluster.run(50);
    expect(result).toBeUndefined();
    fixture.cluster.log(1).sync();
    await fixture.cluster.until(() => result !== undefined);
    expect(result).toMatchObject({ error: undefined, baseOffset: 1 });
  });

  // Were one refused, the next might stand before it in the log; and acks=0 hears of no refusal.
  test("all wait for a disk that has too much to write, in the order of arrival", async () => {
    const log = fixture.cluster.log(1);
    log.autoSync = false;
    await fixture.produce(fixture.batch("a"), { acks: 0 });
    log.queuedBytes = LIMITS.appendQueueBytes;
    const held = ([0, 1, -1] as const).map((acks) =>
      fixture.producers.produce(fixture.one(fixture.batch("b"), { acks, timeoutMs: 60_000 })),
    );
    await fixture.cluster.run(10_000);
    expect(log.logEndOffset).toBe(1);
    log.queuedBytes = 0;
    log.autoSync = true;
    log.sync();
    const { world } = fixture.cluster.member(1).memory;
    const results = await world.settle(Promise.all(held));
    expect(results.map((result) => [code(result), result.baseOffset])).toEqual([
      ["ok", 1],
      ["ok", 2],
      ["ok", 3],
    ]);
  });

  test("those who name no time wait for a disk that stands still together, not one after the other", async () => {
    const log = fixture.cluster.log(1);
    log.queuedBytes = LIMITS.appendQueueBytes;
    const held = ([0, 0, 0, -1] as const).map((acks) =>
      fixture.producers.produce(fixture.one(fixture.batch("a"), { acks })),
    );
    const sinceMs = fixture.ports.clock.monotonicMs();
    const { world } = fixture.cluster.member(1).memory;
    const results = await world.settle(Promise.all(held));
    expect(fixture.ports.clock.monotonicMs() - sinceMs).toBeLessThan(31_000);
    expect(new Set(results.map(code))).toEqual(new Set(["THROTTLING_QUOTA_EXCEEDED"]));
  });

  test("what waited for the disk is written, though no more may wait in the broker", async () => {
    const alone = { replicas: [1], directories: ["directory"], isr: [1], partitionEpoch: 2 };
    await fixture.publish(image([partition(alone)]));
    const log = fixture.cluster.log(1);
    log.autoSync = false;
    await fixture.produce(fixture.batch("a"), { acks: 0 });
    log.queuedBytes = LIMITS.appendQueueBytes;
    // One buffer for all: nobody reads what the fake log holds.
    const batch = fixture.batch("x".repeat(1_000_000));
    const held = Array.from({ length: 268 }, () => fixture.producers.produce(fixture.one(batch)));
    expect(code(await fixture.produce(batch))).toBe("THROTTLING_QUOTA_EXCEEDED");
    log.queuedBytes = 0;
    log.autoSync = true;
    log.sync();
    const { world } = fixture.cluster.member(1).memory;
    const results = await world.settle(Promise.all(held));
    expect(new Set(results.map(code))).toEqual(new Set(["ok"]));
  });

  test("a batch that had no room in time is not written", async () => {
    const log = fixture.cluster.log(1);
    log.queuedBytes = LIMITS.appendQueueBytes;
    const refused = await fixture.produce(fixture.batch("a"), { timeoutMs: 200 });
    expect(code(refused)).toBe("THROTTLING_QUOTA_EXCEEDED");
    log.queuedBytes = 0;
    expect(await fixture.produce(fixture.batch("b"))).toMatchObject({
      error: undefined,
      baseOffset: 0,
    });
  });

  test("a batch that is not acknowledged in time may still be written", async () => {
    fixture.cluster.log(2).autoSync = false;
    expect(code(await fixture.produce(fixture.batch("a"), { timeoutMs: 200 }))).toBe(
      "REQUEST_TIMED_OUT",
    );
    expect(fixture.cluster.log(1).logEndOffset).toBe(1);
  });

  test("below min.insync.replicas nothing is appended; if it falls after, the error says so", async () => {
    await fixture.publish(image([partition({ isr: [1], partitionEpoch: 2 })]));
    expect(code(await fixture.produce(fixture.batch("a")))).toBe("NOT_ENOUGH_REPLICAS");
    expect(fixture.cluster.log(1).logEndOffset).toBe(0);
    expect(code(await fixture.produce(fixture.batch("a"), { acks: 1 }))).toBe("ok");
    await fixture.publish(image([partition({ partitionEpoch: 3 })]));
    fixture.cluster.log(2).autoSync = false;
    const late = fixture.producers.produce(fixture.one(fixture.batch("b"), { timeoutMs: 300 }));
    await fixture.publish(image([partition({ isr: [1], partitionEpoch: 4 })]));
    const { world } = fixture.cluster.member(1).memory;
    expect(code(await world.settle(late))).toBe("NOT_ENOUGH_REPLICAS_AFTER_APPEND");
  });

  test("a deposed leader's producers are sent to the new one", async () => {
    fixture.cluster.log(2).autoSync = false;
    const waiting = fixture.producers.produce(fixture.one(fixture.batch("a")));
    await fixture.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]));
    const { world } = fixture.cluster.member(1).memory;
    const moved = {
      error: { code: "NOT_LEADER_OR_FOLLOWER" },
      leader: { brokerId: 2, leaderEpoch: 2 },
    };
    expect(await world.settle(waiting)).toMatchObject(moved);
    expect(await fixture.produce(fixture.batch("b"))).toMatchObject(moved);
  });

  test("a failing disk is told as such", async () => {
    fixture.cluster.log(1).autoSync = false;
    const waiting = fixture.producers.produce(fixture.one(fixture.batch("a"), { acks: 1 }));
    fixture.cluster.log(1).fail();
    const { world } = fixture.cluster.member(1).memory;
    expect(code(await world.settle(waiting))).toBe("KAFKA_STORAGE_ERROR");
    expect(code(await fixture.produce(fixture.batch("b")))).toBe("KAFKA_STORAGE_ERROR");
  });
});

/** As the simulator's codec does it, which opens it. */
const compressed = (section: Uint8Array): Uint8Array => simCompressed("gzip", section);

describe("a compacted topic", () => {
  beforeEach(async () => {
    fixture = await BrokerFixture.start(image([partition()]), { cleanupPolicy: ["compact"] });
  });

  test("takes records with keys alone", async () => {
    expect(code(await fixture.produce(fixture.batch("a")))).toBe("INVALID_RECORD");
    expect(code(await fixture.produce(fixture.batch("a", { compressed })))).toBe("INVALID_RECORD");
    const bomb = (): Uint8Array => compressed(new Uint8Array(LIMITS.decompressedBatchBytes + 1));
    const tooLarge = fixture.batch("a", { key: "k", compressed: bomb });
    expect(code(await fixture.produce(tooLarge))).toBe("LIMIT_EXCEEDED");
    expect(code(await fixture.produce(fixture.batch("a", { key: "k" })))).toBe("ok");
    expect(code(await fixture.produce(fixture.batch("a", { key: "k", compressed })))).toBe("ok");
    expect(fixture.cluster.log(1).logEndOffset).toBe(2);
  });

  // While one is opened, what comes after it must not overtake it.
  test("appends compressed and other batches in the order of their arrival", async () => {
    const producer = { producerId: 5, producerEpoch: 0, key: "k" };
    const results = ["a", "b", "c", "d"].map((text, index) => {
      const options = { ...producer, baseSequence: index };
      const batch = fixture.batch(text, index % 2 === 0 ? { ...options, compressed } : options);
      return fixture.producers.produce(fixture.one(batch));
    });
    const { world } = fixture.cluster.member(1).memory;
    const settled = await world.settle(Promise.all(results));
    expect(settled.map(code)).toEqual(["ok", "ok", "ok", "ok"]);
    expect(settled.map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 2, 3]);
  });
});

describe("idempotent producers", () => {
  const producer = { producerId: 5, producerEpoch: 0 };

  test("a retry is answered with the same offsets and written once", async () => {
    const first = fixture.batch("a", { ...producer, baseSequence: 0, records: 3 });
    const retry = first.slice();
    expect(await fixture.produce(first)).toMatchObject({ baseOffset: 0 });
    expect(await fixture.produce(retry)).toMatchObject({ error: undefined, baseOffset: 0 });
    expect(fixture.cluster.log(1).logEndOffset).toBe(3);
  });

  test("a retry waits for the ISR as the first attempt did", async () => {
    fixture.cluster.log(2).autoSync = false;
    const first = fixture.batch("a", { ...producer, baseSequence: 0 });
    const retry = first.slice();
    await fixture.produce(first, { timeoutMs: 100 });
    expect(code(await fixture.produce(retry, { timeoutMs: 100 }))).toBe("REQUEST_TIMED_OUT");
  });

  test("what overlaps a written batch is out of order: a part of it may be new", async () => {
    await fixture.produce(fixture.batch("a", { ...producer, baseSequence: 0, records: 4 }));
    const overlaps = [
      { baseSequence: 0, records: 2 },
      { baseSequence: 2, records: 2 },
      { baseSequence: 0, records: 6 },
      { baseSequence: 3, records: 2 },
    ];
    for (const overlap of overlaps) {
      const result = await fixture.produce(fixture.batch("a", { ...producer, ...overlap }));
      expect(code(result)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
    }
    expect(fixture.cluster.log(1).logEndOffset).toBe(4);
  });

  test("a retry of what was written is no larger than what was allowed then", async () => {
    const first = fixture.batch("a", { ...producer, baseSequence: 0, records: 4 });
    const retry = first.slice();
    await fixture.produce(first);
    fixture.cluster.config = { ...TOPIC_CONFIG, maxMessageBytes: first.length - 1 };
    await fixture.publish({ ...fixture.image, configs: new Map() });
    expect(await fixture.produce(retry)).toMatchObject({ error: undefined, baseOffset: 0 });
    const next = fixture.batch("b", { ...producer, baseSequence: 4, records: 4 });
    expect(code(await fixture.produce(next))).toBe("MESSAGE_TOO_LARGE");
    expect(fixture.cluster.log(1).logEndOffset).toBe(4);
  });

  test("a gap is refused", async () => {
    await fixture.produce(fixture.batch("a", { ...producer, baseSequence: 0 }));
    const gap = await fixture.produce(fixture.batch("c", { ...producer, baseSequence: 2 }));
    expect(code(gap)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  });

  test("while the ISR is too small no batch in flight is told that it is out of order", async () => {
    await fixture.produce(fixture.batch("a", { ...producer, baseSequence: 0 }));
    await fixture.publish(image([partition({ isr: [1], partitionEpoch: 2 })]));
    const results = await Promise.all(
      [1, 2, 0].map((baseSequence) =>
        fixture.produce(fixture.batch("a", { ...producer, baseSequence })),
      ),
    );
    expect(results.map(code)).toEqual(["NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS", "ok"]);
  });
});

describe("refusals before the append", () => {
  test("unknown topic and partition", async () => {
    const unknown = await fixture.produce(fixture.batch("a"), { topic: "nothing" });
    expect(code(unknown)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    expect(code(await fixture.produce(fixture.batch("a"), { partition: 7 }))).toBe(
      "UNKNOWN_TOPIC_OR_PARTITION",
    );
  });

  // As after a start of all brokers: the leader may be asked before it has heard of its topic.
  test("an unknown topic is not denied by a broker that starts", async () => {
    fixture.isCurrent = false;
    const unknown = await fixture.produce(fixture.batch("a"), { topic: "nothing" });
    expect(code(unknown)).toBe("LEADER_NOT_AVAILABLE");
  });

  test("no leader", async () => {
    await fixture.publish(image([partition({ leader: -1, leaderEpoch: 2, partitionEpoch: 2 })]));
    expect(code(await fixture.produce(fixture.batch("a")))).toBe("LEADER_NOT_AVAILABLE");
  });

  test("acks, size, bytes", async () => {
    expect(code(await fixture.produce(fixture.batch("a"), { acks: 2 as never }))).toBe(
      "INVALID_REQUIRED_ACKS",
    );
    expect(code(await fixture.produce(fixture.batch("x".repeat(1_100_000))))).toBe(
      "MESSAGE_TOO_LARGE",
    );
    const damaged = fixture.batch("a");
    damaged[damaged.length - 1] = 0x7f;
    expect(code(await fixture.produce(damaged))).toBe("CORRUPT_MESSAGE");
    expect(fixture.cluster.log(1).logEndOffset).toBe(0);
  });

  test("a batch that no message to a follower could hold, whatever max.message.bytes says", async () => {
    fixture.cluster.config = { ...TOPIC_CONFIG, maxMessageBytes: 0x7fff_ffff };
    await fixture.publish({ ...fixture.image, configs: new Map() });
    const large = fixture.batch("x".repeat(LIMITS.grpcMessageBytes));
    expect(code(await fixture.produce(large))).toBe("MESSAGE_TOO_LARGE");
    const largest = fixture.batch("x".repeat(LIMITS.batchBytes - 100));
    expect(code(await fixture.produce(largest))).toBe("ok");
    expect(fixture.cluster.log(3).logEndOffset).toBe(1);
  });

  test("what is no batch of a producer's without transaction", async () => {
    const placed = fixture.batch("a");
    placed[7] = 1;
    expect(code(await fixture.produce(placed))).toBe("INVALID_RECORD");
    const old = fixture.batch("a");
    old[16] = 1;
    expect(code(await fixture.produce(old))).toBe("INVALID_RECORD");
    const transactional = fixture.batch("a");
    transactional[22] = 0x10;
    expect(code(await fixture.produce(transactional))).toBe(
      "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
    );
    expect(fixture.cluster.log(1).logEndOffset).toBe(0);
  });

  test("timestamps too far from the broker's clock, and the broker's own", async () => {
    fixture.cluster.config = {
      ...TOPIC_CONFIG,
      messageTimestampBeforeMaxMs: 1_000,
      messageTimestampAfterMaxMs: 1_000,
    };
    await fixture.publish({ ...fixture.image, configs: new Map() });
    const nowMs = fixture.ports.clock.wallMs();
    for (const timestamp of [nowMs - 5_000, nowMs + 5_000]) {
      expect(code(await fixture.produce(fixture.batch("a", { timestamp })))).toBe(
        "INVALID_TIMESTAMP",
      );
    }
    fixture.cluster.config = { ...TOPIC_CONFIG, messageTimestampType: "LogAppendTime" };
    await fixture.publish({ ...fixture.image, configs: new Map() });
    const stamped = await fixture.produce(fixture.batch("a", { timestamp: 5 }));
    expect(stamped.logAppendTimeMs).toBeGreaterThanOrEqual(nowMs);
    const stored = fixture.cluster.log(1).batches.at(-1);
    expect(stored?.header.maxTimestamp).toBe(stamped.logAppendTimeMs);
  });

  // sarama before 1.43 sends -1.
  test("a compressed batch that does not say how late it is, is opened to see", async () => {
    const batch = fixture.batch("a", { timestamp: 5_000, compressed }).fill(0xff, 35, 43);
    new DataView(batch.buffer).setUint32(17, fixture.ports.codecs.crc32c(batch.subarray(21)));
    expect(code(await fixture.produce(batch))).toBe("ok");
    const stored = fixture.cluster.log(1).batches.at(-1);
    expect(stored?.header.maxTimestamp).toBe(5_000);
  });

  test("more than may wait for acknowledgement", async () => {
    const alone = { replicas: [1], directories: ["directory"], isr: [1], partitionEpoch: 2 };
    await fixture.publish(image([partition(alone)]));
    fixture.cluster.log(1).autoSync = false;
    // One buffer for all: nobody reads what the fake log holds.
    const batch = fixture.batch("x".repeat(1_000_000));
    const pending: Promise<unknown>[] = [];
    // The log has placed the last one in it.
    const fresh = (): Uint8Array => batch.fill(0, 0, 8);
    for (let index = 0; index < 268; index++) {
      pending.push(fixture.producers.produce(fixture.one(fresh())));
    }
    expect(code(await fixture.produce(fresh()))).toBe("THROTTLING_QUOTA_EXCEEDED");
    fixture.cluster.log(1).sync();
    await fixture.cluster.member(1).memory.world.settle(Promise.all(pending));
    fixture.cluster.log(1).autoSync = true;
    expect(code(await fixture.produce(fresh()))).toBe("ok");
  });
});

test("the offsets topic is the coordinators' own", async () => {
  const refused = await fixture.produce(fixture.batch("a"), { topic: "__consumer_offsets" });
  expect(code(refused)).toBe("INVALID_TOPIC_EXCEPTION");
});

test("what came in is counted by topic", async () => {
  await fixture.produce(fixture.batch("a", { records: 4 }));
  const large = fixture.batch("x".repeat(1_100_000));
  await fixture.produce(large);
  const series = fixture.cluster.member(1).memory.meter;
  series.collect();
  const rejected = "kafka_server_brokertopicmetrics_bytesrejected_total";
  expect(series.series(`${rejected}{topic="topic"}`)).toBe(large.length);
  expect(series.series('kafka_server_brokertopicmetrics_messagesin_total{topic="topic"}')).toBe(4);
});

describe("validation and recompression", () => {
  const producer = { producerId: 5, producerEpoch: 0, baseSequence: 0 };

  test("a malformed compressed batch is refused, and those around it keep their order", async () => {
    const cut = (section: Uint8Array): Uint8Array => compressed(section.subarray(1));
    const large = { compressed, records: 40_000 };
    const results = [large, { compressed: cut }, { compressed }, {}].map((options) =>
      fixture.producers.produce(fixture.one(fixture.batch("a", options))),
    );
    const settled = await fixture.cluster.member(1).memory.world.settle(Promise.all(results));
    expect(settled.map(code)).toEqual(["ok", "INVALID_RECORD", "ok", "ok"]);
    expect(settled.map(({ baseOffset }) => baseOffset)).toEqual([0, -1, 40_000, 40_001]);
    expect(fixture.producers.inFlightBytes).toBe(0);
  });

  test("a refusal names the invalid records", async () => {
    fixture = await BrokerFixture.start(image([partition()]), { cleanupPolicy: ["compact"] });
    const { recordErrors } = await fixture.produce(fixture.batch("a", { records: 2 }));
    expect(recordErrors?.map(({ batchIndex }) => batchIndex)).toEqual([0, 1]);
  });

  test("a recompressed batch is written once, even if its retry arrives at once", async () => {
    fixture = await BrokerFixture.start(image([partition()]), { compressionType: "zstd" });
    const results = [1, 2].map(() =>
      fixture.producers.produce(fixture.one(fixture.batch("a", producer))),
    );
    const settled = await fixture.cluster.member(1).memory.world.settle(Promise.all(results));
    expect(settled).toMatchObject([{ baseOffset: 0 }, { baseOffset: 0 }]);
    expect(fixture.cluster.log(2).batches.map(({ header }) => header.attributes)).toEqual([4]);
    expect(fixture.producers.inFlightBytes).toBe(0);
  });

  test.each<[string, Partial<typeof TOPIC_CONFIG>, string]>([
    ["its timestamps are too old", { messageTimestampBeforeMaxMs: 1 }, "INVALID_TIMESTAMP"],
    ["it has no keys", { cleanupPolicy: ["compact"] }, "INVALID_RECORD"],
    ["it grows too large", { compressionType: "none", maxMessageBytes: 500 }, "MESSAGE_TOO_LARGE"],
  ])("the retry of a written batch is acknowledged though %s", async (_name, change, refusal) => {
    const batch = (baseSequence: number): Uint8Array =>
      fixture.batch("x".repeat(1_000), { ...producer, baseSequence, compressed });
    await fixture.produce(batch(0));
    fixture.cluster.config = { ...TOPIC_CONFIG, ...change };
    await fixture.publish({ ...fixture.image, configs: new Map() });
    expect(await fixture.produce(batch(0))).toMatchObject({ error: undefined, baseOffset: 0 });
    expect(code(await fixture.produce(batch(1)))).toBe(refusal);
  });

  test("a retry gets the append time of the first attempt", async () => {
    fixture = await BrokerFixture.start(image([partition()]), {
      messageTimestampType: "LogAppendTime",
    });
    const first = await fixture.produce(fixture.batch("a", producer));
    await fixture.cluster.run(100);
    expect(await fixture.produce(fixture.batch("a", producer))).toEqual(first);
  });
});
