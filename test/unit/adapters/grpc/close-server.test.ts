import { once } from "node:events";
import type { Http2Server } from "node:http2";
import { connect } from "node:net";
import { Server } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { closeServer, listenOn } from "../../../../src/adapters/grpc/listener.ts";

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
