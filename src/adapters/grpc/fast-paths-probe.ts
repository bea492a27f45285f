/**
 * A new version of Node can keep the names of its internals and change what they do. So a starting
 * broker echoes one message over loopback through every fast path, before it relies on them.
 */
import { Buffer } from "node:buffer";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";
import { readServedCall, startCall } from "./direct-call.ts";
import { DirectWriter, type OutgoingMessage } from "./direct-writer.ts";
import { fastPaths } from "./fast-paths.ts";
import { useReadBuffers } from "./read-buffers.ts";

const HOST = "127.0.0.1";
const PATH = "/ottla.Probe/Echo";
/** Longer than an HTTP/2 frame, so that it is written in pieces and received in place. */
const MESSAGE_BYTES = 20_000;
/** The timeout is counted in ticks, so that a stall of the process does not use it up. */
const TICK_MS = 100;
const TICKS_COUNT = 20;

interface Probe {
  readonly message: Buffer;
  readonly fail: (reason: string) => void;
  /** Registers what must be closed at the end. */
  readonly defer: (close: () => void) => void;
}

/**
 * Turns the fast paths off if they fail, and returns the reason. Call it before any other work: it
 * takes an uncaught exception as a failure, because that is how a changed internal would show.
 */
export async function probeFastPaths(): Promise<string | undefined> {
  const closers: (() => void)[] = [];
  const failure = await new Promise<string | undefined>((resolve) => {
    const onError = (error: unknown): void => resolve(String(error));
    let ticksCount = 0;
    const timer = setInterval(() => {
      if (++ticksCount === TICKS_COUNT) resolve("the message did not come back");
    }, TICK_MS);
    process.on("uncaughtException", onError);
    closers.push(() => {
      clearInterval(timer);
      process.off("uncaughtException", onError);
    });
    const message = Buffer.alloc(MESSAGE_BYTES, "the fast paths work");
    const probe: Probe = { message, fail: resolve, defer: (close) => closers.push(close) };
    echoOnSocket(probe)
      .then(() => echoOnCall(probe))
      .then(() => resolve(undefined), onError);
  });
  for (const close of closers.reverse()) close();
  fastPaths.isEnabled = failure === undefined;
  return failure;
}

async function echoOnSocket(probe: Probe): Promise<void> {
  const { near, far } = await socketPair(probe);
  const received = Buffer.alloc(MESSAGE_BYTES + 1);
  let count = 0;
  await new Promise<void>((resolve) => {
    const isUsed = useReadBuffers(far, {
      buffer: () => received.subarray(count, count + MESSAGE_BYTES / 2),
      callback(bytesCount) {
        count += bytesCount;
        if (count >= MESSAGE_BYTES) resolve();
        return count < MESSAGE_BYTES;
      },
    });
    if (!isUsed) probe.fail("a socket cannot read into a given buffer");
    far.resume();
    near.write(probe.message);
  });
  compare(probe, received.subarray(0, count));
}

async function echoOnCall(probe: Probe): Promise<void> {
  const { near, far } = await socketPair(probe);
  const decode = (bytes: Buffer): Buffer => bytes;
  const reading = { maxMessageBytes: MESSAGE_BYTES, decode };
  const echo = (call: ServerDuplexStream<unknown, OutgoingMessage>): void => {
    const writer = new DirectWriter(call);
    call.on("error", (error) => probe.fail(error.message));
    const onMessage = (bytes: Buffer): void =>
      writer.write(Object.assign(bytes, { pieces: () => [bytes] }), () => undefined);
    readServedCall(call, { ...reading, onMessage });
  };
  const server = new Server({ "grpc.enable_channelz": 0 });
  probe.defer(() => server.forceShutdown());
  server.register(PATH, echo, (message) => message as Buffer, decode, "bidi");
  server.createConnectionInjector(ServerCredentials.createInsecure()).injectConnection(far);
  const echoed = await new Promise<Buffer>((onMessage, reject) => {
    const keepalive = { checkMs: 60_000, idleMs: 60_000, timeoutMs: 60_000 };
    const options = { ...reading, keepalive, path: PATH, onMessage, onEnd: probe.fail };
    startCall({ host: HOST, port: 0 }, near, options).then((call) => {
      probe.defer(call.cancel);
      call.write(probe.message, () => undefined);
    }, reject);
  });
  compare(probe, echoed);
}

function socketPair({ defer, fail }: Probe): Promise<{ near: Socket; far: Socket }> {
  const own = (socket: Socket): Socket => {
    defer(() => socket.destroy());
    return socket.on("error", (error) => fail(error.message));
  };
  return new Promise((resolve, reject) => {
    const server = createServer({ noDelay: true }).on("error", reject);
    defer(() => server.close());
    server.listen(0, HOST, () => {
      const { port } = server.address() as AddressInfo;
      const near = own(connect({ host: HOST, port, noDelay: true }));
      server.on("connection", (far) => resolve({ near, far: own(far) }));
    });
  });
}

function compare({ fail, message }: Probe, received: Buffer): void {
  if (!received.equals(message)) fail("the message came back changed");
}
