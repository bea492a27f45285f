import { afterEach, beforeEach, expect, test } from "vitest";
import { CleanerPace } from "../../../../src/server/storage/cleaner/pace.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";

let memory: MemoryPorts;
beforeEach(() => {
  memory = createMemoryPorts();
});
afterEach(() => memory.dispose());

test("the log cleaner moves no more bytes than it may, and as many once it may more", async () => {
  const { clock, timers } = memory.ports;
  let bytesPerSecond = 1_000;
  const pace = new CleanerPace({ clock, timers, bytesPerSecond: () => bytesPerSecond });
  const { signal } = new AbortController();
  const secondsFor = async (bytes: number): Promise<number> => {
    const beganMs = clock.monotonicMs();
    for (let moved = 0; moved < bytes; moved += 100) await pace.moved(100, signal);
    return (clock.monotonicMs() - beganMs) / 1_000;
  };
  expect(await secondsFor(60_000)).toBeCloseTo(60, 0);
  bytesPerSecond = 10_000;
  expect(await secondsFor(60_000)).toBeCloseTo(6, 0);
});

test("what was moved before is due by what is allowed now", async () => {
  const { clock, timers } = memory.ports;
  let bytesPerSecond = 1;
  const pace = new CleanerPace({ clock, timers, bytesPerSecond: () => bytesPerSecond });
  const moved = pace.moved(1_000_000, new AbortController().signal);
  await timers.sleep(5_000);
  bytesPerSecond = 1_000_000;
  const beganMs = clock.monotonicMs();
  await moved;
  expect(clock.monotonicMs() - beganMs).toBeLessThan(3_000);
});
