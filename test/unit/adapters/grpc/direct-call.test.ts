/** gRPC calls that bypass grpc-js, against grpc-js and against servers that misbehave. */
import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { Server, type ServerDuplexStream, status } from "@grpc/grpc-js";
import * as fc from "fast-check";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { connectCall } from "../../../../src/adapters/grpc/direct-call.ts";
import { closeServer, listenOn } from "../../../../src/adapters/grpc/listener.ts";
import { MessageSplitter, prefixed } from "../../../../src/adapters/grpc/message-framing.ts";
import { DIAL_TIMEOUT_MS } from "../../../../src/adapters/system/dial.ts";

const HOST = "127.0.0.1";
const PATH = "/test.Echo/Echo";
const MAX_BYTES = 1024 * 1024;
const identity = (bytes: Buffer): Buffer => bytes;

function open(port: number, checkMs = 10_000) {
  const received: Buffer[] = [];
  let onEnd: (reason: string) => void = () => {};
  const ended = new Promise<string>((resolve) => {
    onEnd = resolve;
  });
  const call = connectCall(
    { host: HOST, port },
    {
      path: PATH,
      keepalive: { checkMs, idleMs: checkMs, timeoutMs: 4 * checkMs },
      maxMessageBytes: MAX_BYTES,
      decode: identity,
      onMessage: (message) => received.push(message),
      onEnd,
    },
  );
  onTestFinished(() => call.cancel());
  return { call, received, ended };
}

function serve(accept: (call: ServerDuplexStream<Buffer, Buffer>) => void): Promise<number> {
  const server = new Server();
  server.register(PATH, accept, identity, identity, "bidi");
  onTestFinished(() => closeServer(server));
  return listenOn(server, { host: HOST, port: 0 });
}

describe("MessageSplitter", () => {
  test("returns the same messages however the stream is cut", async () => {
    const messages = fc.array(fc.uint8Array({ maxLength: 30 }), { maxLength: 8 });
    const sizes = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 });
    await fc.assert(
      fc.property(messages, sizes, (sent, cuts) => {
        const stream = Buffer.concat(sent.map((each) => prefixed(Buffer.from(each))));
        const splitter = new MessageSplitter(30);
        const received: Buffer[] = [];
        for (let at = 0, index = 0; at < stream.length; index++) {
          const size = cuts[index % cuts.length] as number;
          received.push(...splitter.take(stream.subarray(at, at + size)));
          at += size;
        }
        expect(received).toEqual(sent.map((each) => Buffer.from(each)));
      }),
      { seed: 27, numRuns: 300 },
    );
  });

  test("refuses an oversized or compressed message at its prefix", () => {
    const take = (bytes: number[]) => () => new MessageSplitter(30).take(Buffer.from(bytes));
    expect(take([0, 0, 0, 0, 31])).toThrow("a message has 31 bytes, the limit is 30");
    expect(take([1, 0, 0, 0, 1])).toThrow("compressed");
  });
});

describe("connectCall", () => {
  test("exchanges messages with grpc-js, and closes after both sides have ended", async () => {
    const { call, received, ended } = open(await serve((served) => served.pipe(served)));
    const sent = [0, 1, 300_000, MAX_BYTES, MAX_BYTES, 7].map((size) => Buffer.alloc(size, size));
    for (const message of sent) call.write(message, () => {});
    call.end();
    expect(await ended).toBe("the peer ended the stream");
    await call.closed;
    expect(received.map((each, index) => each.equals(sent[index] as Buffer))).toEqual(
      sent.map(() => true),
    );
  });

  test("reports the server's status", async () => {
    const port = await serve((served) =>
      served.emit("error", { code: status.UNAVAILABLE, details: "stopping" }),
    );
    expect(await open(port).ended).toBe("UNAVAILABLE: stopping");
  });

  test("closes, whichever side breaks the connection and whenever it does", async () => {
    let turnsCount = 0;
    const later = async (action: () => void) => {
      for (let turn = turnsCount; turn > 0; turn--) await new Promise(setImmediate);
      action();
    };
    let breakServed: ((socket: Socket) => void) | undefined;
    const server = createHttp2Server()
      .on("connection", (socket) => later(() => breakServed?.(socket)))
      .on("stream", (stream) => stream.on("error", () => {}).pipe(stream));
    await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
    onTestFinished(() => void server.close());
    for (; turnsCount < 16; turnsCount++) {
      for (const how of ["destroy", "resetAndDestroy", undefined]) {
        breakServed = how && ((socket) => socket[how]());
        const { call, ended } = open((server.address() as AddressInfo).port, 60_000);
        call.write(Buffer.alloc(300_000), () => {});
        if (how === undefined) await later(call.cancel);
        await call.closed;
        expect(await ended).toMatch(/UNAVAILABLE|the connection broke/);
      }
    }
  }, 30_000);

  test("ends at an oversized message", async () => {
    const port = await serve((served) => served.write(Buffer.alloc(MAX_BYTES + 1)));
    expect(await open(port).ended).toContain(`the limit is ${MAX_BYTES}`);
  });

  test("gives up a server that accepts the connection and stays silent", async () => {
    const server = createServer();
    await once(server.listen(0, HOST), "listening");
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const { call, ended } = open((server.address() as AddressInfo).port);
    const [socket] = await once(server, "connection");
    await once(socket, "data");
    vi.advanceTimersByTime(DIAL_TIMEOUT_MS);
    expect(await ended).toContain("accepted the connection, but stays silent");
    await Promise.all([call.closed, once(socket, "close")]);
    server.close();
  });

  test("gives up a server that falls silent after its greeting", async () => {
    const [settings, confirmation] = [0, 1].map((flags) => [0, 0, 0, 4, flags, 0, 0, 0, 0]);
    const server = createServer((socket) => {
      socket.on("error", () => {});
      socket.once("data", () => socket.write(Buffer.from([...settings, ...confirmation])));
    });
    await once(server.listen(0, HOST), "listening");
    const { call, ended } = open((server.address() as AddressInfo).port, 10);
    expect(await ended).toBe("UNAVAILABLE: the peer has been silent for 50 ms");
    await call.closed;
    server.close();
  });

  test("goes on receiving while its window grows and shrinks", async () => {
    let served: ServerDuplexStream<Buffer, Buffer> | undefined;
    const { received } = open(await serve((call) => (served = call)));
    await expect.poll(() => served).toBeDefined();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const sizes = [MAX_BYTES, 300_000, 70_000, MAX_BYTES, 40_000, 500_000];
    for (const [index, size] of sizes.entries()) {
      served?.write(Buffer.alloc(size));
      while (received.length <= index) await new Promise(setImmediate);
      vi.advanceTimersByTime(5_000);
    }
    expect(received.map(({ length }) => length)).toEqual(sizes);
  });

  test("keeps an idle call open while the server pings", async () => {
    const server = createHttp2Server().on("stream", (stream) => {
      let pingsCount = 0;
      const pings = setInterval(() => {
        if (++pingsCount < 12) stream.session?.ping(() => {});
        else stream.respond({ "grpc-status": status.OK }, { endStream: true });
        if (pingsCount === 12) clearInterval(pings);
      }, 25);
      stream.on("error", () => clearInterval(pings));
    });
    await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
    expect(await open((server.address() as AddressInfo).port, 50).ended).toBe(
      "the peer ended the stream",
    );
    server.close();
  });
});
