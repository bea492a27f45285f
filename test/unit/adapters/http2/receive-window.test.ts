import * as fc from "fast-check";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  ReceiveWindow,
  WINDOW_BYTES,
  WindowBudget,
} from "../../../../src/adapters/http2/receive-window.ts";
import { sessionPair, turnsUntil } from "./pair.ts";

const MIB = 1024 * 1024;

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

async function uploads(budget?: WindowBudget, roundTripMs = 0) {
  const { client, roundTrip, session } = await sessionPair();
  vi.spyOn(session, "ping").mockImplementationOnce((done) => done(null, roundTripMs));
  const settings = session.settings.bind(session);
  session.settings = (values, done) => settings(values, () => done(null, values, roundTripMs));
  const window = new ReceiveWindow(session, budget);
  const served = [];
  let [sentBytes, readBytes] = [0, 0];
  session.on("stream", (stream) => {
    window.watch(stream);
    served.push(stream.on("error", () => {}).on("data", ({ length }) => (readBytes += length)));
  });
  const open = () => client.request({ ":method": "POST" }).on("error", () => {});
  const first = open();
  const write = (bytes: number): void => {
    sentBytes += bytes;
    first.write(Buffer.alloc(bytes));
  };
  const arrived = () => turnsUntil(() => readBytes === sentBytes);
  /** The window as the sender knows it. */
  const size = async () => {
    await turnsUntil(() => !session.pendingSettingsAck);
    await roundTrip();
    return client.remoteSettings.initialWindowSize;
  };
  const send = (bytes: number) => {
    write(bytes);
    return arrived();
  };
  return { arrived, client, open, send, served, session, size, write };
}

test("the window grows up to its limit, and shrinks again when the sender rests", async () => {
  const { send, size } = await uploads();
  await send(10_000);
  expect(await size()).toBe(WINDOW_BYTES.least);
  await send(2 * WINDOW_BYTES.most);
  expect(await size()).toBe(WINDOW_BYTES.most);
  vi.advanceTimersByTime(2_000);
  expect(await size()).toBe(WINDOW_BYTES.least);
  expect(vi.getTimerCount()).toBe(0);
});

test("a link that turns slow gets a window of one second", async () => {
  const { send, size } = await uploads();
  await send(2 * WINDOW_BYTES.most);
  for (let left = 6; left > 0; left--) {
    await send(100_000);
    vi.advanceTimersByTime(500);
  }
  expect(await size()).toBe(200_000);
});

test("no change of the window stalls a stream, whether it is read or paused", async () => {
  const step = fc.record({
    bytes: fc.integer({ min: 1, max: 2 * MIB }),
    turnsCount: fc.nat(6),
    restMs: fc.constantFrom(0, 500, 2_000),
    isPaused: fc.boolean(),
  });
  const { arrived, send, served, session, write } = await uploads();
  await send(1);
  for (const { bytes, isPaused, restMs, turnsCount } of await fc.sample(step, {
    seed: 3,
    numRuns: 80,
  })) {
    if (isPaused) served[0].pause();
    write(bytes);
    for (let left = turnsCount; left > 0; left--) await new Promise(setImmediate);
    vi.advanceTimersByTime(restMs);
    for (let left = turnsCount; left > 0; left--) await new Promise(setImmediate);
    served[0].resume();
    await arrived();
  }
  expect(session.destroyed).toBe(false);
});

test("the streams of a connection share its part of the budget", async () => {
  const { open, send, served, size } = await uploads(new WindowBudget(() => MIB));
  await send(4 * MIB);
  expect(await size()).toBe(WINDOW_BYTES.least + MIB);
  for (let left = 3; left > 0; left--) open();
  await turnsUntil(() => served.length === 4);
  vi.advanceTimersByTime(500);
  expect(await size()).toBe(WINDOW_BYTES.least + MIB / 4);
});

test("a closed connection gives its part back", async () => {
  const budget = new WindowBudget(() => MIB);
  const [first, second] = [await uploads(budget), await uploads(budget)];
  await first.send(4 * MIB);
  await second.send(4 * MIB);
  expect(await second.size()).toBe(WINDOW_BYTES.least);
  first.client.destroy();
  await new Promise((resolve) => first.session.once("close", resolve));
  vi.advanceTimersByTime(500);
  expect(await second.size()).toBe(WINDOW_BYTES.least + MIB);
});

test("on a very long link, bytes are counted for several round trips", async () => {
  const { send, size } = await uploads(undefined, 1_000);
  for (let left = 6; left > 0; left--) {
    await send(100_000);
    vi.advanceTimersByTime(500);
  }
  expect(await size()).toBe(600_000);
});

test("grants never exceed the budget, and a window that wants little gets all of it", async () => {
  const wishes = fc.array(fc.integer({ min: 1, max: 8_000 }), { minLength: 1, maxLength: 20 });
  const property = fc.property(wishes, (wanted) => {
    const budget = new WindowBudget(() => 10_000);
    const windows = wanted.map((wantedBytes) => ({ wantedBytes, grantedBytes: 0 }));
    const sum = (key) => windows.reduce((bytes, one) => bytes + one[key], 0);
    for (let round = 0; round < 20; round++) {
      for (const window of windows) {
        window.grantedBytes = budget.grant(window, window.wantedBytes);
        expect(sum("grantedBytes")).toBeLessThanOrEqual(10_000);
      }
    }
    const equalBytes = Math.floor(10_000 / windows.length);
    for (const { grantedBytes, wantedBytes } of windows) {
      expect(grantedBytes).toBeGreaterThanOrEqual(Math.min(wantedBytes, equalBytes));
    }
    const usableBytes = Math.min(10_000, sum("wantedBytes"));
    expect(sum("grantedBytes")).toBeGreaterThanOrEqual(usableBytes - windows.length);
  });
  await fc.assert(property, { seed: 5, numRuns: 500 });
});
