import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { test } from "vitest";
import { Admin } from "../../../src/client/index.ts";

const staySilent = (socket: Socket) => socket.resume();
const hangUp = (socket: Socket) => socket.destroy();

test.concurrent.for([
  ["a silent port gets the request timeout", staySilent, {}, 6_000],
  ["a connectTimeoutMs that is set always holds", staySilent, { connectTimeoutMs: 3_000 }, 3_000],
  ["a port that hangs up gets the short default", hangUp, {}, 5_000],
] as const)("%s", async ([, serve, options, timeoutMs], { expect, onTestFinished }) => {
  const server = createServer((socket) => serve(socket.on("error", () => socket.destroy())));
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const bootstrapServers = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await using admin = new Admin({ bootstrapServers, requestTimeoutMs: 6_000, ...options });
  await expect(admin.listTopics()).rejects.toThrow(`answered Metadata within ${timeoutMs} ms`);
});

const NEVER_ACCEPTS = `
  const server = require("node:net").createServer();
  server.listen({ host: "127.0.0.1", port: 0, backlog: 1 }, () => {
    require("node:worker_threads").parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;

test.concurrent.for([
  ["with TLS, a port with a full backlog gets the request timeout", { tls: true }, 6_000],
  ["without TLS, it gets the short default", {}, 5_000],
] as const)("%s", async ([, options, timeoutMs], { expect, onTestFinished }) => {
  const worker = new Worker(NEVER_ACCEPTS, { eval: true });
  const [port] = await once(worker, "message");
  // Linux queues one connection more than the backlog, and ignores further ones.
  const queued = [connect(port, "127.0.0.1"), connect(port, "127.0.0.1")];
  onTestFinished(async () => {
    for (const socket of queued) socket.destroy();
    await worker.terminate();
  });
  await Promise.all(queued.map((socket) => once(socket, "connect")));
  const bootstrapServers = `127.0.0.1:${port}`;
  await using admin = new Admin({ bootstrapServers, requestTimeoutMs: 6_000, ...options });
  await expect(admin.listTopics()).rejects.toThrow(`answered Metadata within ${timeoutMs} ms`);
});
