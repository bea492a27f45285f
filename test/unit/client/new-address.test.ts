import dns from "node:dns";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { GrpcTransport } from "../../../src/client/cluster/grpc-transport.ts";

test("a connection follows a broker to its new IP address without gRPC's 30 s of caching", async () => {
  const server = new Server();
  const port = await new Promise<number>((resolve) =>
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (_, bound) =>
      resolve(bound),
    ),
  );
  // Nothing listens on the old address.
  const lookup = vi.spyOn(dns.promises, "lookup");
  lookup.mockResolvedValueOnce([{ address: "::1", family: 6 }] as never);
  lookup.mockResolvedValue([{ address: "127.0.0.1", family: 4 }] as never);
  const timers = vi.spyOn(globalThis, "setTimeout");
  const connection = new GrpcTransport(systemClock).connect({ host: "broker.test", port });
  onTestFinished(() => {
    connection.close();
    server.forceShutdown();
    vi.restoreAllMocks();
  });
  await connection.ready(120_000);
  expect(lookup.mock.calls.length).toBeGreaterThan(1);
  expect(timers.mock.calls.map(([, delayMs]) => delayMs)).not.toContain(30_000);
});
