import { once } from "node:events";
import http2, { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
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

test("a connection that has used up its HTTP/2 stream ids is replaced", async () => {
  const refusal = { ...GRPC, "grpc-status": 9, "ottla-error-code": "NOT_COORDINATOR" };
  const server = createServer().on("stream", (stream: ServerHttp2Stream) => {
    stream.resume().on("end", () => stream.respond(refusal, { endStream: true }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const connect = vi.spyOn(http2, "connect");
  onTestFinished(() => connect.mockRestore());
  const connection = connectTo((server.address() as AddressInfo).port);
  const fails = (code: string) =>
    expect(initTransactions(connection)).rejects.toMatchObject({ code });
  await fails("NOT_COORDINATOR");
  connect.mock.results[0]?.value.setNextStreamID(2 ** 31 - 1);
  await fails("NOT_COORDINATOR");
  await fails("NETWORK_EXCEPTION");
  await fails("NOT_COORDINATOR");
});

test("a call on a connection that was closed meanwhile is retriable", async () => {
  const connection = connectTo(1);
  connection.close();
  await expect(initTransactions(connection)).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" });
});

// The producer sends such a request again, so the broker would store it twice.
test("a stalled broker gets no request that was not reported as handed over", async () => {
  const seen = { bytes: 0, loginChecksCount: 0, isHandedOver: false };
  const server = createServer().on("stream", (stream: ServerHttp2Stream, headers) => {
    stream.on("error", () => undefined);
    if (headers[":path"]?.endsWith("/Produce"))
      stream.on("data", (chunk) => {
        seen.bytes += chunk.length;
      });
    else seen.loginChecksCount++;
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const transport = new GrpcTransport(systemClock, "", { auth: { token: () => "t" } });
  const connection = transport.connect({
    host: "127.0.0.1",
    port: (server.address() as AddressInfo).port,
  });
  onTestFinished(() => connection.close());
  const stream = connection.openProduce({ onMessage: () => undefined, onEnd: () => undefined });
  onTestFinished(() => stream.close());
  stream.send({ correlationId: 1, acks: 1, timeoutMs: 1_000, partitions: [] }, () => {
    seen.isHandedOver = true;
  });
  await expect.poll(() => seen.loginChecksCount).toBeGreaterThan(1);
  expect(seen).toMatchObject({ bytes: 0, isHandedOver: false });
});
