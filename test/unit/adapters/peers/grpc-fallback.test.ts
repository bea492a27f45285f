/** Served calls on a grpc-js whose internals do not expose the HTTP/2 stream. */
import { Server, type ServerDuplexStream } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { PinoLogger } from "../../../../src/adapters/logging/pino-logger.ts";
import { GrpcPeerNetwork } from "../../../../src/adapters/peers/grpc-peer-network.ts";
import type { PeerHandlers } from "../../../../src/ports/peer-network.ts";

type Served = ServerDuplexStream<unknown, unknown>;

/** Leaves the call's inner object with its methods only. */
function hideStream(call: Served): void {
  const get = (inner: object, key: string | symbol): unknown => {
    const value: unknown = Reflect.get(inner, key);
    return typeof value === "function" ? value.bind(inner) : undefined;
  };
  Reflect.set(call, "call", new Proxy(Reflect.get(call, "call"), { get }));
}

test("replication uses the public API of grpc-js if the HTTP/2 stream is missing", async () => {
  const { register } = Server.prototype;
  const spy = vi.spyOn(Server.prototype, "register");
  spy.mockImplementation(function (this: Server, path, accept, ...rest) {
    const hidden = (call: Served): void => {
      hideStream(call);
      (accept as (call: Served) => void)(call);
    };
    return register.call(this, path, hidden, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
  const sizes = [10, 1_000_000, 20];
  const network = new GrpcPeerNetwork(PinoLogger.create({ level: "error" }), { count: () => {} });
  const handlers: Pick<PeerHandlers, "replication"> = {
    replication: (stream) => {
      stream.onMessage = () => {
        for (const size of sizes) {
          const batches = Buffer.alloc(size, `${size} bytes`);
          const partitions = [{ handle: 1, highWatermark: 0, logStartOffset: 0, batches }];
          stream.send({ type: "frame", partitions });
        }
        stream.close();
      };
    },
  };
  const listener = await network.listen({ host: "127.0.0.1", port: 0 }, handlers as PeerHandlers);
  onTestFinished(async () => {
    await listener.close();
    network.close();
  });
  const stream = network.open(listener.address, "replication");
  const intact: number[] = [];
  stream.onMessage = (message) => {
    for (const { batches } of message.type === "frame" ? message.partitions : []) {
      const size = batches.length;
      if (Buffer.alloc(size, `${size} bytes`).equals(batches)) intact.push(size);
    }
  };
  const ended = new Promise((resolve) => {
    stream.onEnd = resolve;
  });
  stream.send({ type: "stop", handles: [1] });
  expect(await ended).toBe("the peer ended the stream");
  expect(intact).toEqual(sizes);
});
