/** A producer's batches enter a log once and in sequence, whatever is sent twice or skipped (KIP-98). */
import { describe, expect, it } from "vitest";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import type { BatchHeader } from "../../../../src/core/record/batch.ts";
import { ProducerStates } from "../../../../src/core/replica/producer-states.ts";

function header(sequence: number, count: number, offset: number, epoch = 0): BatchHeader {
  return {
    baseOffset: offset,
    sizeBytes: 100,
    leaderEpoch: 0,
    magic: 2,
    crc: 0,
    attributes: 0,
    lastOffsetDelta: count - 1,
    baseTimestamp: 1_000 + offset,
    maxTimestamp: 1_000 + offset,
    producerId: 7,
    producerEpoch: epoch,
    baseSequence: sequence,
    recordsCount: count,
  };
}

function statesOf(...headers: BatchHeader[]): ProducerStates {
  const states = new ProducerStates();
  for (const each of headers) states.update(each, 1_000);
  return states;
}

describe("ProducerStates", () => {
  it("takes the next batch and answers a retry of the last five with its offsets", () => {
    const states = statesOf(header(0, 10, 0), header(10, 5, 10));
    expect(states.check(header(15, 1, -1))).toBeUndefined();
    expect(states.check(header(10, 5, -1))).toEqual({ baseOffset: 10, lastOffset: 14 });
    expect(states.check(header(0, 10, -1))).toEqual({ baseOffset: 0, lastOffset: 9 });
  });

  it("refuses a gap, and knows that what is older than it remembers is there", () => {
    const batches = Array.from({ length: 8 }, (_, index) => header(index * 10, 10, index * 10));
    const states = statesOf(...batches);
    expect(() => states.check(header(90, 1, -1))).toThrow(
      expect.objectContaining({ code: "OUT_OF_ORDER_SEQUENCE_NUMBER" }),
    );
    // Sequences 30 and up are remembered, from offset 30 on.
    expect(states.check(header(0, 10, -1))).toEqual({ baseOffset: -1, lastOffset: 29 });
    expect(states.check(header(20, 10, -1))).toEqual({ baseOffset: -1, lastOffset: 29 });
    expect(() => states.check(header(25, 10, -1))).toThrow(
      expect.objectContaining({ code: "OUT_OF_ORDER_SEQUENCE_NUMBER" }),
    );
  });

  it("fences an older epoch and begins a newer one at zero", () => {
    const states = statesOf(header(0, 1, 0, 3));
    expect(() => states.check(header(1, 1, -1, 2))).toThrow(
      expect.objectContaining({ code: "INVALID_PRODUCER_EPOCH" }),
    );
    expect(states.check(header(0, 1, -1, 4))).toBeUndefined();
    expect(() => states.check(header(1, 1, -1, 4))).toThrow(
      expect.objectContaining({ code: "OUT_OF_ORDER_SEQUENCE_NUMBER" }),
    );
  });

  it("lets an unknown producer begin only at zero", () => {
    const states = new ProducerStates();
    expect(states.check(header(0, 1, -1))).toBeUndefined();
    expect(() => states.check(header(3, 1, -1))).toThrow(
      expect.objectContaining({ code: "UNKNOWN_PRODUCER_ID" }),
    );
  });

  it("wraps sequences at 2^31", () => {
    const states = statesOf(header(0x7fff_fffe, 2, 0));
    expect(states.check(header(0, 1, -1))).toBeUndefined();
  });

  it("is the same after a snapshot", () => {
    const states = statesOf(header(0, 10, 0), header(10, 5, 10));
    const copy = new ProducerStates();
    copy.restore(states.entries());
    copy.update(header(15, 1, 15));
    states.update(header(15, 1, 15));
    expect(copy.entries()).toEqual(states.entries());
  });

  const kept = LIMITS.producersKeptCount;

  /** As many others as are always remembered write after the producer. */
  function writeOthers(states: ProducerStates): void {
    for (let producerId = 100; producerId < 100 + kept; producerId++) {
      states.update({ ...header(0, 1, 1), producerId }, 1_001);
    }
  }

  it("forgets who has written nothing for long, but not the last few", () => {
    const states = statesOf(header(0, 1, 0));
    states.expire(Number.POSITIVE_INFINITY);
    expect(states.check(header(1, 1, -1))).toBeUndefined();
    writeOthers(states);
    states.expire(1_000);
    expect(states.size).toBe(kept + 1);
    states.expire(Number.POSITIVE_INFINITY);
    expect(states.size).toBe(kept);
    expect(states.get(7)).toBeUndefined();
  });

  it("remembers of the idle only what they need to go on", () => {
    const states = statesOf(header(0, 1, 0), header(1, 1, 1), header(2, 1, 2));
    states.expire(Number.POSITIVE_INFINITY);
    expect(states.get(7)?.batches).toHaveLength(1);
    expect(states.check(header(3, 1, -1))).toBeUndefined();
    expect(states.check(header(2, 1, -1))).toEqual({ baseOffset: 2, lastOffset: 2 });
    expect(states.check(header(0, 1, -1))).toEqual({ baseOffset: -1, lastOffset: 1 });
  });

  it("does not take for idle who copies old records", () => {
    const states = new ProducerStates();
    states.update(header(0, 1, 0), 500_000);
    writeOthers(states);
    states.expire(500_000);
    expect(states.check(header(1, 1, -1))).toBeUndefined();
  });
});

it("a follower that begins anew is told of the last 32 who wrote nothing from there on", () => {
  const batchAt = (at: number) => ({
    baseSequence: 0,
    lastSequence: 0,
    baseOffset: at,
    lastOffset: at,
    timestamp: 0,
  });
  const all = Array.from({ length: 50 }, (_, id) => ({
    producerId: id,
    epoch: 0,
    batches: [batchAt(id)],
  }));
  const states = new ProducerStates();
  states.restore(all);
  expect(states.idleSince(40)).toEqual(all.slice(8, 40));
});
