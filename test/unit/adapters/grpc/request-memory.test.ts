import type { OutgoingHttpHeaders } from "node:http";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import type { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { Server } from "@grpc/grpc-js";
import { afterEach, beforeEach, expect, test } from "vitest";
import { closeServer, listenOn } from "../../../../src/adapters/grpc/listener.ts";
import { RequestMemory, readOneAhead } from "../../../../src/adapters/grpc/request-memory.ts";
import { until } from "../../api/listener-fixture.ts";

const LIMIT_BYTES = 100_000;

let server: Server;
let client: ClientHttp2Session;
let taken: number;
let cutOffs: number;
let nowMs: number;

beforeEach(async () => {
  [taken, cutOffs, nowMs] = [0, 0, 0];
  server = new Server({
    interceptors: [
      new RequestMemory({ monotonicMs: () => nowMs }, LIMIT_BYTES, () => cutOffs++).interceptor,
    ],
  });
  const identity = (bytes: Buffer): Buffer => bytes;
  const stream = (call: { on(event: "data", listener: () => void): void }): void => {
    call.on("data", () => taken++);
  };
  server.register("/test/Stream", stream, identity, identity, "bidi");
  const paused = (call: Readable): void => {
    readOneAhead(call);
    call.on("data", () => call.pause());
  };
  const counted = (bytes: Buffer): Buffer => {
    taken++;
    return bytes;
  };
  server.register("/test/Paused", paused, identity, counted, "bidi");
  const single = (_call: unknown, answer: (error: null, response: Buffer) => void): void => {
    taken++;
    answer(null, Buffer.of(1));
  };
  server.register("/test/Single", single, identity, identity, "unary");
  const port = await listenOn(server, { host: "127.0.0.1", port: 0 });
  client = connect(`http://127.0.0.1:${port}`);
});

afterEach(async () => {
  client.destroy();
  await closeServer(server);
});

function headersOf(path: string): OutgoingHttpHeaders {
  const type = "application/grpc";
  return { ":method": "POST", ":path": path, "content-type": type, te: "trailers" };
}

function open(path: string): ClientHttp2Stream {
  const call = client.request(headersOf(path));
  call.on("error", () => undefined);
  call.resume();
  return call;
}

/** One message, or what comes first of it. */
function message(size: number, bytes = size): Buffer {
  const out = Buffer.alloc(5 + bytes);
  out.writeUInt32BE(size, 1);
  return out;
}

/** Resolves when the server has read all that was written before. */
async function roundTrip() {
  const call = open("/test/Unknown").end();
  await until(() => call.closed);
}

test.each([10_000, 2_500])(
  "of large requests in packets of %i bytes, the first finishes, and its call stays open",
  async (packetBytes) => {
    const calls = Array.from({ length: 4 }, () => ({ call: open("/test/Stream"), sent: 0 }));
    const first = calls[0].call;
    for (let round = 0; round < 14; round++) {
      for (const each of calls) {
        if (each.call.closed) Object.assign(each, { call: open("/test/Stream"), sent: 0 });
        const piece = each.sent++ % 7 === 0 ? message(70_000, 10_000) : Buffer.alloc(10_000);
        for (let at = 0; at < piece.length && !each.call.closed; at += packetBytes) {
          const packet = piece.subarray(at, at + packetBytes);
          await new Promise((written) => each.call.write(packet, written));
        }
        await roundTrip();
      }
      nowMs += 500;
    }
    expect(cutOffs).toBeGreaterThan(0);
    expect(taken).toBeGreaterThanOrEqual(2);
    expect(first.closed).toBe(false);
  },
);

test("stalled requests are cut off, the oldest first, once they fill the memory", async () => {
  const busy = open("/test/Stream");
  const stalled = [open("/test/Stream"), open("/test/Single")];
  // Never between two messages, and yet what is unfinished of it is the youngest.
  busy.write(Buffer.concat([message(1_000), message(11_000, 10_000)]));
  await until(() => taken === 1);
  // Versions of Node interleave concurrent writes differently.
  await new Promise((written) => stalled[0]?.write(message(50_000, 40_000), written));
  await new Promise((written) => stalled[1]?.write(message(40_000), written));
  await roundTrip();
  nowMs += 2_000;
  busy.write(Buffer.concat([Buffer.alloc(1_000), message(60_000, 50_000)]));
  await until(() => stalled[0]?.closed === true);
  expect([taken, cutOffs, busy.closed, stalled[1]?.closed]).toEqual([2, 1, false, false]);
  stalled[1]?.end();
  busy.write(Buffer.alloc(10_000));
  await until(() => taken === 4);
  // What was complete takes none of it.
  for (let more = 0; more < 4; more++) busy.write(message(60_000));
  await until(() => taken === 8);
  expect(cutOffs).toBe(1);
});

test("of a stream that is paused one message is read ahead", async () => {
  const call = open("/test/Paused");
  for (let id = 0; id < 40; id++) call.write(message(20_000));
  await until(() => taken > 0);
  for (let id = 0; id < 40; id++) {
    const other = open("/test/Single");
    other.end(message(1));
    await until(() => other.closed);
  }
  // Each of the other calls took one, too.
  expect(taken - 40).toBeLessThan(4);
});

test("what paused streams have received counts too", async () => {
  const calls = Array.from({ length: 8 }, () => open("/test/Paused"));
  for (const call of calls) for (let id = 0; id < 40; id++) call.write(message(1_000));
  await until(() => calls.some(({ closed }) => closed));
  expect(cutOffs).toBeGreaterThan(0);
});

test("a request that is compressed is refused, and not opened", async () => {
  const call = client.request({ ...headersOf("/test/Single"), "grpc-encoding": "gzip" });
  const status = new Promise((resolve) => {
    for (const event of ["response", "trailers"] as const) {
      call.on(event, (headers) => resolve(headers["grpc-status"]));
    }
  });
  const compressed = gzipSync(Buffer.alloc(1_000_000));
  const request = Buffer.concat([message(compressed.length, 0), compressed]);
  request[0] = 1;
  call.end(request);
  expect([await status, taken]).toEqual(["12", 0]);
});
