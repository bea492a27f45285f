import { describe, expect, test } from "vitest";
import {
  decodeReplicationDown,
  encodeReplicationDown,
} from "../../../../src/adapters/peers/replication-frames.ts";
import { toOttlaError } from "../../../../src/core/model/errors.ts";
import {
  type BatchHeader,
  hasValidCrc,
  recordsSection,
} from "../../../../src/core/record/batch.ts";
import { readMarker } from "../../../../src/core/record/markers.ts";
import { ProducerBudget } from "../../../../src/core/replica/producer-budget.ts";
import {
  MAX_OPEN_TRANSACTIONS,
  ProducerStates,
} from "../../../../src/core/replica/producer-states.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { makeBatch } from "../../../support/storage.ts";
import {
  batchesOf,
  markerBatch,
  transactionalBatch,
} from "../../../support/transaction-batches.ts";

const TEMPLATE = transactionalBatch({ baseOffset: 0, producerId: 1 }).header;
const MARKER = { producerId: 1, producerEpoch: 0, committed: true, coordinatorEpoch: 0 };

function header(change: Partial<BatchHeader>): BatchHeader {
  return { ...TEMPLATE, ...change };
}

function statesOf(script: string): ProducerStates {
  const states = new ProducerStates();
  for (const batch of batchesOf(script)) states.apply(batch);
  return states;
}

function outcome(check: () => unknown): unknown {
  try {
    return check() ?? "accepted";
  } catch (error) {
    return toOttlaError(error).code;
  }
}

describe("markers", () => {
  test("a marker has Kafka's bytes and reads back", () => {
    const marker = { producerId: 7, producerEpoch: 3, committed: true, coordinatorEpoch: 258 };
    const batch = markerBatch({ baseOffset: 5, ...marker });
    expect(batch.header).toMatchObject({ attributes: 0x30, baseSequence: -1, sizeBytes: 78 });
    expect(Buffer.from(recordsSection(batch)).toString("hex")).toBe(
      "2000000008000000010c00000000010200",
    );
    expect(hasValidCrc(batch, crc32c)).toBe(true);
    expect(readMarker(batch)).toEqual(marker);
  });

  test("a control batch without a marker's key is corrupt", () => {
    const { bytes, header: plain } = makeBatch({ baseOffset: 0 });
    expect(readMarker({ bytes, header: plain })).toBeUndefined();
    expect(outcome(() => readMarker({ bytes, header: { ...plain, attributes: 0x30 } }))).toBe(
      "CORRUPT_MESSAGE",
    );
  });

  test("sequences continue after a marker of the same epoch", () => {
    const states = statesOf("1 c1");
    expect(states.checkTransactional(header({ baseSequence: 1 }), 1)).toBeUndefined();
    expect(states.checkTransactional(header({}), 1)).toEqual({ baseOffset: 0, lastOffset: 0 });
    expect(states.hasOpenTransaction(1, 0)).toBe(false);
  });

  test("a marker with a higher epoch fences the old one, and expires by the time of its append", () => {
    const states = statesOf("1");
    states.apply(markerBatch({ ...MARKER, baseOffset: 1, producerEpoch: 1 }), 500);
    for (let id = 2; id < 100; id++) states.update(header({ producerId: id, attributes: 0 }));
    states.expire(400);
    const check = (change: Partial<BatchHeader>) =>
      outcome(() => states.checkTransactional(header(change), 2));
    expect(check({ baseSequence: 1 })).toBe("INVALID_PRODUCER_EPOCH");
    expect(check({ producerEpoch: 1, baseSequence: 1 })).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
    expect(check({ producerEpoch: 1 })).toBe("accepted");
  });

  test("an older coordinator's marker is refused", () => {
    const states = new ProducerStates();
    states.apply(markerBatch({ ...MARKER, baseOffset: 0, coordinatorEpoch: 4 }));
    states.update(header({ baseOffset: 1 }));
    const check = (coordinatorEpoch: number) =>
      outcome(() => states.checkMarker({ ...MARKER, coordinatorEpoch }, 1));
    expect([check(3), check(4)]).toEqual(["TRANSACTION_COORDINATOR_FENCED", "accepted"]);
  });

  test("a version 2 marker with the current epoch passes only if no transaction is open", () => {
    expect(outcome(() => statesOf("1 c1").checkMarker(MARKER, 2))).toBe("accepted");
    expect(outcome(() => statesOf("1 c1 1").checkMarker(MARKER, 2))).toBe("INVALID_PRODUCER_EPOCH");
  });
});

describe("transactional batches", () => {
  test("an old sequence is never taken as written", () => {
    const states = new ProducerStates();
    for (let at = 0; at < 10; at++) states.update(header({ baseOffset: at, baseSequence: at }));
    expect(outcome(() => states.checkTransactional(header({}), 1))).toBe(
      "OUT_OF_ORDER_SEQUENCE_NUMBER",
    );
  });

  test("only a forgotten producer of the classic flow may begin above sequence 0", () => {
    const states = new ProducerStates();
    const check = (version: 1 | 2) =>
      outcome(() => states.checkTransactional(header({ baseSequence: 9 }), version));
    expect(check(1)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
    states.restore([]);
    expect([check(1), check(2)]).toEqual(["accepted", "OUT_OF_ORDER_SEQUENCE_NUMBER"]);
    states.apply(markerBatch({ ...MARKER, baseOffset: 0 }));
    expect(check(1)).toBe("accepted");
  });

  test("batches without a sequence are never duplicates", () => {
    const states = new ProducerStates();
    states.update(header({ baseSequence: -1 }));
    expect(states.checkTransactional(header({ baseSequence: -1 }), 2)).toBeUndefined();
    expect(states.firstUnstableOffset).toBe(0);
  });

  test("a plain batch is refused while its producer's transaction is open", () => {
    const plain = header({ attributes: 0, baseSequence: 1 });
    expect(outcome(() => statesOf("1").check(plain))).toBe("INVALID_TXN_STATE");
  });
});

describe("open transactions", () => {
  test("neither eviction nor expiry forgets one", () => {
    const states = new ProducerStates(new ProducerBudget({ maxCount: 100, activeMs: 0 }));
    states.update(header({ producerId: 1 }));
    for (let id = 2; id < 200; id++) {
      states.update(header({ producerId: id, attributes: 0, baseOffset: id }));
    }
    expect(states.size).toBeLessThanOrEqual(100);
    expect(states.idleSince(1_000_000)[0]).toMatchObject({ producerId: 1, transactionStart: 0 });
    states.expire(Number.MAX_SAFE_INTEGER);
    expect(states.hasOpenTransaction(1, 0)).toBe(true);
  });

  test("at the limit, a new one is refused and the open ones continue", () => {
    const states = new ProducerStates();
    for (let id = 1; id <= MAX_OPEN_TRANSACTIONS; id++)
      states.update(header({ producerId: id, baseOffset: id }));
    expect(outcome(() => states.checkTransactional(header({ producerId: 0 }), 2))).toBe(
      "THROTTLING_QUOTA_EXCEEDED",
    );
    expect(states.checkTransactional(header({ baseSequence: 1 }), 2)).toBeUndefined();
  });

  test("a snapshot keeps the oldest one first", () => {
    const restored = new ProducerStates();
    restored.restore(statesOf("- 1 2 1").entries());
    expect(restored.firstUnstableOffset).toBe(1);
  });

  test("the age counts from the append, or from the first look after a restart", () => {
    const states = statesOf("1");
    expect(states.oldestTransactionAgeMs(1_000)).toBe(0);
    states.update(header({ producerId: 2, baseOffset: 1 }), 1_200);
    states.restore(states.entries());
    expect(states.oldestTransactionAgeMs(1_500)).toBe(500);
    states.apply(markerBatch({ ...MARKER, baseOffset: 2 }));
    expect(states.oldestTransactionAgeMs(1_500)).toBe(300);
  });

  test("states as of an offset hold nothing from above it", () => {
    const states = statesOf("1 c1 2 1 c2");
    expect(states.idleSince(3)).toEqual([]);
    expect(
      states.asOf(3).map((state) => [state.transactionStart, state.lastMarker?.offset]),
    ).toEqual([
      [undefined, 1],
      [undefined, undefined],
    ]);
  });

  test("they reach a follower that restarts at the log start, with the last markers", () => {
    const producers = statesOf("1 2 c2").idleSince(3);
    const refusal = {
      handle: 1,
      error: "OFFSET_OUT_OF_RANGE",
      diverging: undefined,
      leaderId: 1,
      leaderEpoch: 0,
      logStartOffset: 3,
      logEndOffset: 3,
      producers,
    } as const;
    const encoded = encodeReplicationDown({ type: "refuse", partitions: [refusal] });
    expect(decodeReplicationDown(encoded as Buffer)).toMatchObject({ partitions: [{ producers }] });
    expect(producers.map((state) => state.transactionStart)).toEqual([0, undefined]);
  });
});
