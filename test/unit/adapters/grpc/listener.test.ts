import { Client, credentials, Server } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { closeServer, listenOn } from "../../../../src/adapters/grpc/listener.ts";

const identity = (bytes: Buffer): Buffer => bytes;

// Who watches a broker's health has a stream that nobody ends.
test("a server closes though a client has a stream that does not end", async () => {
  const server = new Server({ "grpc.enable_channelz": 0 });
  const opened = new Promise<void>((resolve) => {
    server.register("/test/Watch", () => resolve(), identity, identity, "bidi");
  });
  const port = await listenOn(server, { host: "127.0.0.1", port: 0 });
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  const call = client.makeBidiStreamRequest("/test/Watch", identity, identity);
  const ended = new Promise((resolve) => call.on("error", ({ name }) => resolve(name)));
  await opened;
  await closeServer(server);
  expect(await ended).toBe("Error");
  client.close();
});
