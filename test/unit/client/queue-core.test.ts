/** The queue consumer's credit, locks and acknowledgements, and its option checks. */
import { describe, expect, it } from "vitest";
import { QueueConsumer } from "../../../src/client/index.ts";
import type { HeldRecord } from "../../../src/client/queue/core/held-record.ts";
import { QueueCore } from "../../../src/client/queue/core/queue-core.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";

/** A core with one partition at each leader. A partition has the number of its leader. */
function setUp(leaders: readonly number[]) {
  let sent: string[] = [];
  const ids = new Map<string, number>();
  const lost: number[] = [];
  const core = new QueueCore(
    { maxProcessingMs: 60_000, requestTimeoutMs: 30_000 },
    {
      send: (broker, calls) => {
        for (const call of calls) {
          let text = `${broker} stop`;
          if ("fetch" in call) {
            text = `${broker} ${call.fetch.maxWaitMs > 0 ? "wait" : "fetch"} ${call.fetch.maxRecords}`;
          } else if ("acknowledge" in call) {
            const ranges = call.acknowledge.partitions.flatMap((each) => each.ranges);
            const names = ["", "accept", "release", "reject", "renew"];
            text = `${broker} ${ranges.map((each) => `${names[each.type]} ${each.firstOffset}-${each.lastOffset}`)}`;
          }
          sent.push(text);
          ids.set(text, call.correlationId);
        }
      },
      closeStream: () => undefined,
      refreshMetadata: () => undefined,
      onFatal: () => undefined,
      onLost: ({ offset }) => lost.push(offset),
      onEnded: () => undefined,
    },
  );
  core.assign(leaders.map((leader) => ({ topic: "t", topicId: "id", partition: leader, leader })));
  const step = (wanted: number, nowMs = 0): string[] => {
    sent = [];
    core.step(wanted, nowMs);
    return sent;
  };
  /** Answers the call with this text, and begins the records that it acquires. */
  const answer = (call: string, { count = 0, code = "", deliveryCount = 1, nowMs = 0 } = {}) => {
    const broker = Number.parseInt(call, 10);
    const partition = {
      topicId: "id",
      partition: broker,
      error: code === "" ? null : { code, message: code, field: "", retriable: false },
      leader: null,
      batches: [],
      acquired: count === 0 ? [] : [{ firstOffset: 0, lastOffset: count - 1, deliveryCount }],
    };
    const response = {
      correlationId: ids.get(call)!,
      lockDurationMs: 10_000,
      deliveryCountLimit: 5,
      keepsDelays: false,
    };
    const acquired = core.onResponse(broker, { ...response, partitions: [partition] }, nowMs);
    const records = acquired.flatMap((each) => each.records);
    for (const record of records) core.locks.begin(record, nowMs);
    return records;
  };
  return { answer, core, lost, step };
}

const endOf = ({ error, state }: HeldRecord) => error?.code ?? state;

describe("credit", () => {
  it("is shared among leaders with a backlog, which take turns", () => {
    const { answer, step } = setUp([1, 2, 3]);
    expect(step(2)).toEqual(["1 fetch 1", "2 fetch 1"]);
    answer("1 fetch 1", { count: 1 });
    expect(step(1)).toEqual([]);
    expect(step(2)).toEqual(["3 fetch 1"]);
  });

  it("is withdrawn from an idle leader when every handler is busy", () => {
    const { answer, step } = setUp([1, 2]);
    step(1);
    answer("1 fetch 1");
    expect(step(1)).toEqual(["2 fetch 1", "1 wait 1"]);
    answer("2 fetch 1", { count: 1 });
    expect(step(0)).toEqual(["1 stop"]);
  });

  it("moves on from a leader that does not answer", () => {
    const { step } = setUp([1, 2]);
    expect(step(1)).toEqual(["1 fetch 1"]);
    expect(step(1, 500)).toEqual(["2 fetch 1"]);
  });

  it("is withheld for a second beside a record on its last delivery", () => {
    const { answer, step } = setUp([1]);
    step(8);
    answer("1 fetch 8", { count: 1, deliveryCount: 5 });
    expect(step(7, 999)).toEqual([]);
    expect(step(7, 1_000)).toEqual(["1 wait 1"]);
  });
});

describe("locks", () => {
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

  it("keeps the lock for a delay that the broker cannot keep, also when the handler returns", () => {
    const { answer, core, step } = setUp([1]);
    step(1);
    const [record] = answer("1 fetch 1", { count: 1 });
    core.locks.releaseAfter(record!, "later", 3_000, 0);
    core.locks.settle(record!, "accept", "");
    expect([step(0, 2_999), step(0, 3_000)]).toEqual([[], ["1 release 0-0"]]);
  });

  it("renews at half time, and keeps a lock whose renewal was refused until it expires", () => {
    const { answer, lost, step } = setUp([1]);
    step(1);
    answer("1 fetch 1", { count: 1 });
    expect(step(0, 4_999)).toEqual([]);
    expect(step(0, 5_000)).toEqual(["1 renew 0-0"]);
    answer("1 renew 0-0", { nowMs: 5_100 });
    expect(step(0, 10_000)).toEqual(["1 renew 0-0"]);
    answer("1 renew 0-0", { code: "INVALID_RECORD_STATE", nowMs: 10_100 });
    expect([step(0, 14_999), lost]).toEqual([[], []]);
    expect([step(0, 15_000), lost]).toEqual([[], [0]]);
  });

  it("stops waiting for a silent broker soon after its partitions have moved", () => {
    const { answer, core, step } = setUp([1]);
    step(1);
    const [record] = answer("1 fetch 1", { count: 1 });
    core.locks.settle(record!, "accept", "");
    step(0);
    step(0, 4_000);
    expect(endOf(record!)).toBe("settling");
    core.assign([{ topic: "t", topicId: "id", partition: 1, leader: 2 }]);
    step(0, 4_000);
    expect(endOf(record!)).toBe("REQUEST_TIMED_OUT");
  });

  it("loses the records of a stream that ends, and sends no outcome on the next one", () => {
    const { answer, core, lost, step } = setUp([1]);
    step(3);
    const records = answer("1 fetch 3", { count: 3 });
    core.locks.settle(records[0]!, "accept", "");
    step(0);
    core.locks.settle(records[1]!, "accept", "");
    core.onStreamEnd(1, new OttlaError("NETWORK_EXCEPTION", "reset"), 0);
    expect(records.map(endOf)).toEqual(Array(3).fill("NETWORK_EXCEPTION"));
    expect([step(1, 100), lost, core.locks.count]).toEqual([["1 fetch 1"], [2], 0]);
  });
});

it.each([
  [{ groupId: undefined }, /groupId is undefined; expected the share group's id/],
  [{ topics: "emails" }, /topics is "emails"; expected an array/],
  [{ prefetch: -1 }, /prefetch is -1; expected an integer of 0 to 10000/],
  [{ autoOffsetReset: "none" }, /expected one of "earliest", "latest"/],
  [{ deadLetterTopic: "emails" }, /is also in topics/],
  [{ fromBeginning: true }, /set autoOffsetReset: "earliest"/],
])("refuses the options %j", (given, message) => {
  const options = {
    bootstrapServers: "127.0.0.1:1",
    groupId: "mail",
    topics: ["emails"],
    ...given,
  };
  expect(() => new QueueConsumer(options as never)).toThrow(message);
});
