import { describe, expect, it } from "vitest";
import type { ProducerBatch } from "../../../src/client/producer/core/producer-batch.ts";
import {
  ProducerCore,
  type ProducerCoreOptions,
  type ProducerEffects,
  recordBytes,
} from "../../../src/client/producer/core/producer-core.ts";
import { utf8 } from "../../../src/core/base/bytes.ts";
import { type ErrorCode, OttlaError } from "../../../src/core/model/errors.ts";
import { LIMITS } from "../../../src/core/model/limits.ts";
import { readBatchHeader, recordsSection, splitBatches } from "../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../src/core/record/records.ts";

const OPTIONS: ProducerCoreOptions = {
  idempotent: true,
  lingerMs: 5,
  sendWhenIdle: false,
  batchSizeBytes: 1_000,
  maxRequestBytes: 10_000,
  maxInFlightBatches: 5,
  bufferBytes: 100_000,
  deliveryTimeoutMs: 10_000,
  requestTimeoutMs: 3_000,
  stallMs: 1_000,
  retry: { minMs: 20, maxMs: 250 },
  compression: "none",
  crc32c: () => 0,
  seed: 1,
};

type Batch = ProducerBatch<string>;

class Bench {
  readonly core: ProducerCore<string>;
  nowMs = 0;
  readonly sent: { brokerId: number; batch: Batch; attempt: number }[] = [];
  readonly settled: Batch[] = [];
  last: ProducerEffects<string>;

  constructor(options: Partial<ProducerCoreOptions> = {}, partitions = 1) {
    this.core = new ProducerCore<string>({ ...OPTIONS, ...options });
    this.leaders(...Array.from({ length: partitions }, () => 1));
    this.core.setIdentity({ producerId: 7, producerEpoch: 0 });
    this.last = this.drain();
  }

  leaders(...leaders: readonly number[]): void {
    const states = leaders.map((leader, partition) => ({
      partition,
      leader,
      leaderEpoch: this.#epoch,
    }));
    this.#epoch++;
    this.core.updateLeaders("t", states, this.nowMs);
  }
  #epoch = 0;

  append(text: string, partition = 0): Batch {
    const topic = this.core.topic("t");
    if (topic === undefined) throw new Error("topic is known");
    const bytes = recordBytes(null, text, []);
    const record = { key: null, value: text, headers: [], timestamp: 0, bytes };
    return this.core.append(topic, partition, record, this.nowMs);
  }

  drain(afterMs = 0, pressed = false): ProducerEffects<string> {
    this.nowMs += afterMs;
    this.last = this.core.drain(this.nowMs, pressed);
    for (const { brokerId, batches } of this.last.sends) {
      for (const batch of batches) this.sent.push({ brokerId, batch, attempt: batch.attempt });
    }
    this.settled.push(...this.last.settled);
    return this.last;
  }

  /** Sends the record as a batch of its own and returns the batch. */
  send(text: string): Batch {
    const batch = this.append(text);
    this.drain(0, true);
    return batch;
  }

  answer(batch: Batch, outcome: number | ErrorCode, message = "refused", field = ""): void {
    const error = typeof outcome === "string" ? { code: outcome, message, field } : undefined;
    const baseOffset = typeof outcome === "number" ? outcome : -1;
    const result = { error, baseOffset, logAppendTimeMs: -1 };
    this.core.onResult(batch, batch.attempt, result, this.nowMs);
  }
}

function values(batch: Batch): string[] {
  const [whole] = splitBatches(batch.bytes as Uint8Array);
  if (whole === undefined) throw new Error("one batch");
  return decodeRecords(whole.header, recordsSection(whole)).map(({ value }) =>
    new TextDecoder().decode(value as Uint8Array),
  );
}

function sequence(batch: Batch): number {
  return readBatchHeader(batch.bytes as Uint8Array).baseSequence;
}

describe("answered batches", () => {
  it("are settled before the next drain only if no other is left, and only once", () => {
    const bench = new Bench();
    const [first, second] = [bench.send("first"), bench.send("second")];
    bench.answer(first, 0);
    expect(bench.core.takeLastSettled()).toEqual([]);
    bench.answer(second, 1);
    expect(bench.core.takeLastSettled()).toEqual([first, second]);
    expect(bench.drain().settled).toEqual([]);
  });
});

describe("a topic that seems deleted", () => {
  it("is kept while it has a batch, and never repeats a sequence if it returns", () => {
    const bench = new Bench();
    const first = bench.send("first");
    expect(bench.core.forgetTopic("t")).toBe(false);
    bench.answer(first, 0);
    expect(bench.core.forgetTopic("t")).toBe(true);
    expect(bench.core.topic("t")).toBeUndefined();
    bench.leaders(1);
    const second = bench.send("second");
    expect(bench.last).toMatchObject({ identityWanted: true, sends: [] });
    bench.core.setIdentity({ producerId: 8, producerEpoch: 0 });
    bench.drain(0, true);
    expect([second.identity?.producerId, sequence(second)]).toEqual([8, 0]);
  });

  it("is kept until the transaction after the one that wrote to it", () => {
    const bench = new Bench({ transactional: true });
    bench.answer(bench.send("first"), 0);
    expect(bench.core.forgetTopic("t")).toBe(false);
    bench.core.setIdentity({ producerId: 7, producerEpoch: 1 });
    expect(bench.core.forgetTopic("t")).toBe(true);
    expect(bench.core.lacksIdentity).toBe(false);
  });
});

describe("a topic that was deleted and created again with fewer partitions", () => {
  it("gets records for those that it has, and what waits for the others goes nowhere", () => {
    const bench = new Bench();
    bench.leaders(1, 1, 1);
    const lost = bench.append("lost", 2);
    bench.leaders(1);
    const topic = bench.core.topic("t");
    if (topic === undefined) throw new Error("topic is known");
    expect(topic.queues).toHaveLength(1);
    expect([1, 2, 3].map(() => bench.core.roundRobinPartition(topic))).toEqual([0, 0, 0]);
    expect(bench.core.unkeyedPartition(topic, 10)).toBe(0);
    bench.append("kept");
    const { metadataWanted, sends } = bench.drain(10);
    expect(sends.flatMap(({ batches }) => batches).map(values)).toEqual([["kept"]]);
    expect(metadataWanted).toBe(true);
    bench.drain(200_000);
    expect(lost.error?.code).toBe("DELIVERY_TIMED_OUT");
  });

  it("goes on in the sequence of a partition that only a broker that lags did not know", () => {
    const bench = new Bench({}, 2);
    const first = bench.append("a", 1);
    bench.drain(0, true);
    bench.answer(first, 0);
    const waiting = bench.append("b", 1);
    bench.leaders(1);
    bench.leaders(1, 1);
    expect(bench.append("c", 1)).toBe(waiting);
    bench.drain(0, true);
    expect(bench.sent.map(({ batch }) => [values(batch), sequence(batch)])).toEqual([
      [["a"], 0],
      [["b", "c"], 1],
    ]);
  });
});

describe("when a batch is sealed", () => {
  it("waits for company as long as lingerMs, then goes", () => {
    const bench = new Bench();
    const batch = bench.append("a");
    expect(bench.drain().sends).toEqual([]);
    expect(bench.last.wakeAtMs).toBe(5);
    bench.append("b");
    expect(bench.drain(5).sends).toHaveLength(1);
    expect(values(batch)).toEqual(["a", "b"]);
  });

  it("goes at once if its partition is idle and lingerMs was left to the producer", () => {
    const bench = new Bench({ sendWhenIdle: true });
    const first = bench.append("a");
    expect(bench.drain().sends).toHaveLength(1);
    bench.append("b");
    expect(bench.drain().sends).toEqual([]);
    bench.answer(first, 0);
    expect(bench.drain().sends).toHaveLength(1);
  });

  it("goes when it is full, and the record that did not fit begins the next", () => {
    const bench = new Bench({ batchSizeBytes: 200 });
    const first = bench.append("x".repeat(60));
    const second = bench.append("y".repeat(60));
    expect(second).not.toBe(first);
    expect(bench.drain().sends[0]?.batches).toEqual([first]);
  });

  it("keeps filling while as many batches are under way as may be", () => {
    const bench = new Bench({ maxInFlightBatches: 1, lingerMs: 0 });
    const first = bench.append("a");
    bench.drain();
    const second = bench.append("b");
    bench.drain(50);
    expect(bench.append("c")).toBe(second);
    bench.answer(first, 0);
    bench.drain();
    expect(values(second)).toEqual(["b", "c"]);
  });

  it("goes at once while somebody waits for memory or for a flush", () => {
    const bench = new Bench({ lingerMs: 1_000 });
    bench.append("a");
    expect(bench.drain(0, false).sends).toEqual([]);
    expect(bench.drain(0, true).sends).toHaveLength(1);
  });

  it("sends unkeyed records elsewhere once a batch is full, without a crumb left behind", () => {
    const bench = new Bench({ batchSizeBytes: 320 }, 4);
    const topic = bench.core.topic("t");
    if (topic === undefined) throw new Error("topic is known");
    const partitions: number[] = [];
    for (let index = 0; index < 6; index++) {
      const partition = bench.core.unkeyedPartition(topic, 136);
      partitions.push(partition);
      bench.append("z".repeat(100), partition);
    }
    bench.drain(0, true);
    expect(bench.sent.map(({ batch }) => batch.recordsCount)).toEqual([2, 2, 2]);
    expect(partitions[0]).toBe(partitions[1]);
  });
});

describe("what goes into a request", () => {
  it("coalesces batches of different partitions of one broker, one each", () => {
    const bench = new Bench({ lingerMs: 0 }, 3);
    bench.leaders(1, 2, 1);
    for (const partition of [0, 1, 2]) bench.append("a", partition);
    const { sends } = bench.drain();
    const shape = sends.map(({ brokerId, batches }) => [brokerId, batches.length]);
    expect(new Map(shape as [number, number][])).toEqual(
      new Map([
        [1, 2],
        [2, 1],
      ]),
    );
  });

  it("splits what is larger than maxRequestBytes over several", () => {
    const bench = new Bench({ lingerMs: 0, maxRequestBytes: 500 }, 4);
    for (const partition of [0, 1, 2, 3]) bench.append("a".repeat(150), partition);
    expect(bench.drain().sends.map(({ batches }) => batches.length)).toEqual([2, 2]);
  });

  it("splits what is more partitions than a broker takes at once", () => {
    const most = LIMITS.topicsPerRequestCount;
    const bench = new Bench({ lingerMs: 0, maxRequestBytes: 10_000_000 }, most + 1);
    for (let partition = 0; partition <= most; partition++) bench.append("a", partition);
    expect(bench.drain().sends.map(({ batches }) => batches.length)).toEqual([most, 1]);
  });

  it("pipelines up to maxInFlightBatches batches of a partition, with consecutive sequences", () => {
    const bench = new Bench();
    for (let index = 0; index < 7; index++) bench.send(`${index}`);
    expect(bench.sent.map(({ batch }) => sequence(batch))).toEqual([0, 1, 2, 3, 4]);
  });

  it("counts them from the oldest without an answer on, since a broker knows the last five", () => {
    const bench = new Bench();
    for (let index = 0; index < 8; index++) bench.send(`${index}`);
    const [oldest, ...others] = bench.sent.map(({ batch }) => batch) as [Batch, ...Batch[]];
    for (const [index, batch] of others.entries()) bench.answer(batch, 1 + index);
    bench.drain();
    expect(bench.sent).toHaveLength(5);
    bench.core.onBrokerLost(1, new OttlaError("NETWORK_EXCEPTION", "gone"), bench.nowMs);
    bench.core.onBrokerUp(1);
    bench.drain(1_000);
    expect(bench.sent.slice(5).map(({ batch }) => batch)).toEqual([oldest]);
    bench.answer(oldest, 0);
    bench.drain();
    expect(bench.sent.slice(6).map(({ batch }) => sequence(batch))).toEqual([5]);
  });

  it("asks for an identity before the first batch, and for none without idempotence", () => {
    const core = new ProducerCore<string>(OPTIONS);
    core.updateLeaders("t", [{ partition: 0, leader: 1, leaderEpoch: 0 }], 0);
    const topic = core.topic("t");
    if (topic === undefined) throw new Error("topic is known");
    core.append(topic, 0, { key: null, value: "a", headers: [], timestamp: 0, bytes: 40 }, 0);
    const effects = core.drain(10, false);
    expect([effects.identityWanted, effects.sends.length]).toEqual([true, 0]);
    const bench = new Bench({ idempotent: false });
    expect(sequence(bench.send("a"))).toBe(-1);
    expect(bench.last.identityWanted).toBe(false);
  });

  it("waits for compression, in order", () => {
    const bench = new Bench({ compression: "gzip" });
    const first = bench.append("a");
    expect(bench.drain(0, true).compress).toEqual([first]);
    const second = bench.append("b");
    bench.drain(0, true);
    bench.core.onCompressed(second, utf8("2"));
    expect(bench.drain().sends).toEqual([]);
    bench.core.onCompressed(first, utf8("1"));
    bench.drain();
    expect(bench.sent.map(({ batch }) => batch)).toEqual([first, second]);
    expect(readBatchHeader(first.bytes as Uint8Array).attributes).toBe(1);
  });
});

describe("results", () => {
  it("give each record its offset", () => {
    const bench = new Bench();
    const batch = bench.append("a");
    bench.append("b");
    bench.drain(5);
    bench.answer(batch, 40);
    bench.drain();
    expect([0, 1].map((index) => batch.offsetOf(index))).toEqual([40, 41]);
    expect(bench.core.usedBytes).toBe(0);
  });

  it("of an earlier attempt change nothing", () => {
    const bench = new Bench();
    const batch = bench.send("a");
    const { attempt } = batch;
    bench.answer(batch, "NOT_ENOUGH_REPLICAS");
    bench.drain(20);
    const result = { error: undefined, baseOffset: 3, logAppendTimeMs: -1 };
    bench.core.onResult(batch, attempt, result, bench.nowMs);
    expect(batch.state).toBe("in-flight");
  });

  it("that cannot change by themselves fail the batch with the broker's words", () => {
    const bench = new Bench();
    const batch = bench.send("a");
    bench.answer(batch, "INVALID_TIMESTAMP");
    expect(() => batch.offsetOf(0)).toThrow("t-0: refused");
    expect(bench.core.usedBytes).toBe(0);
  });
});

describe("retries", () => {
  it("send the same bytes and sequence again, in order, before anything later", () => {
    const bench = new Bench();
    const [first, second] = [bench.send("a"), bench.send("b")];
    const bytes = first.bytes?.slice();
    bench.answer(first, "NOT_LEADER_OR_FOLLOWER");
    const third = bench.send("c");
    // The second is still at the old leader: nothing may overtake it.
    bench.drain(30);
    expect(bench.sent).toHaveLength(2);
    bench.answer(second, "NOT_LEADER_OR_FOLLOWER");
    bench.drain(30);
    expect(bench.sent.slice(2).map(({ batch }) => batch)).toEqual([first, second, third]);
    expect(first.bytes).toEqual(bytes);
  });

  it("go to the new leader as soon as it is known", () => {
    const bench = new Bench();
    const batch = bench.send("a");
    bench.answer(batch, "NOT_LEADER_OR_FOLLOWER");
    expect(bench.drain().metadataWanted).toBe(true);
    expect(bench.last.sends).toEqual([]);
    bench.leaders(2);
    bench.drain();
    expect(bench.sent.at(-1)?.brokerId).toBe(2);
    expect(bench.last.metadataWanted).toBe(false);
  });

  it("ask for metadata after NOT_ENOUGH_REPLICAS, which a replaced leader may keep returning", () => {
    const bench = new Bench({ transactional: true });
    const batch = bench.send("a");
    bench.answer(batch, "NOT_ENOUGH_REPLICAS");
    expect(bench.drain(20).metadataWanted).toBe(true);
    bench.answer(batch, "NOT_ENOUGH_REPLICAS");
    bench.leaders(2);
    expect(bench.drain().metadataWanted).toBe(false);
    expect(bench.sent.map(({ brokerId }) => brokerId)).toEqual([1, 1, 2]);
  });

  it("stop asking for metadata when the same leader has enough replicas again", () => {
    const bench = new Bench();
    const batch = bench.send("a");
    bench.answer(batch, "NOT_ENOUGH_REPLICAS");
    bench.drain(20);
    bench.answer(batch, 0);
    bench.send("b");
    expect(bench.last.metadataWanted).toBe(false);
  });

  it("of a broken stream wait for another leader or for the broker's return", () => {
    const bench = new Bench();
    bench.send("a");
    bench.core.onBrokerLost(1, lost(), 0);
    bench.drain(100);
    expect([bench.sent.length, bench.last.metadataWanted]).toEqual([1, true]);
    bench.core.onBrokerUp(1);
    bench.drain();
    expect(bench.sent).toHaveLength(2);
  });

  it("take back from a silent broker what another one leads now", () => {
    const bench = new Bench();
    const batch = bench.send("a");
    bench.leaders(2);
    bench.drain(999);
    expect(bench.sent).toHaveLength(1);
    bench.drain(1);
    expect(bench.sent.at(-1)).toMatchObject({ brokerId: 2, batch });
  });

  it("ask for metadata while a broker is silent, and give its stream up at requestTimeoutMs", () => {
    const bench = new Bench();
    bench.send("a");
    bench.drain(1_000);
    expect([bench.last.metadataWanted, bench.last.hungBrokers]).toEqual([true, []]);
    bench.drain(2_000);
    expect(bench.last.hungBrokers).toEqual([1]);
  });

  it("end at deliveryTimeoutMs, naming the last error", () => {
    const bench = new Bench();
    const batch = bench.send("a");
    bench.answer(batch, "NOT_ENOUGH_REPLICAS");
    bench.core.onBrokerLost(1, lost(), 0);
    bench.drain(10_000);
    expect(bench.settled).toEqual([batch]);
    expect(batch.error?.code).toBe("DELIVERY_TIMED_OUT");
    expect(batch.error?.message).toContain("NOT_ENOUGH_REPLICAS");
  });
});

describe("sequences after a loss", () => {
  it("begin anew under a new identity for what is surely not in the log", () => {
    const bench = new Bench();
    const [first, second] = [bench.send("a"), bench.send("b")];
    bench.answer(first, "INVALID_TIMESTAMP");
    bench.answer(second, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    bench.drain(30);
    expect([bench.last.identityWanted, bench.sent.length]).toEqual([true, 2]);
    bench.core.setIdentity({ producerId: 8, producerEpoch: 0 });
    bench.drain();
    expect(sequence(second)).toBe(0);
    expect(readBatchHeader(second.bytes as Uint8Array).producerId).toBe(8);
  });

  it("wait while a batch before may still arrive", () => {
    const bench = new Bench();
    const [first, second] = [bench.send("a"), bench.send("b")];
    bench.answer(second, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    bench.answer(first, 0);
    bench.drain(30);
    expect([bench.last.identityWanted, sequence(second)]).toEqual([false, 1]);
    expect(bench.sent.at(-1)?.batch).toBe(second);
  });

  it("fail what may have been written when the broker forgot the producer", () => {
    const bench = new Bench();
    const first = bench.send("a");
    bench.answer(first, 0);
    const second = bench.send("b");
    bench.answer(second, "REQUEST_TIMED_OUT");
    bench.drain(20);
    bench.answer(second, "UNKNOWN_PRODUCER_ID");
    bench.drain();
    expect(second.error?.code).toBe("UNKNOWN_PRODUCER_ID");
  });

  it("begin anew for a forgotten producer that has asked a former leader first", () => {
    const bench = new Bench();
    bench.answer(bench.send("a"), 0);
    const second = bench.send("b");
    bench.answer(second, "NOT_LEADER_OR_FOLLOWER");
    bench.drain(30);
    bench.answer(second, "UNKNOWN_PRODUCER_ID");
    bench.core.setIdentity({ producerId: 8, producerEpoch: 0 });
    bench.drain(1_000);
    expect([second.state, sequence(second)]).toEqual(["in-flight", 0]);
    expect(second.mayBeWritten).toBe(false);
  });

  it("begin anew also for what went unanswered, behind a gap that is certain", () => {
    const bench = new Bench();
    const [first, second] = [bench.send("a"), bench.send("b")];
    bench.answer(first, "INVALID_TIMESTAMP");
    bench.answer(second, "REQUEST_TIMED_OUT");
    bench.drain(30);
    bench.answer(second, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    bench.core.setIdentity({ producerId: 8, producerEpoch: 0 });
    bench.drain(1_000);
    expect([second.state, sequence(second)]).toEqual(["in-flight", 0]);
  });

  it("of a batch that is too large pass to its halves", () => {
    const bench = new Bench();
    const batch = bench.append("a");
    for (const text of ["b", "c"]) bench.append(text);
    bench.drain(5);
    const after = bench.send("d");
    bench.answer(batch, "MESSAGE_TOO_LARGE");
    bench.answer(after, "UNKNOWN_PRODUCER_ID");
    bench.drain(30);
    const again = bench.sent.slice(2);
    expect(again.map((each) => [values(each.batch), sequence(each.batch)])).toEqual([
      [["a"], 0],
      [["b", "c"], 1],
      [["d"], 3],
    ]);
    again.forEach((each, index) => {
      bench.answer(each.batch, [10, 20, 30][index] as number);
    });
    expect([0, 1, 2].map((index) => batch.offsetOf(index))).toEqual([10, 20, 21]);
    expect(bench.core.usedBytes).toBe(0);
  });

  it.each(["REQUEST_TIMED_OUT", "NOT_LEADER_OR_FOLLOWER"] as const)(
    "do not begin anew for halves whose whole may have been appended before %s",
    (code) => {
      const bench = new Bench();
      const whole = bench.append("a");
      bench.append("b");
      bench.drain(5);
      bench.answer(whole, code);
      bench.drain(30);
      bench.answer(whole, "MESSAGE_TOO_LARGE");
      const after = bench.send("c");
      // The next leader has the whole: what follows it is taken, its halves overlap it.
      const halves = bench.sent.slice(2, 4).map(({ batch }) => batch);
      for (const half of halves) bench.answer(half, "OUT_OF_ORDER_SEQUENCE_NUMBER");
      bench.answer(after, 2);
      bench.core.setIdentity({ producerId: 8, producerEpoch: 0 });
      bench.drain(1_000);
      expect(bench.sent.slice(2).map(({ batch }) => values(batch))).toEqual([["a"], ["b"], ["c"]]);
      for (const index of [0, 1])
        expect(() => whole.offsetOf(index)).toThrow(/may have been written/);
    },
  );

  it("begin anew for halves whose whole was only ever refused", () => {
    const bench = new Bench();
    const first = bench.send("a");
    const whole = bench.append("b");
    bench.append("c");
    bench.drain(5);
    bench.answer(first, "INVALID_TIMESTAMP");
    bench.answer(whole, "MESSAGE_TOO_LARGE");
    bench.drain();
    const halves = bench.sent.slice(2).map(({ batch }) => batch);
    for (const half of halves) bench.answer(half, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    bench.core.setIdentity({ producerId: 8, producerEpoch: 0 });
    bench.drain(1_000);
    expect(bench.sent.slice(4).map(({ batch }) => sequence(batch))).toEqual([0, 1]);
  });

  it.each(["NOT_LEADER_OR_FOLLOWER", "KAFKA_STORAGE_ERROR"] as const)(
    "do not begin anew for what a leader may have appended and passed on before %s",
    (code) => {
      const bench = new Bench();
      bench.answer(bench.send("a"), 0);
      const first = bench.send("b");
      bench.drain(500);
      const second = bench.send("c");
      for (const batch of [first, second]) bench.answer(batch, code);
      // The first expires. This leader has neither; the one after it may have both.
      bench.drain(9_500);
      bench.answer(second, "OUT_OF_ORDER_SEQUENCE_NUMBER");
      bench.drain();
      expect(first.error?.code).toBe("DELIVERY_TIMED_OUT");
      expect(second.error?.message).toMatch(/may have been written/);
    },
  );

  it("of a single record that is too large fail it", () => {
    const bench = new Bench();
    const batch = bench.send("a");
    bench.answer(batch, "MESSAGE_TOO_LARGE");
    expect(batch.error?.code).toBe("MESSAGE_TOO_LARGE");
  });
});

function lost() {
  return new OttlaError("NETWORK_EXCEPTION", "the stream broke");
}

it("with thousands of unanswered batches, sends only those that are full or first in their partition", () => {
  const bench = new Bench({ bufferBytes: 1e7 }, 2_001);
  for (let partition = 0; partition < 2_000; partition++) bench.append("first", partition);
  bench.drain(10);
  const first = bench.sent.splice(0).find(({ batch }) => batch.queue.partition === 0);
  bench.send("a");
  bench.send("b");
  bench.append("idle", 2_000);
  bench.drain(10);
  const large = "x".repeat(600);
  bench.append(large, 1);
  bench.append(large, 1);
  bench.drain(10);
  bench.answer(first?.batch as Batch, 0);
  bench.drain();
  expect(bench.sent.map(({ batch }) => values(batch))).toEqual([["idle"], [large], ["a", "b"]]);
});

it("fails only the record that is too large after decompression", () => {
  const field = "max.decompressed.message.bytes";
  const message = "record 0 is too large";
  const bench = new Bench({ batchSizeBytes: 5_000 });
  const whole = bench.append("a");
  bench.append("too large");
  bench.drain(5);
  bench.answer(whole, "INVALID_RECORD", message, field);
  bench.drain();
  bench.answer(bench.sent[1]!.batch, 7);
  bench.answer(bench.sent[2]!.batch, "INVALID_RECORD", message, field);
  expect(whole.offsetOf(0)).toBe(7);
  expect(() => whole.offsetOf(1)).toThrow(message);
  expect(whole.queue.batchSizeBytes).toBe(5_000);
});

describe("after a stream has ended", () => {
  it.each([
    ["LIMIT_EXCEEDED", 2],
    ["REQUEST_TIMED_OUT", 2],
    ["NETWORK_EXCEPTION", 8],
  ] as const)("with %s, %i of 8 batches are sent again at once", (code, count) => {
    const bench = new Bench({ bufferBytes: 1e6 }, 8);
    for (let partition = 0; partition < 8; partition++) bench.append("x".repeat(1e5), partition);
    bench.drain(0, true);
    const cause = new OttlaError(code, "ended");
    bench.core.onBrokerLost(1, new OttlaError("NETWORK_EXCEPTION", "ended", { cause }), 0);
    bench.core.onBrokerUp(1);
    bench.sent.length = 0;
    bench.drain(500);
    expect(bench.sent).toHaveLength(count);
    for (const { batch } of bench.sent) {
      bench.answer(batch, 0);
      bench.drain();
    }
    expect(bench.settled).toHaveLength(8);
  });
});

it("does not count a split batch towards the limit for an overloaded broker", () => {
  const bench = new Bench({ bufferBytes: 1e6, batchSizeBytes: 5e5 });
  const whole = bench.append("x".repeat(1e5));
  bench.append("y".repeat(1e5));
  bench.drain(0, true);
  bench.answer(whole, "THROTTLING_QUOTA_EXCEEDED");
  bench.drain(1_000);
  bench.answer(whole, "MESSAGE_TOO_LARGE");
  bench.sent.length = 0;
  bench.drain(1_000);
  expect(bench.sent.map(({ batch }) => batch.recordsCount)).toEqual([1]);
});

it.each([
  [true, "REQUEST_TIMED_OUT", "DELIVERY_TIMED_OUT"],
  [true, "NOT_ENOUGH_REPLICAS", "TOPIC_AUTHORIZATION_FAILED"],
  [false, "REQUEST_TIMED_OUT", "TOPIC_AUTHORIZATION_FAILED"],
] as const)(
  "with isGateway %s, a retry that is denied after %s fails with %s",
  (isGateway, first, code) => {
    const bench = new Bench({ isGateway });
    const batch = bench.send("v");
    bench.answer(batch, first);
    bench.drain(250);
    bench.answer(batch, "TOPIC_AUTHORIZATION_FAILED");
    expect(batch.error?.code).toBe(code);
  },
);

describe("a slow link", () => {
  it("times out no batch while the broker answers the ones before it", () => {
    const bench = new Bench();
    const batches = ["a", "b", "c", "d"].map((text) => bench.send(text));
    for (const [offset, batch] of batches.slice(0, 3).entries()) {
      expect(bench.drain(2_000).hungBrokers).toEqual([]);
      bench.answer(batch, offset);
    }
    expect(bench.drain(2_999).hungBrokers).toEqual([]);
    expect(bench.drain(1).hungBrokers).toEqual([1]);
    expect(bench.sent).toHaveLength(4);
  });

  it("keeps a request that the broker is receiving, until its records expire", () => {
    const bench = new Bench();
    const batch = bench.send("large");
    while (bench.nowMs < 9_500) {
      expect(bench.drain(500)).toMatchObject({ hungBrokers: [], metadataWanted: false });
      bench.core.onThrottled(1, bench.nowMs);
    }
    expect(bench.drain(500).hungBrokers).toEqual([1]);
    expect(batch.error?.code).toBe("DELIVERY_TIMED_OUT");
  });

  it.each([
    [true, [1]],
    [false, []],
  ])("drops the stream at an abort only if it is delayed (%s)", (isDelayed, dropped) => {
    const bench = new Bench({ transactional: true });
    bench.send("aborted");
    bench.drain(500);
    if (isDelayed) bench.core.onThrottled(1, bench.nowMs);
    bench.core.failAll(new OttlaError("TRANSACTION_ABORTED", "too late"));
    expect(bench.drain().hungBrokers).toEqual(dropped);
  });
});
