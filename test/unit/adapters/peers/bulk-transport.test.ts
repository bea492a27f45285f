/** Large messages on real sockets, where buffers are shared or filled in place. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { PinoLogger } from "../../../../src/adapters/logging/pino-logger.ts";
import {
  NodeByteStreams,
  SocketStream,
} from "../../../../src/adapters/network/node-byte-streams.ts";
import { GrpcPeerNetwork } from "../../../../src/adapters/peers/grpc-peer-network.ts";
import { FrameSplitter } from "../../../../src/api/kafka/frames.ts";
import type { FetchedPartition } from "../../../../src/core/replica/messages.ts";
import type { ByteStream } from "../../../../src/ports/byte-streams.ts";
import type { PeerHandlers } from "../../../../src/ports/peer-network.ts";
import { testAuthority } from "../../../support/certificates.ts";

const logger = PinoLogger.create({ level: "error" });
const LOOPBACK = { host: "127.0.0.1", port: 0 };
const WAIT = { timeout: 20_000, interval: 5 };
const SIZES = [10, 1_000_000, 70_000, 131_072, 20, 3_000_000, 200_000, 1_048_588, 9_000];

/** Bytes that differ by `seed` and by position. */
function body(size: number, seed: number): Buffer {
  return createHash("shake128", { outputLength: size }).update(String(seed)).digest();
}

function digest(bytes: Uint8Array): string {
  return createHash("sha1").update(bytes).digest("hex");
}

function framed(bytes: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

async function listen(onStream: (stream: ByteStream) => void) {
  const listener = await new NodeByteStreams(logger, { backlogCount: 10 }).listen(
    LOOPBACK,
    onStream,
  );
  onTestFinished(() => listener.close());
  return () => connect(listener.address.port, listener.address.host);
}

async function listenWithTls(onStream: (stream: ByteStream) => void) {
  const pem = await (await testAuthority()).broker();
  const server = createTlsServer(pem, (socket) => onStream(new SocketStream(socket)));
  await once(server.listen(LOOPBACK), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return () => connectTls({ ...LOOPBACK, port, ca: pem.ca });
}

/** Accepts sockets whose handle cannot read into a given buffer. */
async function listenWithoutInternals(onStream: (stream: ByteStream) => void) {
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    Object.defineProperty(Reflect.get(socket, "_handle"), "useUserBuffer", { value: undefined });
    onStream(new SocketStream(socket));
  });
  await once(server.listen(LOOPBACK), "listening");
  onTestFinished(() => void server.close());
  return () => connect((server.address() as AddressInfo).port, LOOPBACK.host);
}

describe.each([
  { name: "read in place", listen, isInPlace: true },
  { name: "with TLS", listen: listenWithTls, isInPlace: true },
  { name: "without Node's internals", listen: listenWithoutInternals, isInPlace: false },
])("client connections $name", ({ listen, isInPlace }) => {
  test("requests stay intact while connections interleave and pause", async () => {
    const received = new Map<number, Uint8Array[]>();
    let inPlaceCount = 0;
    const dial = await listen((stream) => {
      const splitter = new FrameSplitter(10_000_000);
      const frames: Uint8Array[] = [];
      let chunksCount = 0;
      stream.nextBuffer = () => splitter.space;
      stream.onEnd = () => received.set(stream.remotePort, frames);
      stream.onData = (chunk) => {
        if (chunk.buffer === splitter.space?.buffer) inPlaceCount++;
        frames.push(...splitter.take(chunk).frames);
        if (++chunksCount % 3 !== 0) return;
        stream.pause();
        setTimeout(() => stream.resume(), 1);
      };
    });
    const sent = new Map<number, string[]>();
    for (const client of [1, 2, 3]) {
      const socket = dial();
      await once(socket, "connect");
      const bodies = SIZES.map((size, index) => body(size, client * 100 + index));
      sent.set(socket.localPort as number, bodies.map(digest));
      socket.end(Buffer.concat(bodies.map(framed)));
    }
    await vi.waitFor(() => expect(received.size).toBe(3), WAIT);
    for (const [port, digests] of sent) expect(received.get(port)?.map(digest)).toEqual(digests);
    expect(inPlaceCount > 0).toBe(isInPlace);
  });

  test("a connection that is destroyed with undelivered bytes ends once", async () => {
    const ends: string[] = [];
    const dial = await listen((stream) => {
      stream.onEnd = (reason) => ends.push(reason);
      stream.pause();
      socket.once("finish", () => setTimeout(() => stream.destroy(), 20));
      socket.end(body(40_000, 1));
    });
    const socket = dial().on("error", () => undefined);
    await vi.waitFor(() => expect(ends).toEqual(["closed"]), WAIT);
  });

  test("a paused connection notices a disconnect", async () => {
    const ends: string[] = [];
    const dial = await listen((stream) => {
      stream.onData = () => stream.pause();
      stream.onEnd = (reason) => ends.push(reason);
    });
    dial().end("request");
    await vi.waitFor(() => expect(ends).toEqual(["closed"]), WAIT);
  });
});

test("replication frames of any size arrive intact and in order, before the stream ends", async () => {
  const frames = SIZES.map((_, count): FetchedPartition[] =>
    SIZES.slice(count, count + 3).map((size, handle) => ({
      handle,
      highWatermark: size,
      logStartOffset: count,
      batches: body(size, count),
      allCleanedOffset: handle === count % 3 ? 300 : undefined,
      appendTimes: handle === 1 ? [size, 1.8e12] : [],
    })),
  );
  const summary = (partitions: readonly FetchedPartition[]) =>
    partitions.map((each) => ({ ...each, batches: digest(each.batches) }));
  const network = new GrpcPeerNetwork(logger, { count: () => {} });
  const handlers: Pick<PeerHandlers, "replication"> = {
    replication: (stream) => {
      stream.onMessage = () => {
        const [left, ...later] = unsent;
        unsent = later;
        if (left === undefined) stream.close();
        else for (const partitions of left) stream.send({ type: "frame", partitions });
      };
    },
  };
  let unsent = [frames.slice(0, 4), frames.slice(4)];
  const listener = await network.listen(LOOPBACK, handlers as PeerHandlers);
  onTestFinished(async () => {
    await listener.close();
    network.close();
  });
  const stream = network.open(listener.address, "replication");
  const received: ReturnType<typeof summary>[] = [];
  const ask = () => stream.send({ type: "stop", handles: [1] });
  stream.onMessage = (message) => {
    if (message.type === "frame") received.push(summary(message.partitions));
    if (received.length === 4 || received.length === frames.length - 1) ask();
  };
  const ended = new Promise((resolve) => {
    stream.onEnd = resolve;
  });
  ask();
  expect(await ended).toBe("the peer ended the stream");
  expect(received).toEqual(frames.map(summary));
});
