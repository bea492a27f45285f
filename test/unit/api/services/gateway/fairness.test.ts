/** How clients share the gateway's memory, its filter threads and the event loop. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../../../../src/adapters/system/system-timers.ts";
import { JobQueue } from "../../../../../src/adapters/workers/job-queue.ts";
import { ClientSpeed } from "../../../../../src/api/services/gateway/client-speed.ts";
import { Filters } from "../../../../../src/api/services/gateway/filters/filters.ts";
import { GATEWAY_LIMITS } from "../../../../../src/api/services/gateway/limits.ts";
import { ReadMemory } from "../../../../../src/api/services/gateway/read/read-memory.ts";
import { FairTurns } from "../../../../../src/server/concurrency/fair-turns.ts";
import { runInTurns } from "../../../../../src/server/concurrency/in-turns.ts";
import { RUNAWAY_FILTER } from "../../../../../tools/support/runaway-filter.ts";

const PORTS = {
  timers: systemTimers,
  turns: new FairTurns({ clock: systemClock, timers: systemTimers }),
};
const NEVER = new AbortController().signal;
const value = Buffer.from(`${"a".repeat(60)}!`);
const RECORD = { topic: "t", partition: 0, offset: 0, timestamp: 0, key: null, headers: [], value };

function stoppedClock() {
  const time = { nowMs: 0 };
  const clock = { ...systemClock, monotonicMs: () => time.nowMs };
  return { time, ports: { clock, timers: systemTimers } };
}

describe("jobs", () => {
  test("turns alternate between the owner with the fewest costly jobs and the oldest job", () => {
    const queue = new JobQueue<{ name: string; owner: { caller: string; connection: string } }>();
    for (const name of ["a1", "a1", "b1", "a2", "a1", "a1"]) {
      queue.add({ name, owner: { caller: name.charAt(0), connection: name } });
    }
    queue.charge({ caller: "a", connection: "a1" });
    const order = Array.from({ length: 4 }, () => queue.take()?.name);
    expect(order).toEqual(["b1", "a1", "a2", "a1"]);
  });

  test("a quick filter passes the costly ones of other connections, which end with their clients", async () => {
    const filters = new Filters(PORTS);
    onTestFinished(() => filters.close());
    const match = (filter: string, connection: number, signal = NEVER) =>
      filters.match({ filter, owner: { caller: "anonymous", connection, signal } }, [RECORD]);
    const gone = new AbortController();
    const costly = Array.from({ length: 20 }, (_, at) =>
      match(RUNAWAY_FILTER, at, gone.signal).catch(({ code }) => code),
    );
    expect(await match("true", 20)).toEqual([true]);
    gone.abort();
    const unfinished = (await Promise.all(costly)).filter((code) => code !== "INVALID_REQUEST");
    expect(unfinished.length).toBeGreaterThan(10);
    expect(new Set(unfinished)).toEqual(new Set(["THROTTLING_QUOTA_EXCEEDED"]));
  });

  test.each(["text", "bytes(text)"])(
    "a filter that doubles %s beyond its memory ends only its worker",
    async (seed) => {
      const filters = new Filters(PORTS);
      onTestFinished(() => filters.close());
      const owner = { caller: "", connection: 0 };
      const filter = `[${seed}]${".map(a, a + a)".repeat(23)}.all(a, string(a).contains("?"))`;
      await expect(filters.match({ filter, owner }, [RECORD])).rejects.toThrow("simplify");
      expect(await filters.match({ filter: "true", owner }, [RECORD])).toEqual([true]);
    },
  );
});

test("requests that have used up a turn of the event loop continue one in each turn", async () => {
  const { ports, time } = stoppedClock();
  const shared = { turns: new FairTurns(ports) };
  let turn = 0;
  const turns: number[] = [];
  function* work() {
    for (const _step of [1, 2]) {
      time.nowMs += 100;
      turns.push(turn);
      yield;
    }
  }
  const count = async (): Promise<void> => {
    for (; turns.length < 6; turn++) await systemTimers.yield();
  };
  await Promise.all([count(), ...[1, 2, 3].map(() => runInTurns(shared, work()))]);
  expect(new Set(turns).size).toBe(6);
});

describe("the memory of readers", () => {
  function setUp() {
    const { ports, time } = stoppedClock();
    const limits = { readersBytes: 100, readersMostBytes: 300, smallReaderBytes: 10 };
    const memory = new ReadMemory(ports, limits);
    const reader = (bytes: number) => {
      const cutOff = vi.fn();
      const client = new ClientSpeed(ports.clock, cutOff);
      const share = memory.open(client);
      expect(share.tryAdd("records", bytes)).toBe(true);
      return { client, cutOff, share };
    };
    return { memory, reader, time };
  }

  test("beyond the limit, one reader and small readers go on, and the others wait", async () => {
    const { memory, reader } = setUp();
    const [full, favored, small] = [reader(100), reader(50), reader(10)];
    expect(favored.share.tryAdd("batch", 20)).toBe(true);
    expect(small.share.tryAdd("batch", 1)).toBe(false);
    const adding = small.share.add("batch", 1, NEVER);
    full.share.delivered();
    await adding;
    for (const { share } of [full, favored, small]) share.end();
    expect(memory.pool.held).toBe(0);
  });

  test("a stalled client gives way, and one that keeps reading does not", () => {
    const { reader, time } = setUp();
    const [reading, stalled] = [reader(50), reader(50)];
    void stalled.client.waitFor(new Promise(() => {}));
    time.nowMs += GATEWAY_LIMITS.stalledMs;
    void reading.client.waitFor(new Promise(() => {}));
    reader(50);
    expect(stalled.cutOff).toHaveBeenCalledOnce();
    expect(stalled.share.signal.reason).toMatchObject({ code: "THROTTLING_QUOTA_EXCEEDED" });
    expect(reading.cutOff).not.toHaveBeenCalled();
  });

  test("at the hard limit, a reader that waits gives way to a new one", async () => {
    const { reader } = setUp();
    const [, , waiting, arriving] = [reader(100), reader(50), reader(1), reader(1)];
    waiting.share.set("fetched", 100);
    const adding = waiting.share.add("records", 100, NEVER);
    arriving.share.set("fetched", 100);
    await expect(adding).rejects.toMatchObject({ code: "THROTTLING_QUOTA_EXCEEDED" });
    expect(arriving.share.held("fetched")).toBe(100);
  });

  test("a reader is refused after a long wait, or for bytes that arrive beyond the hard limit", async () => {
    const { memory, reader, time } = setUp();
    const [, , waiting, receiving] = [reader(100), reader(100), reader(1), reader(1)];
    receiving.share.set("fetched", 200);
    expect(receiving.share.signal.reason).toMatchObject({ retriable: true });
    expect(memory.pool.held).toBe(201);
    const adding = waiting.share.add("batch", 50, NEVER);
    time.nowMs += GATEWAY_LIMITS.memoryWaitMs;
    await expect(adding).rejects.toMatchObject({ code: "THROTTLING_QUOTA_EXCEEDED" });
  });
});
