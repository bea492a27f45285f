import { beforeEach, expect, test, vi } from "vitest";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { OVERLOAD } from "../../../../src/core/model/overload.ts";
import { readBatchHeader } from "../../../../src/core/record/batch.ts";
import { anonymousCaller } from "../../../../src/server/operations/caller.ts";
import { BatchValidator } from "../../../../src/server/operations/produce/batch-validator.ts";
import type { PartitionProduce } from "../../../../src/server/operations/produce/produce-api.ts";
import { clientWriter } from "../../../../tools/sim/clients/client-writer.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition } from "../replication/cluster-image.ts";

const WITHOUT_2 = partition({ replicas: [1, 3], isr: [1, 3] });
/** Batches that fill a new window. */
const FULL = 5;

let fixture: BrokerFixture;
let large: Uint8Array;

beforeEach(async () => {
  fixture = await BrokerFixture.start(image([partition(), WITHOUT_2]), { leaderAcksEnable: true });
  large ??= fixture.batch("x".repeat(OVERLOAD.window.firstBytes / FULL));
  fixture.cluster.log(2).autoSync = false;
});

class Client {
  /** Offsets and errors, in the order of the requests. */
  readonly results: (number | string)[] = [];
  isMuted = false;
  closed = false;
  isMemoryLimited = false;
  #sentCount = 0;

  setBackpressure(isOn: boolean): void {
    this.isMuted = isOn;
  }

  send(count: number, change: Partial<PartitionProduce> = {}, clientId = ""): this {
    const writer = clientWriter({ caller: anonymousCaller("", "", clientId), sender: this });
    for (let left = count; left > 0; left--) {
      const at = this.#sentCount++;
      const one = fixture.one(large.slice(), { writer, timeoutMs: 8_000, ...change });
      void fixture.producers.produce(one).then(({ baseOffset, error }) => {
        this.results[at] = error?.code ?? baseOffset;
      });
    }
    return this;
  }

  async answers(): Promise<(number | string)[]> {
    await fixture.cluster.until(() => Object.keys(this.results).length === this.#sentCount);
    return this.results;
  }
}

async function appendedCount(): Promise<number> {
  await fixture.cluster.run(200);
  return fixture.cluster.log(1).logEndOffset;
}

function recover(): void {
  fixture.cluster.log(2).autoSync = true;
  fixture.cluster.log(2).sync();
}

test.each([-1, 0, 1] as const)("acks=%i waits for a slow follower, in order", async (acks) => {
  const client = new Client().send(FULL + 1, { acks }).send(1, { acks, batch: fixture.batch("a") });
  expect([await appendedCount(), fixture.producers.waitsFor]).toEqual([FULL, "commits"]);
  recover();
  expect(await client.answers()).toEqual([0, 1, 2, 3, 4, 5, 6]);
  expect([fixture.producers.inFlightBytes, fixture.producers.waitsFor]).toEqual([0, undefined]);
});

test("each batch shows its wait and holds its bytes, until it is answered", async () => {
  const { meter, ports } = fixture.cluster.member(1).memory;
  const waits = () =>
    [...meter.collect()].flatMap(([series, count]) => {
      const state = /^ottla_produce_waiting_batches\{state="(\w+)"/.exec(series)?.[1];
      return state === undefined || count === 0 ? [] : `${count} ${state}`;
    });
  const heldCounts = () =>
    (["produce_in_flight", "produce_waiting"] as const).map(
      (name) => (ports.memory.pools.totals().get(name)?.held ?? NaN) / large.length,
    );
  const client = new Client().send(FULL + 3);
  await appendedCount();
  expect(waits()).toEqual(["2 order", "1 window", `${FULL} acknowledgement`]);
  expect(heldCounts()).toEqual([FULL + 3, 3]);
  recover();
  await client.answers();
  expect([waits(), heldCounts()]).toEqual([[], [0, 0]]);
});

test("a small client, the broker itself and other replicas' partitions pass a flood", async () => {
  const flood = new Client().send(FULL + 2);
  await appendedCount();
  new Client().send(1, { batch: fixture.batch("a") });
  void fixture.producers.produce(fixture.one(large.slice()));
  flood.send(1, { partition: 1 });
  expect([await appendedCount(), flood.results[FULL + 2]]).toEqual([FULL + 2, 0]);
});

test("beside a light producer, a turn appends one bulk batch, whatever others send within their share", async () => {
  new Client().send(1, { batch: fixture.batch("a") });
  new Client().send(1, { batch: fixture.batch("x".repeat(100_000)) });
  new Client().send(2);
  expect([fixture.cluster.log(1).logEndOffset, await appendedCount()]).toEqual([3, 4]);
});

test("a later client does not wait for an earlier one's backlog", async () => {
  const first = new Client().send(FULL + 4);
  const second = new Client().send(3);
  await appendedCount();
  recover();
  expect((await second.answers()).at(-1)).toBeLessThan(Number((await first.answers()).at(-1)));
});

test("a leader's own acks pass a follower that has stopped, while acks=all times out unwritten", async () => {
  const all = new Client().send(FULL + 1, { timeoutMs: 4_000 });
  await appendedCount();
  expect(await new Client().send(3, { acks: 1 }).answers()).toEqual([5, 6, 7]);
  expect((await all.answers()).at(-1)).toBe("THROTTLING_QUOTA_EXCEEDED");
  expect([await appendedCount(), fixture.producers.inFlightBytes]).toEqual([FULL + 3, 0]);
});

test("a producer's first batch is appended at its timeout, so that the next can follow", async () => {
  fixture.cluster.log(1).producers.boundLostIds(8, 8);
  new Client().send(FULL);
  const client = new Client();
  for (const [baseSequence, timeoutMs] of [50, 8_000].entries()) {
    const producer = { producerId: 7, producerEpoch: 0, baseSequence };
    client.send(1, {
      batch: fixture.batch("x".repeat(OVERLOAD.window.leastBytes), producer),
      timeoutMs,
    });
  }
  await appendedCount();
  recover();
  expect((await client.answers())[1]).toBe(FULL + 1);
});

test("so is the next batch of an expired producer, whose sequence may skip", async () => {
  const { producers } = fixture.cluster.log(1);
  const batchAt = (baseSequence: number, bytes: number = OVERLOAD.window.leastBytes) =>
    fixture.batch("x".repeat(bytes), { producerId: 7, producerEpoch: 0, baseSequence });
  await fixture.produce(batchAt(0, 1), { acks: 1 });
  producers.boundLostIds(8, 8);
  producers.expire(Infinity);
  new Client().send(FULL);
  await appendedCount();
  const client = new Client().send(1, { batch: batchAt(1), timeoutMs: 50 });
  client.send(1, { batch: batchAt(2) });
  await appendedCount();
  recover();
  expect((await client.answers())[1]).toBe(FULL + 2);
});

test("a client that reconnects does not overtake the batch of its closed connection", async () => {
  const small = () => ({ acks: 1, batch: fixture.batch("a") }) as const;
  const old = new Client().send(FULL, { acks: 1 });
  await old.answers();
  old.send(1, small(), "app");
  await appendedCount();
  old.closed = true;
  const reconnected = new Client().send(1, small(), "app").send(1, small(), "app");
  const other = new Client().send(1, small(), "other");
  await other.answers();
  recover();
  const offsets = [other.results[0], (await old.answers())[FULL], ...(await reconnected.answers())];
  expect(offsets).toEqual([5, 6, 7, 8]);
});

test.each([
  [{ isr: [1, 3] }, FULL],
  [{ isr: [1] }, "NOT_ENOUGH_REPLICAS"],
  [{ leader: 3, leaderEpoch: 2 }, "NOT_LEADER_OR_FOLLOWER"],
])("a waiting batch follows the change %j", async (change, result) => {
  const client = new Client().send(FULL + 1);
  await appendedCount();
  await fixture.publish(image([partition({ partitionEpoch: 2, ...change }), WITHOUT_2]));
  await fixture.cluster.run(200);
  expect(client.results[FULL]).toBe(result);
});

test("a client is muted while it has more than its share of the waiting bytes", async () => {
  const modest = new Client().send(FULL + 1, { timeoutMs: 100 });
  const greedy = new Client().send(24, { timeoutMs: 100 });
  expect([modest.isMuted, greedy.isMuted]).toEqual([false, true]);
  await greedy.answers();
  expect(greedy.isMuted).toBe(false);
});

test("batches that a listener's memory limit counts do not use up the in-flight limit", async () => {
  const client = new Client().send(FULL);
  client.isMemoryLimited = true;
  client.send(Math.ceil(LIMITS.produceInFlightBytes / large.length), { batch: large });
  await appendedCount();
  expect(client.results).toEqual([]);
  client.isMemoryLimited = false;
  const late = new Client().send(1);
  await appendedCount();
  expect(late.results).toEqual(["THROTTLING_QUOTA_EXCEEDED"]);
});

test("a flood that disconnects costs other clients no waiting batch, and none with acks=0", async () => {
  new Client().send(FULL);
  const waiting = new Client().send(1);
  const gone = new Client().send(1, { acks: 0 });
  const flood = new Client();
  flood.isMemoryLimited = true;
  const count = Math.ceil(LIMITS.produceInFlightBytes / large.length) + 20;
  flood.send(count, { batch: large, timeoutMs: 1_000 });
  await appendedCount();
  Object.assign(flood, { closed: true, isMemoryLimited: false });
  gone.closed = true;
  const late = new Client().send(1, { acks: 0 });
  recover();
  for (const client of [waiting, gone, late]) {
    expect(await client.answers()).toEqual([expect.any(Number)]);
  }
  expect(flood.results[0]).toBe("THROTTLING_QUOTA_EXCEEDED");
});

test("batches with acks=0 that grow by recompression stay within the in-flight limit", async ({
  onTestFinished,
}) => {
  const grown = { bytes: large, header: readBatchHeader(large) };
  new Client().send(FULL);
  await appendedCount();
  const validate = vi.spyOn(BatchValidator.prototype, "validate").mockResolvedValue(grown);
  onTestFinished(() => validate.mockRestore());
  const count = 2 * Math.ceil(LIMITS.produceInFlightBytes / large.length);
  new Client().send(count, { acks: 0, batch: fixture.batch("a") });
  await appendedCount();
  expect(validate).toHaveBeenCalledTimes(count);
  expect(fixture.producers.inFlightBytes).toBeLessThanOrEqual(LIMITS.produceInFlightBytes);
});
