import { once } from "node:events";
import type { Http2Server } from "node:http2";
import { type AddressInfo, connect, createServer } from "node:net";
import { Server } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { type Acceptor, closeServer, listenOn } from "../../../../src/adapters/grpc/listener.ts";

test("a server closes just after one of its connections has failed", async () => {
  const server = new Server({ "grpc.enable_channelz": 0 });
  const port = await listenOn(server, { host: "127.0.0.1", port: 0 });
  const { http2Servers } = server as unknown as { http2Servers: Map<Http2Server, unknown> };
  const client = connect(port, "127.0.0.1");
  client.on("error", () => undefined).resume();
  const [session] = await once([...http2Servers.keys()][0]!, "session");
  session.destroy();
  await closeServer(server);
  expect(http2Servers.size).toBe(0);
});

const injecting: Acceptor = {
  async listen(address, onAccepted) {
    const listener = createServer(onAccepted).listen(address);
    await once(listener, "listening");
    return { port: (listener.address() as AddressInfo).port, close: () => listener.close() };
  },
};

test.each([
  ["its own port", undefined],
  ["an acceptor", injecting],
])("a server with %s closes although a frozen client stays connected", async (_, acceptor) => {
  const server = new Server({ "grpc.enable_channelz": 0 });
  const port = await listenOn(server, { host: "127.0.0.1", port: 0 }, { tls: acceptor });
  const { http2Servers } = server as unknown as { http2Servers: Map<Http2Server, unknown> };
  const client = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
  onTestFinished(() => void client.destroy());
  client.on("error", () => undefined);
  const [socket] = await once([...http2Servers.keys()][0]!, "connection");
  await closeServer(server);
  expect(socket.destroyed).toBe(true);
});
