/** The listener's streams while one message takes long to cross the link. */
import { once } from "node:events";
import { type ClientHttp2Stream, connect } from "node:http2";
import { expect, onTestFinished, test, vi } from "vitest";
import { ReadProgress } from "../../../../src/api/grpc/calls/read-progress.ts";
import { ottla } from "../../../../src/gen/ottla.js";
import type { FetchSink } from "../../../../src/server/operations/fetch/fetch-api.ts";
import { fakeBroker, openBare, openListener, until } from "../listener-fixture.ts";

const { FetchRequest, ProduceResponse, ShareRequest } = ottla.v1;
const LARGE = [{ header: {}, bytes: new Uint8Array(8 << 20) }];

function connectTo(port: number) {
  const client = connect(`http://127.0.0.1:${port}`).on("error", () => undefined);
  onTestFinished(() => client.destroy());
  return client;
}

function prefix(length: number): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(length, 1);
  return head;
}

async function read(call: ClientHttp2Stream, bytes: number): Promise<void> {
  for (let leftBytes = bytes; leftBytes > 0;) {
    const piece = call.read();
    if (piece === null) await once(call, "readable");
    else leftBytes -= piece.length;
  }
}

test("a client that is reading one large message is not a slow reader, until it stops", async () => {
  const sinks: FetchSink[] = [];
  const close = vi.fn();
  const broker = fakeBroker({
    openFetch: (sink) => {
      sinks.push(sink);
      return { start: vi.fn(), stop: vi.fn(), credit: vi.fn(), close };
    },
  });
  await using endpoint = await openListener(broker);
  const request = FetchRequest.encode({ creditBytes: 1 }).finish();
  const call = openBare(connectTo(endpoint.port), "/ottla.v1.Log/Fetch", request);
  await until(() => sinks.length === 1);
  sinks[0]([{ handle: 1, highWatermark: 1, batches: LARGE }]).catch(() => undefined);
  for (let round = 0; round < 3; round++) {
    await read(call, 1 << 20);
    endpoint.timers.fire();
    expect(close).not.toHaveBeenCalled();
  }
  await endpoint.timers.fireUntil(() => close.mock.calls.length > 0);
  expect(endpoint.logs.join()).toContain("does not read");
});

test("the other streams of a connection do not cover for one that is not read", () => {
  let [nowMs, sentBytes] = [0, 0];
  const progress = new ReadProgress({ monotonicMs: () => nowMs }, () => sentBytes);
  const seenAfter = (bytes: number): number => {
    nowMs++;
    sentBytes += bytes;
    return progress.seenMs(1_000_000);
  };
  progress.restart();
  expect([100, 500_000, 9_000_000, 500_000].map(seenAfter)).toEqual([0, 2, 2, 2]);
});

test("a producer is told that its request is arriving", async () => {
  await using endpoint = await openListener(fakeBroker());
  const { clock } = endpoint.ports;
  let nowMs = clock.monotonicMs();
  const advancing = vi.spyOn(clock, "monotonicMs").mockImplementation(() => nowMs);
  onTestFinished(() => advancing.mockRestore());
  const call = connectTo(endpoint.port).request({
    ":method": "POST",
    ":path": "/ottla.v1.Log/Produce",
    "content-type": "application/grpc",
    "ottla-produce-feedback": "1",
  });
  const responses: Buffer[] = [];
  call.on("error", () => undefined).on("data", (piece: Buffer) => responses.push(piece));
  call.write(prefix(1_000_000));
  await until(() => {
    nowMs += 500;
    call.write(Buffer.alloc(1));
    return responses.length > 0;
  });
  expect(ProduceResponse.decode(responses[0].subarray(5, 7))).toMatchObject({ throttled: true });
  call.destroy();
});

test("a worker's renewals are applied while a large response waits for it", async () => {
  const done = { error: undefined, lockDurationMs: 1, deliveryCountLimit: 5, partitions: [] };
  const acquired = [{ firstOffset: 0, lastOffset: 0, deliveryCount: 1 }];
  const jobs = { ...done, partitions: [{ topicId: "id", partition: 0, acquired, batches: LARGE }] };
  const onReceiving = vi.fn();
  const shareAcknowledge = vi.fn(async () => done);
  const broker = fakeBroker({
    shareFetch: ({ connection }) => {
      connection.onReceiving = onReceiving;
      return { done: Promise.resolve(jobs), finish: () => undefined };
    },
    shareAcknowledge,
  });
  await using endpoint = await openListener(broker);
  const first = ShareRequest.encode({ groupId: "g", memberId: "m", calls: [{ fetch: {} }] });
  const call = openBare(connectTo(endpoint.port), "/ottla.v1.Queues/ShareSession", first.finish());
  await once(call, "readable");
  const later = ShareRequest.encode({ receiving: true, calls: [{ acknowledge: {} }] }).finish();
  for (let count = 1; count <= 3; count++) {
    call.write(Buffer.concat([prefix(later.length), later]));
    await until(() => shareAcknowledge.mock.calls.length === count);
  }
  expect(onReceiving).toHaveBeenCalledTimes(3);
  call.destroy();
});
