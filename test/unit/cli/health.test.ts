import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, vi } from "vitest";
import { NodeByteStreams } from "../../../src/adapters/network/node-byte-streams.ts";
import { createNodePorts } from "../../../src/adapters/node-ports.ts";
import { KafkaServer } from "../../../src/api/kafka/server.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { runProgram } from "../../../src/cli/root-command.ts";
import { EXIT } from "../../../src/main/exit-codes.ts";
import { fakeBroker } from "../api/listener-fixture.ts";

/** As `ottla health` with the listeners given. */
function health(listeners: string, ...options: readonly string[]): Promise<number> {
  const settings = ["node.id=1", "log.dirs=/nowhere", `listeners=${listeners}`];
  const words = settings.flatMap((setting) => ["--set", setting]);
  return runProgram(makeProgram(), ["health", ...words, ...options]);
}

// Browsers refuse it, and `fetch` with them; a broker may well listen there.
const MISTRUSTED_PORTS = [10_080, 6_697, 6_669, 6_668, 6_667, 6_666, 6_665, 6_566, 6_000];

it("a broker is asked for its health at any port", async () => {
  const server = createServer((_request, response) => response.end("ok\n"));
  for (const port of MISTRUSTED_PORTS) {
    if (server.listening) break;
    await new Promise<void>((resolve) => {
      server.once("error", () => resolve());
      server.listen(port, "127.0.0.1", resolve);
    });
  }
  const { port } = server.address() as AddressInfo;
  const said = vi.spyOn(process.stderr, "write");
  try {
    const listeners = `GRPC://127.0.0.1:1,INTERNAL://127.0.0.1:2,HTTP://127.0.0.1:${port}`;
    expect(await health(listeners)).toBe(EXIT.DONE);
    expect(said).not.toHaveBeenCalled();
  } finally {
    said.mockRestore();
    server.close();
  }
});

it("--caught-up fails for a broker that is ready but behind, and needs an HTTP listener", async () => {
  let isBehind = true;
  const server = createServer(({ url }, response) => {
    const fails = isBehind && url?.startsWith("/health/caught-up");
    response.writeHead(fails ? 503 : 200).end(fails ? "a replica is not in sync yet" : "ok");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const listeners = `GRPC://127.0.0.1:1,HTTP://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const said = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  try {
    expect(await health(listeners)).toBe(EXIT.DONE);
    expect(await health(listeners, "--caught-up")).toBe(EXIT.UNREACHABLE);
    expect(String(said.mock.lastCall?.[0])).toContain("not in sync yet");
    isBehind = false;
    expect(await health(listeners, "--caught-up")).toBe(EXIT.DONE);
    expect(await health(listeners, "--caught-up", "--live")).toBe(EXIT.USAGE);
    expect(await health("PLAINTEXT://127.0.0.1:1", "--caught-up")).toBe(EXIT.REFUSED);
    expect(String(said.mock.lastCall?.[0])).toContain("HTTPS listener, which --caught-up needs");
  } finally {
    said.mockRestore();
    server.close();
  }
});

// All that a broker has which is configured for Kafka's image.
it("a broker without HTTP is asked by Kafka's protocol", async () => {
  const ports = createNodePorts({ brokerId: 1, log: { level: "error" } });
  let ready = false;
  const server = new KafkaServer({
    broker: fakeBroker({ health: () => ({ live: true, ready, reason: "" }) }),
    ports,
    streams: new NodeByteStreams(ports.logger, { backlogCount: 10 }),
    config: { properties: new Map(), fetchMaxBytes: 1_000 },
  });
  const listener = await server.listen({ name: "PLAINTEXT", host: "127.0.0.1", port: 0 });
  const said = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const ask = (...options: readonly string[]): Promise<number> =>
    health(`PLAINTEXT://127.0.0.1:${listener.port},INTERNAL://127.0.0.1:2`, ...options);
  try {
    expect(await ask("--timeout-ms", "200")).toBe(EXIT.UNREACHABLE);
    expect(String(said.mock.calls[0]?.[0])).toContain(
      `no response from 127.0.0.1:${listener.port}`,
    );
    expect(await ask("--live")).toBe(EXIT.DONE);
    ready = true;
    expect(await ask()).toBe(EXIT.DONE);
  } finally {
    said.mockRestore();
    await listener.close();
  }
});
