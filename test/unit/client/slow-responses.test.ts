/** The SDK against a server that sends its response in small pieces, as a slow link delivers it. */
import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { GrpcTransport } from "../../../src/client/cluster/grpc-transport.ts";
import { attemptOf } from "../../../src/client/cluster/transport.ts";
import { ottla } from "../../../src/gen/ottla.js";

const REQUEST = { topics: [], noTopics: true, allowAutoTopicCreation: false };
const clusterId = "c".repeat(10_000);

/** The server sends a byte at a time while `isSlow`, and then the rest if `finishes`. */
async function connectTo(isSlow: () => boolean, finishes: boolean) {
  const body = ottla.v1.MetadataResponse.encode({ clusterId }).finish();
  const message = Buffer.concat([Buffer.alloc(5), body]);
  message.writeUInt32BE(body.length, 1);
  const server = createServer().on("stream", async (stream: ServerHttp2Stream) => {
    stream.resume().on("error", () => undefined);
    stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 }));
    let at = 0;
    for (; isSlow() && !stream.closed; await sleep(20)) stream.write(message.subarray(at, ++at));
    if (finishes && !stream.closed) stream.end(message.subarray(at));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const connection = new GrpcTransport(systemClock).connect({ host: "127.0.0.1", port });
  onTestFinished(() => {
    connection.close();
    server.close();
  });
  await connection.ready(30_000);
  return connection;
}

test("an attempt lasts for as long as its response is arriving", async () => {
  const onReceiving = vi.fn();
  // The reports are 250 ms apart, so ten of them outlast the attempt's own time.
  const connection = await connectTo(() => onReceiving.mock.calls.length < 10, true);
  const attempt = { ...attemptOf({ timeoutMs: 60_000 }, 2_000), onReceiving };
  expect(await connection.call("Metadata", REQUEST, attempt)).toMatchObject({ clusterId });
});

test("an attempt ends when its response stops", async () => {
  const connection = await connectTo(() => false, false);
  const answer = connection.call("Metadata", REQUEST, attemptOf({ timeoutMs: 600_000 }, 100));
  await expect(answer).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
});

test("a worker's stream reports a response that is arriving", async () => {
  const connection = await connectTo(() => true, false);
  const events = { onMessage: vi.fn(), onEnd: vi.fn(), onReceiving: vi.fn() };
  const stream = connection.openShare(events);
  await vi.waitUntil(() => events.onReceiving.mock.calls.length > 0, { timeout: 30_000 });
  expect(events.onMessage).not.toHaveBeenCalled();
  stream.close();
});
