import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { PinoLogger } from "../../../../src/adapters/logging/pino-logger.ts";
import { GrpcPeerNetwork } from "../../../../src/adapters/peers/grpc-peer-network.ts";
import type { PeerHandlers } from "../../../../src/ports/peer-network.ts";

const HOST = "127.0.0.1";
const PATIENCE = { timeout: 20_000 };

/** Opens a stream through a proxy, which then forwards nothing. Returns the sides that have ended. */
async function frozenStream(sessionTimeoutMs: number): Promise<readonly string[]> {
  const logger = PinoLogger.create({ level: "error" });
  const network = new GrpcPeerNetwork(logger, { count: () => {} }, sessionTimeoutMs);
  const ended: string[] = [];
  let isAccepted = false;
  const controller: PeerHandlers["controller"] = (stream) => {
    isAccepted = true;
    stream.onEnd = () => ended.push("server");
  };
  const listener = await network.listen({ host: HOST, port: 0 }, { controller } as PeerHandlers);
  const sockets: Socket[] = [];
  const proxy = createServer((near) => {
    const far = connect(listener.address);
    sockets.push(...[near, far].map((socket) => socket.on("error", () => {})));
    near.pipe(far).pipe(near);
  }).listen(0, HOST);
  onTestFinished(async () => {
    network.close();
    proxy.close();
    for (const socket of sockets) socket.destroy();
    await listener.close();
  });
  await once(proxy, "listening");
  const { port } = proxy.address() as AddressInfo;
  network.open({ host: HOST, port }, "controller").onEnd = () => ended.push("client");
  await expect.poll(() => isAccepted, PATIENCE).toBe(true);
  for (const socket of sockets) socket.unpipe();
  return ended;
}

test("a raised session timeout keeps a silent connection that the default gives up", async () => {
  const raised = await frozenStream(600_000);
  const usual = await frozenStream(2_000);
  await expect.poll(() => usual.toSorted(), PATIENCE).toEqual(["client", "server"]);
  expect(raised).toEqual([]);
});
