/** What the listener's options for connections do, as a client of any release sees it. */
import { once } from "node:events";
import { connect } from "node:http2";
import { connect as connectSocket, Socket } from "node:net";
import { getChannelzHandlers } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { WINDOW_BYTES } from "../../../../src/adapters/http2/receive-window.ts";
import { systemClock } from "../../../../src/adapters/system/system-clock.ts";
import { GrpcTransport } from "../../../../src/client/cluster/grpc-transport.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { turnsUntil } from "../../adapters/http2/pair.ts";
import { fakeBroker, openBare, openListener } from "../listener-fixture.ts";

async function bareClient(port: number) {
  const client = connect(`http://127.0.0.1:${port}`).on("error", () => {});
  onTestFinished(() => client.destroy());
  await once(client, "remoteSettings");
  return client;
}

function fake(...toFake: string[]): void {
  vi.useFakeTimers({ toFake });
  onTestFinished(() => void vi.useRealTimers());
}

test("a client that sends much may send much ahead", async () => {
  await using endpoint = await openListener(fakeBroker());
  const client = await bareClient(endpoint.port);
  let largest = 0;
  client.on("remoteSettings", ({ initialWindowSize }) => {
    largest = Math.max(largest, initialWindowSize);
  });
  while (largest < WINDOW_BYTES.most) {
    const call = openBare(client, "/ottla.v1.Admin/Metadata", new Uint8Array(WINDOW_BYTES.most));
    await once(call.end().resume(), "close");
  }
  expect(client.remoteSettings.maxConcurrentStreams).toBe(LIMITS.streamsPerConnectionCount);
  client.destroy();
});

test("a connection without calls is closed after the idle time", async () => {
  await using endpoint = await openListener(fakeBroker());
  fake("setTimeout", "clearTimeout", "Date");
  const client = await bareClient(endpoint.port);
  vi.advanceTimersByTime(LIMITS.connectionIdleMs - 1);
  await new Promise((resolve) => client.ping(resolve));
  expect(client.closed).toBe(false);
  vi.advanceTimersByTime(1);
  await once(client, "goaway");
  vi.useRealTimers();
});

test("a client that stays silent is disconnected, but only after the longest lock", async () => {
  await using endpoint = await openListener(fakeBroker());
  fake("setInterval", "clearInterval");
  const socket = connectSocket(endpoint.port, "127.0.0.1").on("error", () => {});
  await once(socket, "data");
  vi.advanceTimersByTime(90_000);
  // The ping.
  await once(socket, "data");
  vi.advanceTimersByTime(20_000);
  await once(socket, "close");
  expect(vi.getTimerCount()).toBe(0);
});

test("the listener is not listed in channelz", async () => {
  const listed = () =>
    new Promise((resolve) =>
      getChannelzHandlers().GetServers(
        { request: { start_server_id: 0, max_results: 100_000 } },
        (_error, { server }) => resolve(server.length),
      ),
    );
  const before = await listed();
  await using _endpoint = await openListener(fakeBroker());
  expect(await listed()).toBe(before);
});

test("the SDK fetches on another connection than it calls, and closes both", async () => {
  const session = { start: () => {}, stop: () => {}, credit: () => {}, close: () => {} };
  await using endpoint = await openListener(fakeBroker({ openFetch: () => session }));
  const sockets = [];
  const { connect: original } = Socket.prototype;
  const spy = vi.spyOn(Socket.prototype, "connect").mockImplementation(function (...given) {
    sockets.push(this);
    return original.apply(this, given);
  });
  onTestFinished(() => spy.mockRestore());
  const address = { host: "127.0.0.1", port: endpoint.port };
  const connection = new GrpcTransport(systemClock).connect(address);
  const stream = connection.openFetch({ onMessage: () => {}, onEnd: () => {} });
  await connection.ready(120_000);
  const own = sockets.filter(({ remotePort }) => remotePort === endpoint.port);
  expect(own).toHaveLength(2);
  stream.close();
  connection.close();
  await turnsUntil(() => own.every(({ destroyed }) => destroyed));
});
