import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, test } from "vitest";
import {
  boundConnections,
  connectionsBound,
  openFilesLimit,
} from "../../../src/main/descriptors.ts";

const limits = (soft: string): string => `Limit                     Soft Limit           Hard Limit
Max processes             63000                63000                processes
Max open files            ${soft}                 1048576              files
`;

test("clients get what the logs do not need of the files that the process may open", () => {
  expect(openFilesLimit(limits("1024"))).toBe(1024);
  expect(connectionsBound(limits("1024"))).toBe(512);
  expect(connectionsBound(limits("20000"))).toBe(11_904);
});

test("where the system sets no limit, or tells of none, there is none", () => {
  for (const text of [limits("unlimited"), ""]) {
    expect(connectionsBound(text)).toBe(Number.POSITIVE_INFINITY);
  }
});

test("clients of all listeners together are not more than that", async () => {
  const servers = [createServer(), createServer()];
  for (const server of servers) await once(server.listen(0, "127.0.0.1"), "listening");
  const listeners = servers.map((server, index) => {
    server.on("connection", (socket) => socket.on("error", () => undefined));
    return { name: `LISTENER-${index}`, port: (server.address() as AddressInfo).port };
  });
  const refused: string[] = [];
  const bound = boundConnections({ listeners, most: 2, onRefused: (name) => refused.push(name) });
  const join = async (index: number) => {
    const accepted = once(servers[index] as (typeof servers)[number], "connection");
    const client = connect(listeners[index]?.port ?? 0, "127.0.0.1");
    client.on("error", () => undefined);
    const [socket] = await accepted;
    return { client, socket };
  };
  const first = await join(0);
  const second = await join(1);
  const third = await join(1);
  if (!third.client.closed) await once(third.client, "close");
  expect(refused).toEqual(["LISTENER-1"]);
  first.client.destroy();
  await once(first.socket, "close");
  const fourth = await join(0);
  expect(refused).toHaveLength(1);
  bound.stop();
  for (const { client } of [second, fourth]) client.destroy();
  for (const server of servers) server.close();
});
