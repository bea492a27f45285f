import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, test } from "vitest";
import { openFilesBudget } from "../../../src/adapters/system/open-files.ts";
import { boundConnections } from "../../../src/main/descriptors.ts";

test.each([
  [256, 12, 76],
  [1_024, 45, 512],
  [16_384, 957, 8_192],
  [65_536, Number.POSITIVE_INFINITY, 47_028],
  [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY],
])(
  "a limit of %d open files allows %d databases and %d clients",
  (limit, storesCount, connectionsCount) => {
    expect(openFilesBudget(limit)).toMatchObject({ storesCount, connectionsCount });
  },
);

test("the bound counts the clients of all listeners, and leaves some for health checks", async () => {
  const protocols = ["PLAINTEXT", "GRPC", "HTTP"] as const;
  const servers = protocols.map(() => createServer());
  for (const server of servers) await once(server.listen(0, "127.0.0.1"), "listening");
  const listeners = servers.map((server, index) => {
    server.on("connection", (socket) => socket.on("error", () => undefined));
    return {
      name: `LISTENER-${index}`,
      protocol: protocols[index]!,
      port: (server.address() as AddressInfo).port,
    };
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
  const checks = [];
  for (let count = 0; count < 17; count++) checks.push(await join(2));
  expect(refused).toEqual(["LISTENER-1", "LISTENER-2"]);
  bound.stop();
  for (const { client } of [second, fourth, ...checks]) client.destroy();
  for (const server of servers) server.close();
});
