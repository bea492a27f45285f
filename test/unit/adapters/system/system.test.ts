import { getEventListeners } from "node:events";
import { afterEach, describe, expect, test, vi } from "vitest";
import { createNodePorts } from "../../../../src/adapters/node-ports.ts";
import { systemTimers } from "../../../../src/adapters/system/system-timers.ts";

describe("Node's timers", () => {
  afterEach(() => {
    vi.useRealTimers();
  });

  test.each([-1, Number.NaN])("refuse %d ms", (delayMs) => {
    expect(() => systemTimers.after(delayMs, () => {})).toThrow("delay");
    expect(() => systemTimers.every(delayMs, () => {})).toThrow("delay");
  });

  // Node holds 24.8 days, and fires a longer timer at once.
  test("run after a hundred days, and every hundred days", () => {
    vi.useFakeTimers();
    const days = (count: number): number => count * 86_400_000;
    const runs: string[] = [];
    systemTimers.after(days(100), () => runs.push("once"));
    const often = systemTimers.every(days(100), () => runs.push("often"));
    vi.advanceTimersByTime(days(100) - 1);
    expect(runs).toEqual([]);
    vi.advanceTimersByTime(1);
    expect(runs).toEqual(["once", "often"]);
    vi.advanceTimersByTime(days(100));
    expect(runs).toEqual(["once", "often", "often"]);
    often.cancel();
    expect(vi.getTimerCount()).toBe(0);
  });

  // Node warns of a leak above ten listeners, and a client has one sleep for each lost broker.
  test("sleeps share one listener on their signal, and remove it", async () => {
    const stop = new AbortController();
    const sleeps = (delayMs) =>
      Array.from({ length: 20 }, () => systemTimers.sleep(delayMs, stop.signal));
    const short = sleeps(1);
    expect(getEventListeners(stop.signal, "abort")).toHaveLength(1);
    await Promise.all(short);
    expect(getEventListeners(stop.signal, "abort")).toEqual([]);

    const long = sleeps(3_600_000);
    await systemTimers.sleep(1, stop.signal);
    stop.abort();
    const codes = [...long, ...sleeps(1)].map((sleep) => sleep.catch(({ code }) => code));
    expect(await Promise.all(codes)).toEqual(Array(40).fill("ABORTED"));
  });
});

describe("the ports of a broker process", () => {
  test("log what is fatal before the process is ended", () => {
    const order: string[] = [];
    const ports = createNodePorts({
      brokerId: 4,
      log: { destination: { write: (line) => order.push(line) } },
      onFatal: (reason) => order.push(`ended: ${reason}`),
    });
    ports.fatal("the metadata log cannot be written", new Error("EIO"));
    expect(order).toHaveLength(2);
    expect(JSON.parse(order[0] as string)).toMatchObject({
      level: "error",
      nodeId: 4,
      reason: "the metadata log cannot be written",
      cause: { message: "EIO" },
    });
    expect(order[1]).toBe("ended: the metadata log cannot be written");
  });
});
