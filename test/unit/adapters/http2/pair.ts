import { once } from "node:events";
import { connect, createServer, type ServerHttp2Session } from "node:http2";
import { type AddressInfo, connect as connectSocket, type Socket } from "node:net";
import { onTestFinished } from "vitest";

/** The two ends of an HTTP/2 connection on loopback. */
export async function sessionPair() {
  const server = createServer({ maxSessionMemory: 1_000 }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const clientSocket = connectSocket((server.address() as AddressInfo).port, "127.0.0.1");
  const options = { createConnection: () => clientSocket, maxSessionMemory: 1_000 };
  const client = connect("http://test", options).on("error", () => {});
  const [[socket], [session]] = await Promise.all([
    once(server, "connection"),
    once(server, "session"),
    once(client, "localSettings"),
  ]);
  onTestFinished(() => {
    clientSocket.destroy();
    socket.destroy();
    server.close();
  });
  const roundTrip = () => new Promise((resolve) => client.ping(resolve));
  await roundTrip();
  return { client, roundTrip, session: session as ServerHttp2Session, socket: socket as Socket };
}

/** Waits without a timer, so that it works with fake ones. */
export async function turnsUntil(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise(setImmediate);
}
