/** Each option that the client passes to grpc-js is tested by its effect. */
import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer, type Server } from "node:net";
import { credentials, getChannelzHandlers, status } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { DialingClient } from "../../../../src/adapters/http2/dialing-client.ts";
import { WINDOW_BYTES } from "../../../../src/adapters/http2/receive-window.ts";
import { DIAL_TIMEOUT_MS } from "../../../../src/adapters/system/dial.ts";
import { turnsUntil } from "./pair.ts";

const MIB = 1024 * 1024;
const identity = (bytes: Buffer): Buffer => bytes;

async function portOf(server: Server): Promise<number> {
  server.on("connection", (socket) => onTestFinished(() => void socket.destroy()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Answers each call with a message of `answerBytes`. */
async function serve(answerBytes = 1) {
  const [sessions, requests] = [[], []];
  const server = createHttp2Server({ maxSessionMemory: 100 });
  server.on("session", (session) => sessions.push(session));
  server.on("stream", (stream, headers) => {
    requests.push(headers);
    stream.resume().on("error", () => {});
    if (headers[":path"] === "/test/Refuse") return stream.close(7);
    stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 }));
    const message = Buffer.alloc(5 + answerBytes);
    message.writeUInt32BE(answerBytes, 1);
    stream.end(message);
  });
  return { port: await portOf(server), requests, sessions };
}

function open(port: number, options = {}) {
  const client = new DialingClient(
    { host: "127.0.0.1", port },
    {
      credentials: credentials.createInsecure(),
      maxMessageBytes: 6 * MIB,
      backoff: { minMs: 50, maxMs: 100 },
      keepalive: { checkMs: 60_000, idleMs: 60_000, timeoutMs: 60_000 },
      ...options,
    },
  );
  onTestFinished(() => client.close());
  const call = (bytes = 1, path = "/test/Call") =>
    new Promise<number>((resolve, reject) =>
      client.makeUnaryRequest(path, identity, identity, Buffer.alloc(bytes), (error, answer) =>
        error ? reject(error) : resolve(answer.length),
      ),
    );
  return { call, client };
}

function fakeTimeouts(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
}

test("a call names its host, and goes there although a proxy is configured", async () => {
  const { port, requests } = await serve();
  vi.stubEnv("grpc_proxy", "http://proxy.invalid:1");
  vi.stubEnv("no_grpc_proxy", "nothing.invalid");
  onTestFinished(() => void vi.unstubAllEnvs());
  await open(port).call();
  expect(requests[0][":authority"]).toBe(`127.0.0.1:${port}`);
});

test("each client has its own connection, which closes with it", async () => {
  const { port, sessions } = await serve();
  const shared = { credentials: credentials.createInsecure() };
  const [first, second] = [open(port, shared), open(port, shared)];
  await first.call();
  await second.call();
  first.client.close();
  await expect.poll(() => sessions.map(({ destroyed }) => destroyed)).toEqual([true, false]);
});

test("the message limit replaces gRPC's 4 MiB, in both directions", async () => {
  const exhausted = { code: status.RESOURCE_EXHAUSTED };
  const { call } = open((await serve(6 * MIB)).port);
  expect(await call()).toBe(6 * MIB);
  await expect(call(6 * MIB + 1)).rejects.toMatchObject(exhausted);
  await expect(open((await serve(6 * MIB + 1)).port).call()).rejects.toMatchObject(exhausted);
});

test("a refused stream is not sent again", async () => {
  const { port, requests } = await serve();
  await expect(open(port).call(1, "/test/Refuse")).rejects.toThrow();
  expect(requests).toHaveLength(1);
});

test("a client is not listed in channelz", async () => {
  const { client } = open((await serve()).port);
  const request = { channel_id: client.getChannel().getChannelzRef().id };
  const error = await new Promise((done) => getChannelzHandlers().GetChannel({ request }, done));
  expect(error).toMatchObject({ code: status.NOT_FOUND });
});

test("the window grows with what the client receives", async () => {
  const { port, sessions } = await serve(6 * MIB);
  fakeTimeouts();
  await open(port).call();
  expect(sessions[0].remoteSettings.initialWindowSize).toBeGreaterThan(16 * WINDOW_BYTES.least);
});

test("attempts follow each other within the longest backoff", async () => {
  let attemptsCount = 0;
  const port = await portOf(createServer((socket) => socket.destroy(void attemptsCount++)));
  const timers = vi.spyOn(globalThis, "setTimeout");
  onTestFinished(() => timers.mockRestore());
  const { call } = open(port, { backoff: { minMs: 10, maxMs: 20 } });
  await expect(call()).rejects.toThrow();
  await turnsUntil(() => attemptsCount >= 12);
  // gRPC's own backoff starts at a second, and would have passed 500 ms without its limit.
  const delays = timers.mock.calls.map(([, delayMs]) => delayMs);
  expect(delays.filter((delayMs) => delayMs > 500 && delayMs < 1_000)).toEqual([]);
  expect(delays.filter((delayMs) => delayMs <= 24).length).toBeGreaterThanOrEqual(11);
});

test("a server that stays silent fails the call at the deadline, and is dialled again", async () => {
  const server = createServer((socket) => socket.resume().on("error", () => {}));
  const port = await portOf(server);
  fakeTimeouts();
  const { call, client } = open(port);
  const failed = expect(call()).rejects.toThrow("accepted the connection, but stays silent");
  const [first] = await once(server, "connection");
  await once(first, "data");
  const again = once(server, "connection");
  await Promise.all([once(first, "close"), vi.advanceTimersByTimeAsync(DIAL_TIMEOUT_MS), failed]);
  const [second] = await again;
  client.close();
  await once(second, "close");
});

test("a server that falls silent after its greeting fails the call", async () => {
  const settings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
  const server = createServer((socket) => void socket.on("error", () => {}).write(settings));
  const keepalive = { checkMs: 10, idleMs: 10, timeoutMs: 20 };
  await expect(open(await portOf(server), { keepalive }).call()).rejects.toMatchObject({
    code: status.UNAVAILABLE,
    details: "the peer has been silent for 30 ms",
  });
});
