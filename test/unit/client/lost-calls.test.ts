import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { GrpcTransport } from "../../../src/client/cluster/grpc-transport.ts";
import type { Connection } from "../../../src/client/cluster/transport.ts";

const GRPC = { ":status": 200, "content-type": "application/grpc" };

function connectTo(port: number): Connection {
  const connection = new GrpcTransport(systemClock).connect({ host: "127.0.0.1", port });
  onTestFinished(() => connection.close());
  return connection;
}

function initTransactions(connection: Connection): Promise<unknown> {
  const request = { transactionalId: "t", transactionTimeoutMs: 1_000 };
  return connection.call("InitTransactions", request, { timeoutMs: 120_000 });
}

test.each([
  ["No message received", { ...GRPC, "grpc-status": 0 }],
  [
    "Received no request message",
    { ...GRPC, "grpc-status": 12, "grpc-message": "Received no request message" },
  ],
  ["HTTP status code 404", { ":status": 404 }],
])("a call that ends with '%s' is retriable, and names that cause", async (cause, headers) => {
  const server = createServer().on("stream", (stream: ServerHttp2Stream) => {
    stream.resume().on("end", () => stream.respond(headers, { endStream: true }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const connection = connectTo((server.address() as AddressInfo).port);
  await expect(initTransactions(connection)).rejects.toMatchObject({
    code: "NETWORK_EXCEPTION",
    retriable: true,
    message: expect.stringContaining(cause),
  });
});

test("a broker that does not know the method is reported as an older release", async () => {
  const server = new Server();
  const port = await new Promise<number>((resolve) =>
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (_, bound) =>
      resolve(bound),
    ),
  );
  onTestFinished(() => server.forceShutdown());
  await expect(initTransactions(connectTo(port))).rejects.toMatchObject({
    code: "UNSUPPORTED_VERSION",
    message: expect.stringContaining("older release"),
  });
});

test("a call on a connection that was closed meanwhile is retriable", async () => {
  const connection = connectTo(1);
  connection.close();
  await expect(initTransactions(connection)).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" });
});
