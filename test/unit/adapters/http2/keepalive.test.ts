import { EventEmitter } from "node:events";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { keepAlive } from "../../../../src/adapters/http2/keepalive.ts";
import { sessionPair, turnsUntil } from "./pair.ts";

const TIMING = { checkMs: 1_000, idleMs: 2_000, timeoutMs: 3_000 };

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] }));
afterEach(() => void vi.useRealTimers());

test("a session is pinged only while it is silent, and ends when it gives no answer", async () => {
  const { roundTrip, session, socket } = await sessionPair();
  keepAlive(session, socket, TIMING);
  const ping = vi.spyOn(session, "ping");
  for (let left = 9; left > 0; left--) {
    await roundTrip();
    vi.advanceTimersByTime(TIMING.checkMs);
  }
  expect(ping).not.toHaveBeenCalled();

  // No answer can arrive within one turn.
  vi.advanceTimersByTime(TIMING.idleMs + TIMING.timeoutMs - TIMING.checkMs);
  expect([ping.mock.calls.length, socket.destroyed]).toEqual([1, false]);
  vi.advanceTimersByTime(TIMING.checkMs);
  expect(socket.destroyed).toBe(true);
  await turnsUntil(() => session.destroyed && vi.getTimerCount() === 0);
});

test("arriving data keeps a session whose pings get no answer, and the sender is pinged", async () => {
  const { client, session, socket } = await sessionPair();
  session.on("stream", (stream) => stream.on("error", () => {}));
  const upload = client.request({ ":method": "POST" }).on("error", () => {});
  const ping = vi.spyOn(session, "ping").mockReturnValue(true);
  keepAlive(session, socket, TIMING);
  for (let left = 20; left > 0; left--) {
    const { bytesRead } = socket;
    upload.write("x");
    await turnsUntil(() => socket.bytesRead > bytesRead);
    vi.advanceTimersByTime(TIMING.checkMs);
  }
  expect([ping.mock.calls.length, socket.destroyed]).toEqual([20, false]);
  socket.emit("close");
});

test.each([
  ["TCP", (tcp) => tcp],
  ["TLS", (tcp) => ({ writeQueueSize: 1, _parent: tcp })],
])("an unfinished write keeps a %s session only while it advances", (_, handleOf) => {
  const tcp = { writeQueueSize: 1_000 };
  const socket = Object.assign(new EventEmitter(), { _handle: handleOf(tcp), destroy: vi.fn() });
  keepAlive({ ping: () => true }, socket, TIMING);
  for (; tcp.writeQueueSize > 900; tcp.writeQueueSize--) vi.advanceTimersByTime(TIMING.checkMs);
  expect(socket.destroy).not.toHaveBeenCalled();
  vi.advanceTimersByTime(TIMING.checkMs + TIMING.idleMs + TIMING.timeoutMs);
  expect(socket.destroy).toHaveBeenCalled();
  socket.emit("close");
});

test("connections share one timer, which ends with the last of them", () => {
  const sockets = [new EventEmitter(), new EventEmitter()];
  for (const socket of sockets) keepAlive({ ping: () => true }, socket, TIMING);
  const counts = sockets.map((socket) => {
    const count = vi.getTimerCount();
    socket.emit("close");
    return count;
  });
  expect([...counts, vi.getTimerCount()]).toEqual([1, 1, 0]);
});

test("Node still reports the bytes of an unfinished write", async () => {
  const { client, session, socket } = await sessionPair();
  const size = 64 * 1024 * 1024;
  client.setLocalWindowSize(size);
  await new Promise((resolve) => client.settings({ initialWindowSize: size }, resolve));
  session.on("stream", (stream) => {
    stream.on("error", () => {}).respond();
    stream.end(Buffer.alloc(size));
  });
  const download = client.request().on("error", () => {});
  await turnsUntil(() => socket._handle.writeQueueSize > 0 || download.readableLength === size);
  expect(socket._handle.writeQueueSize).toBeGreaterThan(0);
});
