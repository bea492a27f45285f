/** The queue consumer's credit, locks and acknowledgements, and its option checks. */
import { describe, expect, it } from "vitest";
import { QueueConsumer } from "../../../src/client/index.ts";
import { type HeldRecord, rangesOf } from "../../../src/client/queue/core/held-record.ts";
import { QueueCore } from "../../../src/client/queue/core/queue-core.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";

/** A core with one partition at each leader. A partition has the number of its first leader. */
function setUp(leaders: readonly number[], { prefetch = 0 } = {}) {
  let sent: string[] = [];
  const ids = new Map<string, number>();
  const outcomeIds: number[] = [];
  const unhurried: string[] = [];
  const lost: number[] = [];
  const fatal: string[] = [];
  const core = new QueueCore(
    { firstOutcomeId: 0, prefetch, maxProcessingMs: 60_000, requestTimeoutMs: 30_000 },
    {
      send: (broker, calls) => {
        for (const call of calls) {
          let text = `${broker} stop`;
          if ("fetch" in call) {
            const { maxRecords, maxWaitMs, skipIsolated, watch } = call.fetch;
            const waiting = watch ? "watch" : "wait";
            text = `${broker} ${maxWaitMs > 0 ? waiting : "fetch"} ${maxRecords}`;
            if (skipIsolated) text += " ordinary";
          } else if ("acknowledge" in call) {
            const ranges = call.acknowledge.partitions.flatMap((each) => each.ranges);
            const names = ["", "accept", "release", "reject", "renew", "start"];
            outcomeIds.push(...call.acknowledge.partitions.map(({ id }) => id).filter(Boolean));
            text = `${broker} ${ranges.map((each) => `${names[each.type]} ${each.firstOffset}-${each.lastOffset}`)}`;
            if (call.acknowledge.unhurried) unhurried.push(text);
          }
          sent.push(text);
          ids.set(text, call.correlationId);
        }
      },
      closeStream: () => undefined,
      refreshMetadata: () => undefined,
      onFatal: ({ message }) => fatal.push(message),
      onLost: ({ offset }) => lost.push(offset),
      onTimeout: () => undefined,
      onOverdue: () => undefined,
      onEnded: () => undefined,
    },
  );
  const places = leaders.map((partition) => ({ topic: "t", topicId: "id", partition }));
  core.assign(places, ({ partition }) => partition, 0);
  const moveTo = (leader: number, nowMs = 0): void => core.assign(places, () => leader, nowMs);
  const step = (wanted: number, nowMs = 0): string[] => {
    sent = [];
    core.step(wanted, nowMs);
    return sent;
  };
  /** Answers the call with this text, and begins the records that it acquires. */
  const answer = (
    call: string,
    {
      count = 0,
      code = "",
      deliveryCount = 1,
      nowMs = 0,
      isolated = false,
      companyLimit = Number(isolated),
      isolationMs = isolated ? 2_000 : 0,
      begins = true,
      ...more
    } = {},
  ) => {
    const broker = Number.parseInt(call, 10);
    const partition = {
      topicId: "id",
      partition: leaders.includes(broker) ? broker : 1,
      error: code === "" ? null : { code, message: code, field: "", retriable: false },
      leader: null,
      batches: [],
      acquired:
        count === 0
          ? []
          : [
              {
                firstOffset: 0,
                lastOffset: count - 1,
                deliveryCount,
                isolated,
                companyLimit,
                suspect: isolated,
                isolationMs,
              },
            ],
    };
    const response = {
      correlationId: ids.get(call)!,
      lockDurationMs: 10_000,
      deliveryCountLimit: 5,
      lockGraceMs: 3_333,
      forbidsRenewals: false,
      paused: false,
      readyCount: 0,
      ...more,
    };
    const acquired = core.onResponse(broker, { ...response, partitions: [partition] }, nowMs);
    const records = acquired.flatMap((each) => each.records);
    if (begins) for (const record of records) core.locks.begin(record, nowMs);
    return records;
  };
  return { answer, core, fatal, lost, moveTo, outcomeIds, step, unhurried };
}

const endOf = ({ error, state }: HeldRecord) => error?.code ?? state;

it("forgets the partitions of a recreated topic once it holds none of their records", () => {
  const { answer, core, step } = setUp([1]);
  step(1);
  const [held] = answer("1 fetch 1", { count: 1 });
  const knownAfter = (topicId: string): string[] => {
    const known: string[] = [];
    const leaderOf = (place: { readonly topicId: string }): number => {
      known.push(place.topicId);
      return 1;
    };
    core.assign([{ topic: "t", topicId, partition: 1 }], leaderOf, 0);
    return known;
  };
  expect(knownAfter("second")).toEqual(["id", "second"]);
  core.locks.end(held!, undefined);
  expect(knownAfter("third")).toEqual(["third"]);
});

describe("credit", () => {
  it("is shared among leaders with a backlog, which take turns", () => {
    const { answer, step } = setUp([1, 2, 3]);
    expect(step(2)).toEqual(["1 fetch 1", "2 fetch 1"]);
    answer("1 fetch 1", { count: 1 });
    expect(step(1)).toEqual(["1 start 0-0"]);
    expect(step(2)).toEqual(["3 fetch 1"]);
  });

  it("goes to a watch after a fetch that has taken the last ready record", () => {
    const { answer, step } = setUp([1]);
    step(1);
    answer("1 fetch 1", { count: 1, readyRank: 1 });
    expect(step(1)).toEqual(["1 start 0-0", "1 watch 1"]);
  });

  it("moves on from a leader that does not answer", () => {
    const { step } = setUp([1, 2]);
    expect(step(1)).toEqual(["1 fetch 1"]);
    expect(step(1, 500)).toEqual(["2 fetch 1"]);
  });
});

describe("outcomes", () => {
  it("are unhurried only if they all accept, and the application has no promise of any", () => {
    const { answer, core, step, unhurried } = setUp([1]);
    step(5);
    const records = answer("1 fetch 5", { count: 5 });
    records[2]!.isPromised = true;
    step(0);
    for (const offsets of [[0], [1, 2], [3]]) {
      for (const at of offsets) core.locks.settle(records[at]!, at < 3 ? "accept" : "reject", "");
      step(0);
    }
    expect(unhurried).toEqual(["1 accept 0-0"]);
  });

  it("sends outcomes as ranges, and alone after one lost lock failed them all", () => {
    const { answer, core, step } = setUp([1]);
    step(3);
    const records = answer("1 fetch 3", { count: 3 });
    for (const record of records.toReversed()) core.locks.settle(record, "accept", "");
    expect(step(0)).toEqual(["1 accept 0-2"]);
    answer("1 accept 0-2", { code: "INVALID_RECORD_STATE" });
    expect(step(0)).toHaveLength(3);
    answer("1 accept 0-0", { code: "INVALID_RECORD_STATE" });
    answer("1 accept 1-1");
    expect(records.map(endOf)).toEqual(["INVALID_RECORD_STATE", "ended", "settling"]);
  });

  it("stops waiting for a silent broker soon after its partitions have moved", () => {
    const { answer, core, moveTo, step } = setUp([1]);
    step(1);
    const [record] = answer("1 fetch 1", { count: 1 });
    core.locks.settle(record!, "accept", "");
    step(0);
    expect(step(0, 4_000)).not.toContain("1 accept 0-0");
    moveTo(2);
    expect(step(0, 4_000)).toContain("2 accept 0-0");
  });

  it.each([
    ["reject", 1],
    ["release", 5],
  ] as const)(
    "never sends a %s that a group without dead letters would drop",
    (outcome, deliveryCount) => {
      const { answer, core, step } = setUp([1]);
      step(1);
      const [record] = answer("1 fetch 1", { count: 1, deliveryCount, skipsFailed: true });
      core.locks.settle(record!, outcome, "bad");
      expect(step(0)).toEqual(["1 release 0-0"]);
      expect(rangesOf([record!], "outcome")).toMatchObject([{ uncounted: true, delayMs: 60_000 }]);
    },
  );
});

describe("locks", () => {
  const reset = new OttlaError("NETWORK_EXCEPTION", "reset");
  /** One job runs, and its start is confirmed. */
  function running() {
    const world = setUp([1]);
    world.step(1);
    const [record] = world.answer("1 fetch 1", { count: 1 });
    expect(world.step(0)).toEqual(["1 start 0-0"]);
    world.answer("1 start 0-0");
    return { ...world, record: record! };
  }

  it("acquires for one handler from one leader, however many are ready", () => {
    const { answer, step } = setUp([1, 2]);
    for (const call of step(2)) answer(call);
    const watches = step(1);
    expect(watches).toEqual(["1 watch 1", "2 watch 1"]);
    for (const call of watches) answer(call, { readyCount: 1 });
    expect(step(1)).toEqual(["1 fetch 1"]);
  });

  it("holds one isolated record at a time, and fetches again when it is cleared", () => {
    const { answer, step } = setUp([1, 2, 3]);
    step(3);
    answer("1 fetch 1", { count: 1, deliveryCount: 5 });
    answer("2 fetch 1", { count: 1, isolated: true });
    const [second] = answer("3 fetch 1", { count: 1, isolated: true });
    expect(second).toMatchObject({ outcome: "release", uncounted: true });
    expect(step(1).join()).not.toContain("fetch");
    expect(step(1, 2_100)).toContain("1 fetch 1");
  });

  it("limits the suspects of all leaders together, and asks for more when one has ended", () => {
    const { answer, core, step } = setUp([1, 2]);
    step(6);
    const [first] = answer("1 fetch 3", { count: 3, companyLimit: 16 });
    const others = answer("2 fetch 3", { count: 3, companyLimit: 4 });
    expect(others.map(({ uncounted }) => uncounted)).toEqual([false, true, true]);
    expect(step(1)).toContain("1 fetch 1 ordinary");
    core.locks.end(first!, undefined);
    expect(step(2)).toContain("2 fetch 1");
  });

  it("fetches nothing for the whole isolation of a last attempt", () => {
    const { answer, core, step } = setUp([1]);
    step(1);
    answer("1 fetch 1", { count: 1, deliveryCount: 5, isolated: true, isolationMs: 60_000 });
    expect([step(1), core.locks.isolation.aloneUntilMs()]).toEqual([["1 start 0-0"], 60_100]);
  });

  it("begins an isolated last attempt after recent jobs, and returns those that have not begun", () => {
    const { answer, core, step } = setUp([1, 2, 3, 4]);
    const one = { count: 1, begins: false };
    step(4);
    const [recent] = answer("1 fetch 1", { count: 1 });
    const [before] = answer("2 fetch 1", one);
    const [alone] = answer("3 fetch 1", { ...one, deliveryCount: 5, isolated: true });
    const [after] = answer("4 fetch 1", one);
    expect([before!.uncounted, alone!.uncounted, after!.uncounted]).toEqual([true, false, true]);
    expect([9_999, 10_000].map((atMs) => core.locks.mustWait(alone!, atMs))).toEqual([true, false]);
    core.locks.settle(recent!, "accept", "");
    expect(core.locks.mustWait(alone!, 0)).toBe(false);
  });

  it("returns a record that waits for a handler, and stops prefetching", () => {
    const { answer, core, step } = setUp([1], { prefetch: 1 });
    step(0);
    const [record] = answer("1 fetch 1", { count: 1, begins: false });
    core.locks.keepAhead(record!, 0);
    expect([step(0, 250), record!.uncounted]).toEqual([["1 release 0-0"], true]);
  });

  it("claims a running job at the next leader, and loses it only if that refuses", () => {
    const { answer, core, lost, moveTo, step } = running();
    core.onStreamEnd(1, reset, 0);
    moveTo(2);
    expect([step(0), lost]).toEqual([["2 fetch 0", "2 start 0-0", "2 renew 0-0"], []]);
    answer("2 renew 0-0", { code: "INVALID_RECORD_STATE" });
    expect(lost).toEqual([0]);
  });

  it("repeats an unanswered outcome with the same id, and gives up only when it stops", () => {
    const { core, moveTo, outcomeIds, record, step } = running();
    core.locks.settle(record, "accept", "");
    step(0);
    core.onStreamEnd(1, reset, 0);
    moveTo(2);
    expect([step(0), outcomeIds]).toEqual([
      ["2 fetch 0", "2 accept 0-0"],
      [1, 1],
    ]);
    core.onStreamEnd(2, reset, 30_000);
    step(0, 30_000);
    expect(endOf(record)).toBe("settling");
    core.stop();
    step(0, 60_000);
    expect(endOf(record)).toBe("NETWORK_EXCEPTION");
  });

  it("does not repeat a release that would hit the record's next delivery", () => {
    const { answer, core, record, step } = running();
    core.locks.settle(record, "release", "");
    step(1);
    answer("1 fetch 1", { count: 1 });
    answer("1 release 0-0", { code: "REQUEST_TIMED_OUT" });
    expect(step(0, 1_000)).toEqual(["1 start 0-0"]);
  });

  it("blames no broker for the time in which the process was blocked", () => {
    const { core, lost, step } = running();
    expect(step(0, 25)).toEqual(["1 watch 0"]);
    core.stop();
    core.onBlocked(39_000, 40_000);
    expect([step(0, 40_000), lost]).toEqual([["1 renew 0-0"], []]);
    step(0, 43_000);
    expect(lost).toEqual([0]);
  });
});

it.each([
  [{ limiter: { max: 1, duration: 1_000 } }, /set rateLimit/],
  [{ lockDuration: 60_000 }, /set lockDurationMs/],
  [{ settings: { backoffStrategy: () => 1 } }, /set retry/],
  [{ backoff: { type: "fixed", delay: 60_000 } }, /set retry/],
  [{ groupId: undefined }, /groupId is undefined; expected the share group's id/],
  [{ topics: "emails" }, /topics is "emails"; expected an array/],
  [{ prefetch: -1 }, /prefetch is -1; expected an integer of 0 to 10000/],
  [{ autoOffsetReset: "none" }, /expected one of "earliest", "latest"/],
  [{ deadLetterTopic: "emails" }, /is also in topics/],
])("refuses the options %j", (given, message) => {
  const options = {
    bootstrapServers: "127.0.0.1:1",
    groupId: "mail",
    topics: ["emails"],
    ...given,
  };
  expect(() => new QueueConsumer(options as never)).toThrow(message);
});

describe("a slow link", () => {
  /** Reports a response as arriving for a minute, and returns the calls of that time. */
  function receive({ core, step }: ReturnType<typeof setUp>, wanted: number): string[] {
    const calls: string[] = [];
    for (let nowMs = 250; nowMs <= 60_000; nowMs += 250) {
      core.onReceiving(1, nowMs);
      calls.push(...step(wanted, nowMs));
    }
    return calls;
  }

  it("costs a job no lock time", () => {
    const world = setUp([1, 2]);
    expect(world.step(1)).toEqual(["1 fetch 1"]);
    // The stream stays open, and the credit does not go to the other leader.
    expect(receive(world, 1)).toEqual([]);
    const terms = { count: 1, nowMs: 60_000 };
    expect(world.answer("1 fetch 1", terms).map(endOf)).toEqual(["begun"]);
  });

  it("does not trust a lock that went without renewal for its whole duration", () => {
    const { answer, core, step } = setUp([1]);
    step(1);
    core.onReceiving(1, 20_000);
    const terms = { count: 1, nowMs: 20_000 };
    expect(answer("1 fetch 1", terms).map(endOf)).toEqual(["INVALID_RECORD_STATE"]);
  });

  it("keeps the jobs whose renewals are answered behind other jobs", () => {
    const world = setUp([1]);
    world.step(2);
    const held = world.answer("1 fetch 2", { count: 2, begins: false });
    for (const record of held) world.core.locks.onStartDelayed(record, 10_000);
    expect(receive(world, 3)).toEqual(["1 fetch 1", "1 renew 0-1"]);
    expect(held.map(endOf)).toEqual(["waiting", "waiting"]);
  });

  it("fetches the jobs that a replaced watch has found", () => {
    const { answer, step } = setUp([1]);
    step(2);
    answer("1 fetch 2", { count: 1 });
    expect(step(1)).toContain("1 watch 1");
    step(0, 100);
    expect(step(0, 200)).toEqual(["1 watch 0"]);
    answer("1 watch 1", { readyCount: 1, nowMs: 300 });
    expect(step(1, 400)).toEqual(["1 fetch 1"]);
  });

  it("does not take a distant leader for a stalled one", () => {
    const { answer, step } = setUp([1, 2]);
    step(2);
    for (const call of ["1 fetch 1", "2 fetch 1"]) answer(call, { count: 1, nowMs: 600 });
    expect(step(1, 600)).toContain("1 fetch 1");
    expect(step(1, 1_200)).toEqual([]);
    expect(step(1, 1_700)).toEqual(["2 fetch 1"]);
  });
});
