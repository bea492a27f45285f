import { once } from "node:events";
import { connect, createServer } from "node:http2";
import { expect, onTestFinished, test, vi } from "vitest";
import { keepAlive, PING_PERIOD_MS } from "../../../../src/adapters/peers/keepalive.ts";

test("a session is pinged only while it is silent, and ends when it gives no answer", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect(`http://127.0.0.1:${server.address().port}`).on("error", () => {});
  const [[session]] = await Promise.all([once(server, "session"), once(client, "connect")]);
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const stop = keepAlive(() => [session], 2 * PING_PERIOD_MS);
  onTestFinished(() => {
    stop();
    vi.useRealTimers();
    client.destroy();
    server.close();
  });
  const ping = vi.spyOn(session, "ping");
  for (let left = 5; left > 0; left--) {
    await new Promise((resolve) => client.ping(resolve));
    vi.advanceTimersByTime(PING_PERIOD_MS);
  }
  expect(ping).not.toHaveBeenCalled();

  // No answer can arrive within one turn.
  vi.advanceTimersByTime(2 * PING_PERIOD_MS);
  expect([ping.mock.calls.length, session.destroyed]).toEqual([2, false]);
  vi.advanceTimersByTime(PING_PERIOD_MS);
  expect(session.destroyed).toBe(true);
});
