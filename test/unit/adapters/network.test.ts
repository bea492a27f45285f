/** What the listeners do for clients at a distance. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { expect, it, onTestFinished } from "vitest";
import { MonitorExporter } from "../../../src/adapters/metrics/monitor-exporter.ts";
import { SocketStream } from "../../../src/adapters/network/node-byte-streams.ts";
import { testAuthority } from "../../support/certificates.ts";

it.each([false, true])("shows the progress of one long write (TLS: %s)", async (isSecure) => {
  const pem = await (await testAuthority()).broker();
  const server = isSecure ? createTlsServer(pem) : createServer({ pauseOnConnect: true });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const to = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const client = isSecure ? connectTls({ ...to, ca: pem.ca }) : connect(to);
  const [socket] = (await once(server, isSecure ? "secureConnection" : "connection")) as [Socket];
  const stream = new SocketStream(socket);
  onTestFinished(() => {
    stream.destroy();
    server.close();
  });
  const lengthBytes = 96 << 20;
  stream.write([new Uint8Array(lengthBytes)]);
  let readBytes = 0;
  for await (const chunk of client) {
    readBytes += chunk.length;
    if (readBytes < 8 << 20) continue;
    expect(stream.queuedBytes).toBe(lengthBytes);
    expect(stream.sentBytes).toBeGreaterThanOrEqual(readBytes);
    expect(stream.sentBytes).toBeLessThan(lengthBytes);
    break;
  }
  expect(readBytes).toBeGreaterThanOrEqual(8 << 20);
});

it("keeps the monitor's idle connections for longer than a load balancer does", async () => {
  const server = await new MonitorExporter().listen("127.0.0.1", 0, () => {});
  onTestFinished(() => void server.close());
  const response = await fetch(`http://127.0.0.1:${server.port}/metrics`);
  expect(response.headers.get("keep-alive")).toBe("timeout=620");
});
