import { describe, expect, test, vi } from "vitest";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { listFilter, unknownStates } from "../../../../src/core/transaction/list-filter.ts";
import { decodeValue } from "../../../../src/core/transaction/records.ts";
import { HOLD_MS } from "../../../../src/core/transaction/shard.ts";
import { LAST_PRODUCER_EPOCH } from "../../../../src/core/transaction/transaction.ts";
import { ID, partitionOf, ShardFixture, TIMEOUT_MS } from "./shard-fixture.ts";

const at = (producerEpoch: number, producerId = 7) => ({ producerId, producerEpoch });
const ok = (producerEpoch: number, producerId = 7) => ({
  error: undefined,
  ...at(producerEpoch, producerId),
});
const statesOf = ({ log }: ShardFixture) =>
  log.flatMap(({ value }) => (value === null ? [] : [decodeValue(value).state]));

describe("an operator's abort of the transaction that began at a given time", () => {
  const startOf = (f: ShardFixture) => [...f.shard.list()][0]?.startTimeMs;
  const abort = (f: ShardFixture, startTimeMs: number | undefined) =>
    f.logged(f.call((token) => f.shard.abort(token, ID, f.now, startTimeMs)));

  test("can be repeated, also after a failover", () => {
    const f = new ShardFixture();
    f.begun();
    const shown = startOf(f);
    expect(abort(f, shown)).toEqual({ error: undefined, aborted: true });
    f.failOver();
    expect(abort(f, shown)).toEqual({ error: undefined, aborted: false });
  });

  test.each([1, 2] as const)(
    "spares the next one in the same millisecond, version %i",
    (version) => {
      const f = new ShardFixture();
      const producer = f.begun();
      const shown = startOf(f);
      const next = f.settled(f.end(producer, true, version));
      expect(abort(f, shown).error).toMatchObject({
        code: "PREVIEW_OUTDATED",
        message: expect.stringContaining("already committed"),
      });
      f.logged(f.add(next, 0));
      expect(abort(f, shown).error?.message).toContain("no longer open");
      expect(f.state).toBe("Ongoing");
    },
  );

  test("start times return to the present after a clock that was far ahead", () => {
    const f = new ShardFixture();
    const producer = f.begun();
    const next = f.settled(f.end(producer, true));
    const now = { ...f.now, wallMs: 5 };
    vi.spyOn(f, "now", "get").mockReturnValue(now);
    f.logged(f.add(next, 0));
    expect(startOf(f)).toBe(5);
  });

  test("spares that of a new producer in the same millisecond", () => {
    const f = new ShardFixture();
    const producer = f.begun();
    const shown = startOf(f);
    f.settled(f.end(producer, true));
    f.begun();
    expect([abort(f, shown).error?.code, f.state]).toEqual(["PREVIEW_OUTDATED", "Ongoing"]);
  });
});

describe("ending a transaction", () => {
  test("no answer and no marker leaves before the decision is committed", () => {
    const f = new ShardFixture();
    const reply = f.end(f.begun(), true);
    expect([reply(), f.shard.takeDecisions()]).toEqual([undefined, []]);
    expect(f.logged(reply)).toEqual(ok(1));
    expect(f.decisions).toMatchObject([
      { commit: true, marker: { ...at(1), transactionVersion: 2 }, partitions: [partitionOf(0)] },
    ]);
  });

  test.each([
    ["Empty", false, 0, "PRODUCER_FENCED"],
    ["Empty", false, 1, 2],
    ["Empty", true, 0, "PRODUCER_FENCED"],
    ["Empty", true, 1, "INVALID_TXN_STATE"],
    ["CompleteAbort", false, 0, 1],
    ["CompleteAbort", false, 1, 2],
    ["CompleteAbort", true, 0, "INVALID_TXN_STATE"],
    ["CompleteAbort", true, 1, "INVALID_TXN_STATE"],
    ["CompleteCommit", false, 0, "INVALID_TXN_STATE"],
    ["CompleteCommit", false, 1, 2],
    ["CompleteCommit", true, 0, 1],
    ["CompleteCommit", true, 1, "INVALID_TXN_STATE"],
  ])("version 2, %s at epoch 1: commit=%s with epoch %i gives %s", (state, commit, epoch, want) => {
    const f = new ShardFixture();
    const producer = f.begun();
    f.settled(state === "Empty" ? f.init(producer) : f.end(producer, state === "CompleteCommit"));
    f.advance(1_000);
    f.commitLog();
    f.failOver();
    expect(f.state).toBe(state);
    // The first commit of nothing is asked to retry.
    if (commit && epoch === 1) f.end(at(epoch), commit);
    const result = f.settled(f.end(at(epoch), commit));
    expect(result.error?.code ?? result.producerEpoch).toBe(want);
  });

  test.each([true, false])("version 1 keeps the epoch and repeats commit=%s only", (commit) => {
    const f = new ShardFixture();
    const producer = f.logged(f.init());
    expect(f.logged(f.end(producer, commit, 1)).error?.code).toBe("INVALID_TXN_STATE");
    f.logged(f.add(producer, 0));
    expect(f.logged(f.end(producer, commit, 1))).toEqual(ok(0));
    expect(f.decisions[0]?.marker).toEqual({ ...at(0), transactionVersion: 1 });
    for (const _ of ["completing", "complete"]) {
      expect(f.logged(f.end(producer, commit, 1))).toEqual(ok(0));
      expect(f.logged(f.end(producer, !commit, 1)).error?.code).toBe("INVALID_TXN_STATE");
      f.writeMarkers();
    }
  });

  test("a commit that overtakes its transaction's first write can be retried", () => {
    const f = new ShardFixture();
    f.logged(f.init());
    for (const epoch of [0, 1]) {
      expect(f.logged(f.end(at(epoch), true)).error?.code).toBe("CONCURRENT_TRANSACTIONS");
      f.settled(f.add(at(epoch), 0));
      expect(f.logged(f.end(at(epoch), true))).toEqual(ok(epoch + 1));
    }
  });

  test("a late request cannot end or join the next transaction", () => {
    const f = new ShardFixture();
    const first = f.begun();
    f.logged(f.add(f.settled(f.end(first, true)), 1));
    for (const reply of [f.end(first, true), f.end(first, false), f.add(first, 2), f.init(first)]) {
      expect(f.logged(reply).error?.code).toBe("PRODUCER_FENCED");
    }
    expect([f.state, f.decisions]).toEqual(["Ongoing", []]);
  });

  test("a new coordinator sends the markers of a decided transaction", () => {
    const f = new ShardFixture();
    f.logged(f.end(f.begun(), true));
    const [decision] = f.decisions;
    f.failOver();
    expect(f.decisions).toEqual([{ ...decision, cause: "failover" }]);
    expect(f.logged(f.end(at(0), true))).toEqual(ok(1));
  });

  test("a coordinator that cannot write reports no outcome from its own state", () => {
    const f = new ShardFixture();
    const producer = f.begun();
    f.settled(f.end(producer, true, 1));
    const replies = [f.end(producer, true, 1), f.end(producer, false, 1), f.add(at(5), 0)];
    f.advance(5_000);
    for (const reply of replies) expect(reply()?.error?.code).toBe("COORDINATOR_NOT_AVAILABLE");
  });
});

describe("partitions", () => {
  test("the next transaction waits for the markers, but only for a while", () => {
    const f = new ShardFixture();
    const next = f.logged(f.end(f.begun(), true));
    const early = f.add(next, 1);
    f.advance(HOLD_MS - 1);
    const late = f.add(next, 2);
    expect(early()).toBeUndefined();
    f.advance(1);
    expect(early()?.error?.code).toBe("CONCURRENT_TRANSACTIONS");
    expect(f.settled(late).error).toBeUndefined();
    expect(f.logged(f.verify(next, 2)).error).toBeUndefined();
    for (const other of [0, 1]) {
      expect(f.logged(f.verify(next, other)).error?.code).toBe("TRANSACTION_ABORTABLE");
    }
  });

  test("under version 1, a transaction whose first add was refused can be aborted", () => {
    const f = new ShardFixture();
    const producer = f.begun();
    f.logged(f.end(producer, true, 1));
    f.add(producer, 1);
    f.advance(HOLD_MS);
    expect(f.settled(f.end(producer, false, 1))).toEqual(ok(0));
    f.settled(f.add(producer, 1));
    f.settled(f.end(producer, true, 1));
    expect(f.settled(f.end(producer, false, 1)).error?.code).toBe("INVALID_TXN_STATE");
    expect(statesOf(f)).not.toContain("PrepareAbort");
  });

  test("under version 1, a new coordinator answers such an abort with a request for a new epoch", () => {
    const f = new ShardFixture();
    const producer = f.begun();
    f.logged(f.end(producer, true, 1));
    f.add(producer, 1);
    f.failOver();
    expect(f.settled(f.end(producer, false, 1)).error?.code).toBe("INVALID_PRODUCER_ID_MAPPING");
    expect(f.settled(f.end(producer, true, 1))).toEqual(ok(0));
    expect(f.settled(f.init(producer))).toEqual(ok(1));
    expect(statesOf(f)).not.toContain("PrepareAbort");
  });

  test("under version 1, a new coordinator refuses the abort of a commit that it decided", () => {
    const f = new ShardFixture();
    const producer = f.begun();
    f.failOver();
    f.settled(f.end(producer, true, 1));
    expect(f.settled(f.end(producer, false, 1)).error?.code).toBe("INVALID_TXN_STATE");
  });

  test("a partition is verified only once the record that adds it is committed", () => {
    const f = new ShardFixture();
    const producer = f.logged(f.init());
    f.add(producer, 0);
    const replies = [f.verify(producer, 0), f.add(producer, 0)];
    for (const reply of replies) expect(reply()).toBeUndefined();
    for (const reply of replies) expect(f.logged(reply).error).toBeUndefined();
  });

  test("partitions added together share a record, and a completion shares their append", () => {
    const f = new ShardFixture();
    const next = f.settled(f.end(f.begun(), true));
    expect(statesOf(f)).toEqual(["Empty", "Ongoing", "PrepareCommit"]);
    for (const partition of [1, 2, 3]) f.add(next, partition);
    f.commitLog();
    expect(statesOf(f).slice(3)).toEqual(["CompleteCommit", "Ongoing"]);
    f.failOver();
    f.logged(f.end(next, false));
    expect(f.decisions[0]?.partitions).toEqual([1, 2, 3].map(partitionOf));
  });

  test("a request beyond a limit changes nothing", () => {
    let isFull = true;
    const error = { code: "POLICY_VIOLATION", message: "full" } as const;
    const f = new ShardFixture({ openLimitError: () => (isFull ? error : undefined) });
    const producer = f.logged(f.init());
    expect([f.add(producer, 0)()?.error, f.state]).toEqual([error, "Empty"]);
    isFull = false;
    const many = Array.from({ length: LIMITS.transactionPartitionsCount + 1 }, (_, index) => index);
    expect([f.add(producer, ...many)()?.error?.code, f.state]).toEqual([error.code, "Empty"]);
    expect(f.logged(f.add(producer, ...many.slice(1))).error).toBeUndefined();
  });
});

describe("a full shard", () => {
  const byText = (left: string, right: string) => left.localeCompare(right);
  const idsOf = (f: ShardFixture) =>
    [...f.shard.list()].map((one) => one.transactionalId).sort(byText);
  const init = (f: ShardFixture, ...ids: string[]): void => {
    for (const id of ids) {
      f.advance(1);
      expect(f.logged(f.init(undefined, id)).error).toBeUndefined();
    }
  };

  test.each([false, true])("evicts the longest idle id (failover: %s)", (failsOver) => {
    const f = new ShardFixture({ isFull: (count) => count >= 3 });
    init(f, "a", "b", "c", "a");
    if (failsOver) f.failOver();
    init(f, "d");
    expect(idsOf(f)).toEqual(["a", "c", "d"]);
    f.failOver();
    expect(idsOf(f)).toEqual(["a", "c", "d"]);
  });

  test("keeps an id until its transaction is complete, and counts it as idle from then", () => {
    const f = new ShardFixture({ isFull: (count) => count >= 2 });
    const producer = f.begun();
    init(f, "a", "b");
    f.logged(f.end(producer, true));
    init(f, "c");
    expect(idsOf(f)).toEqual(["c", "ledger"]);
    f.writeMarkers();
    init(f, "d");
    expect(idsOf(f)).toEqual(["d", "ledger"]);
    init(f, "e");
    f.failOver();
    expect([idsOf(f), f.decisions]).toEqual([["d", "e"], []]);
  });
});

describe("an expired id", () => {
  const expire = (f: ShardFixture): void => {
    f.advance(100_000);
    f.commitLog();
    f.failOver();
    expect([f.shard.idsCount, f.state]).toEqual([0, undefined]);
  };

  test("is hidden until its last producer continues, and a replaced one stays fenced", () => {
    const f = new ShardFixture({ maxExpiredIdsCount: 1 });
    const old = f.logged(f.init());
    expire(f);
    const successor = f.logged(f.init());
    expire(f);
    for (const reply of [f.add(old, 0), f.init(old), f.end(old, false), f.renew(old)]) {
      expect(f.logged(reply).error?.code).toBe("PRODUCER_FENCED");
    }
    const described = f.call((token) => f.shard.describe(token, ID, f.now));
    expect(described()?.error?.code).toBe("TRANSACTIONAL_ID_NOT_FOUND");
    expect(f.logged(f.add(successor, 0)).error).toBeUndefined();
    expect([f.shard.idsCount, f.state]).toEqual([1, "Ongoing"]);
  });

  test.each([true, false])("keeps its last outcome (committed: %s)", (isCommitted) => {
    const f = new ShardFixture({ maxExpiredIdsCount: 1 });
    const producer = f.begun();
    if (isCommitted) f.end(producer, true);
    else f.advance(TIMEOUT_MS);
    f.commitLog();
    f.writeMarkers();
    expect(f.logged(f.renew(producer)).error).toBeUndefined();
    expire(f);
    expect(f.logged(f.add(producer, 1)).error?.code).toBe("PRODUCER_FENCED");
    const code = isCommitted ? undefined : "INVALID_TXN_STATE";
    expect(f.logged(f.end(producer, true)).error?.code).toBe(code);
  });

  test("is forgotten when newer expired ids need its place", () => {
    const f = new ShardFixture({ maxExpiredIdsCount: 2 });
    const ids = ["a", "b", "c"];
    for (const id of ids) f.logged(f.init(undefined, id));
    f.advance(100_000);
    expect(f.shard.takeForgotten()).toEqual([{ transactionalId: "a", cause: "expired" }]);
    expire(f);
    expect(ids.filter((id) => f.shard.has(id))).toEqual(["b", "c"]);
  });
});

test("a renewed id neither expires nor is evicted, also after a failover", () => {
  const f = new ShardFixture({ isFull: (count) => count >= 2 });
  const producer = f.logged(f.init());
  f.logged(f.init(undefined, "a"));
  f.advance(60_000);
  f.logged(f.renew(producer));
  f.failOver();
  f.logged(f.init(undefined, "b"));
  expect(f.shard.takeForgotten()).toEqual([{ transactionalId: "a", cause: "evicted" }]);
  f.advance(60_000);
  expect(f.logged(f.add(producer, 0)).error).toBeUndefined();
});

describe("fencing", () => {
  test("a new producer aborts the open transaction, and the old one learns no newer epoch", () => {
    const f = new ShardFixture();
    const old = f.begun();
    const reply = f.init();
    f.commitLog();
    expect(f.decisions).toMatchObject([{ commit: false, cause: "fencing", marker: at(1) }]);
    for (const _ of ["completing", "complete"]) {
      for (const late of [f.end(old, false), f.end(old, true), f.add(old, 0), f.init(old)]) {
        expect(f.logged(late).error?.code).toBe("PRODUCER_FENCED");
      }
      f.writeMarkers();
    }
    expect(f.logged(reply)).toEqual(ok(2));
  });

  test("an old producer cannot abort its successor's transaction", () => {
    const f = new ShardFixture();
    const old = f.logged(f.init());
    f.begun();
    expect([f.logged(f.init(old)).error?.code, f.state]).toEqual(["PRODUCER_FENCED", "Ongoing"]);
  });

  test("a repeated request for a new epoch gets the same one after a failover", () => {
    const f = new ShardFixture();
    const producer = f.begun();
    expect(f.settled(f.init(producer))).toEqual(ok(1));
    f.failOver();
    expect(f.logged(f.init(producer))).toEqual(ok(1));
  });

  test("exhausted epochs lead to the spare producer id, also after a failover", () => {
    const f = new ShardFixture({ firstProducerEpoch: LAST_PRODUCER_EPOCH });
    const producer = f.begun();
    f.spareIds = [];
    expect(f.end(producer, true)()?.error?.code).toBe("COORDINATOR_NOT_AVAILABLE");
    f.spareIds = [900];
    expect(f.logged(f.end(producer, true))).toEqual(ok(0, 900));
    f.failOver();
    expect(f.decisions[0]?.marker).toMatchObject(at(0x7fff));
    expect(f.settled(f.end(producer, true))).toEqual(ok(0, 900));
    expect(f.logged(f.add(producer, 0)).error?.code).toBe("PRODUCER_FENCED");
    expect(f.logged(f.add(at(0, 900), 0)).error).toBeUndefined();
  });
});

describe("timeouts and operators", () => {
  test("a timeout survives a failover, and the producer can go on after aborting", () => {
    const f = new ShardFixture();
    const producer = f.begun();
    f.advance(TIMEOUT_MS - 1);
    f.failOver();
    expect(f.state).toBe("Ongoing");
    f.advance(1);
    f.commitLog();
    expect(f.decisions).toMatchObject([{ commit: false, cause: "timeout", marker: at(1) }]);
    expect(f.logged(f.end(producer, true)).error?.code).toBe("INVALID_TXN_STATE");
    expect(f.logged(f.end(producer, true, 1)).error?.code).toBe("PRODUCER_FENCED");
    expect(f.settled(f.end(producer, false))).toEqual(ok(1));
  });

  test("a timeout waits for a spare producer id", () => {
    const f = new ShardFixture({ firstProducerEpoch: LAST_PRODUCER_EPOCH });
    f.begun();
    f.spareIds = [];
    f.advance(TIMEOUT_MS);
    expect(f.state).toBe("Ongoing");
    f.spareIds = [900];
    f.advance(1_000);
    expect(f.state).toBe("PrepareAbort");
  });

  test("an operator aborts an open transaction, but not a decided one", () => {
    const f = new ShardFixture();
    const abort = () => f.logged(f.call((token) => f.shard.abort(token, ID, f.now)));
    expect(abort().error?.code).toBe("TRANSACTIONAL_ID_NOT_FOUND");
    f.begun();
    expect(abort()).toEqual({ error: undefined, aborted: true });
    f.writeMarkers();
    f.logged(f.end(f.begun(), true));
    expect([abort(), f.state]).toEqual([{ error: undefined, aborted: false }, "PrepareCommit"]);
  });

  test("an unused id expires, but not while markers are due", () => {
    const f = new ShardFixture();
    const next = f.logged(f.end(f.begun(), true));
    f.advance(200_000);
    expect(f.state).toBe("PrepareCommit");
    f.writeMarkers();
    f.advance(100_000);
    f.commitLog();
    expect(f.failOver().idsCount).toBe(0);
    expect(f.logged(f.add(next, 0)).error?.code).toBe("INVALID_PRODUCER_ID_MAPPING");
  });
});

test("a list is filtered by state, producer id, duration and pattern", () => {
  const f = new ShardFixture();
  f.begun();
  f.advance(500);
  const count = (request: Parameters<typeof listFilter>[0]) =>
    [...f.shard.list()].filter(listFilter(request, f.now.wallMs)).length;
  expect(count({ states: ["Ongoing"], producerIds: [7], minDurationMs: 499 })).toBe(1);
  for (const request of [{ states: ["Open"] }, { producerIds: [8] }, { minDurationMs: 500 }]) {
    expect(count(request)).toBe(0);
  }
  expect(unknownStates({ states: ["Open", "Dead"] })).toEqual(["Open"]);
});

test("a damaged or newer record is refused with an error that the load can skip", () => {
  const f = new ShardFixture();
  f.logged(f.end(f.begun(), true));
  const value = f.log.at(-1)?.value as Uint8Array;
  for (let length = 0; length < value.length; length++) {
    expect(() => decodeValue(value.slice(0, length))).toThrow(/malformed/);
  }
  expect(() => decodeValue(Uint8Array.of(0, 2))).toThrow(/version 2/);
});
