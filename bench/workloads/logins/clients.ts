/** The process of one reconnect storm. Each client tries until it has logged in, and stays connected. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, createSecureContext } from "node:tls";
import { SocketStream } from "../../../src/adapters/network/node-byte-streams.ts";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../../src/adapters/system/system-timers.ts";
import { text, utf8 } from "../../../src/core/base/bytes.ts";
import { KafkaConnection } from "../../../src/mirror/source/kafka-connection.ts";
import { metadataRequest, Session } from "../../../src/mirror/source/session.ts";
import { scramClientFinal } from "../../../tools/support/scram-client.ts";
import { connectLight } from "./light-tls.ts";

export interface Storm {
  readonly protocol: "Kafka" | "gRPC" | "HTTP";
  readonly port: number;
  /** Node's TLS with this authority in PEM, or the client of `light-tls.ts`. */
  readonly tls: { readonly ca: string } | "light";
  readonly auth: { readonly username: string; readonly password: string };
  readonly clientsCount: number;
}

export interface StormResult {
  readonly perSecond: number;
  readonly retriesCount: number;
}

const HOST = "127.0.0.1";
/** Faster than a broker logs clients in, so that a small storm measures the broker too. */
const ARRIVALS_PER_SECOND = 2_500;
const ATTEMPT_MS = 10_000;
const BACKOFF_MS = 1_000;
const STORM_MS = 40_000;

const [storm] = (await once(process, "message")) as [Storm];
const { username, password } = storm.auth;
const authorization = `Basic ${btoa(`${username}:${password}`)}`;
const alpn = storm.protocol === "gRPC" ? "h2" : undefined;
const nodeTls = storm.tls !== "light" && {
  secureContext: createSecureContext(storm.tls),
  ...(alpn && { ALPNProtocols: [alpn] }),
};

async function overKafka(socket: Socket): Promise<void> {
  const connection = new KafkaConnection(new SocketStream(socket), systemTimers, "storm");
  const session = new Session(connection, systemClock, ATTEMPT_MS);
  const mechanism = "SCRAM-SHA-512";
  await session.negotiate();
  await session.logIn({
    mechanism,
    run: async (exchange) => {
      const bare = `n=${username},r=${randomUUID()}`;
      const serverFirst = text(await exchange(utf8(`n,,${bare}`)));
      await exchange(utf8(scramClientFinal({ mechanism, password, bare, serverFirst })));
    },
  });
  await session.ask("Metadata", () => metadataRequest([]));
}

async function overGrpc(socket: Socket): Promise<void> {
  const session = connectHttp2(`http://${HOST}`, { createConnection: () => socket });
  session.on("error", () => socket.destroy());
  const call = session.request({
    ":method": "POST",
    ":path": "/ottla.v1.Admin/Metadata",
    "content-type": "application/grpc",
    authorization,
  });
  const emptyMessage = Buffer.alloc(5);
  const [headers] = await once(call.end(emptyMessage).resume(), "response");
  call.on("error", () => socket.destroy());
  // Only a failed call has its status in the first headers.
  if ("grpc-status" in headers) throw new Error(headers["grpc-message"]);
}

async function overHttp(socket: Socket): Promise<void> {
  const headers = { authorization, connection: "keep-alive" };
  const request = get({ path: "/api/v1/topics", headers, createConnection: () => socket });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  if (response.resume().statusCode !== 200) throw new Error(response.statusMessage);
}

/** Resolves with whether the client has logged in. */
function attempt(): Promise<boolean> {
  const logIn = { Kafka: overKafka, gRPC: overGrpc, HTTP: overHttp }[storm.protocol];
  const address = { host: HOST, port: storm.port };
  let socket = connectTcp(address);
  return new Promise((resolve) => {
    const giveUp = (): void => {
      socket.destroy();
      resolve(false);
    };
    const deadline = setTimeout(giveUp, ATTEMPT_MS);
    socket.setNoDelay().on("error", giveUp).on("close", giveUp);
    once(socket, "connect")
      .then(async () => {
        // TLS begins only now, or the attempts that never connect would take this process's CPU.
        socket = nodeTls
          ? connect({ ...nodeTls, host: HOST, socket })
          : (connectLight(socket, alpn) as Socket);
        await once(socket.on("error", giveUp), "secureConnect");
        await logIn(socket);
      })
      .then(() => resolve(true), giveUp)
      .finally(() => clearTimeout(deadline));
  });
}

const startedMs = performance.now();
let [loginsCount, retriesCount] = [0, 0];
const clients = Array.from({ length: storm.clientsCount }, async (_, index) => {
  await sleep((index * 1_000) / ARRIVALS_PER_SECOND);
  for (; !(await attempt()); retriesCount++) await sleep(Math.random() * BACKOFF_MS);
  loginsCount++;
});
await Promise.race([Promise.all(clients), sleep(STORM_MS)]);
const perSecond = (loginsCount * 1_000) / (performance.now() - startedMs);
process.send?.({ perSecond, retriesCount } satisfies StormResult, undefined, {}, () =>
  process.exit(),
);
