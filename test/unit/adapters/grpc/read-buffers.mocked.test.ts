/** The users of `useReadBuffers`, in cases that real sockets do not produce on demand. */
import { Socket } from "node:net";
import { Server } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { connectCall } from "../../../../src/adapters/grpc/direct-call.ts";
import { closeServer, listenOn } from "../../../../src/adapters/grpc/listener.ts";
import { useReadBuffers } from "../../../../src/adapters/grpc/read-buffers.ts";
import { SocketStream } from "../../../../src/adapters/network/node-byte-streams.ts";

vi.mock("../../../../src/adapters/grpc/read-buffers.ts", () => ({
  useReadBuffers: vi.fn(() => false),
}));

test("a record that arrives just after a resume stays behind the held ones", async () => {
  vi.mocked(useReadBuffers).mockReturnValueOnce(true);
  const stream = new SocketStream(new Socket());
  const { buffer, callback } = vi.mocked(useReadBuffers).mock.lastCall[1];
  const receive = (byte: number) => callback(1, buffer().fill(byte, 0, 1));
  const received: number[] = [];
  stream.onData = (chunk) => received.push(...chunk);
  stream.pause();
  receive(1);
  stream.resume();
  receive(2);
  await expect.poll(() => received.length).toBe(2);
  expect(received).toEqual([1, 2]);
});

test("a call receives its messages without Node's internals", async () => {
  const [host, path] = ["127.0.0.1", "/test.Echo/Echo"];
  const identity = (bytes: Buffer): Buffer => bytes;
  const server = new Server();
  server.register(path, (served) => served.pipe(served), identity, identity, "bidi");
  const port = await listenOn(server, { host, port: 0 });
  onTestFinished(() => closeServer(server));
  const received: string[] = [];
  const call = connectCall(
    { host, port },
    {
      path,
      keepalive: { checkMs: 60_000, idleMs: 60_000, timeoutMs: 60_000 },
      maxMessageBytes: 1_000_000,
      decode: String,
      onMessage: (message) => received.push(message),
      onEnd: () => undefined,
    },
  );
  const sent = ["small", "large".repeat(20_000)];
  for (const message of sent) call.write(Buffer.from(message), () => undefined);
  call.end();
  await call.closed;
  expect(received).toEqual(sent);
});
