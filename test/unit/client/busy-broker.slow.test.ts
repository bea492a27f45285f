import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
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
