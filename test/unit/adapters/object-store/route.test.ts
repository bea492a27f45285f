/** Proxies and private authorities. Every server is the test's own, on loopback. */
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { afterAll, expect, it } from "vitest";
import { openObjectStore } from "../../../../src/adapters/object-store/open-object-store.ts";
import { proxyFor } from "../../../../src/adapters/object-store/s3/proxy.ts";
import { testAuthority, writeCertificate } from "../../../support/certificates.ts";
import { mockServer, STORED } from "./mock-server.ts";

const BYTES = [Uint8Array.of(1, 2, 3)];
const LOGIN = `Basic ${btoa("user:hunter@2")}`;

const root = await mkdtemp(join(tmpdir(), "ottla-route-"));
const certificate = await (await testAuthority()).broker();
const { caFile } = writeCertificate(root, "store", certificate);
const secure = createServer(certificate, (request, response) => {
  request.resume().on("end", () => response.writeHead(200, { etag: '"e"' }).end());
});
await once(secure.listen(0, "127.0.0.1"), "listening");
const { port } = secure.address() as AddressInfo;
const SECURE = `https://127.0.0.1:${port}`;
afterAll(async () => {
  secure.close().closeAllConnections();
  await rm(root, { recursive: true, force: true });
});

function open(endpoint: string, variables: NodeJS.ProcessEnv = {}) {
  const environment = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret", ...variables };
  return openObjectStore(`s3://bucket?endpoint=${endpoint}`, { environment });
}

/** It answers plain requests itself, and tunnels only to the secure store. */
async function startProxy(password = "hunter%402") {
  const { endpoint, seen, server } = await mockServer(STORED);
  const tunnels: unknown[] = [];
  server.on("connect", ({ headers, url }, socket) => {
    if (headers["proxy-authorization"] !== LOGIN) {
      socket.on("error", () => {}).end("HTTP/1.1 407 No\r\nContent-Length: 4000\r\n\r\n<html>");
      return;
    }
    tunnels.push(url);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});
  });
  return { seen, tunnels, url: endpoint.replace("//", `//user:${password}@`) };
}

it("sends plain requests to HTTP_PROXY", async () => {
  const [proxy, direct] = [await startProxy(), await mockServer(STORED)];
  const store = await open(direct.endpoint, { HTTP_PROXY: proxy.url });
  await store.put("k", BYTES);
  await store.put("k", BYTES);
  const headers = { "proxy-authorization": LOGIN };
  const request = { url: `${direct.endpoint}/bucket/k`, headers, body: Buffer.concat(BYTES) };
  expect([proxy.seen, direct.seen]).toMatchObject([[request, request], []]);
});

it("tunnels through https_proxy, and still checks the store's certificate", async () => {
  const proxy = await startProxy();
  await (await open(`${SECURE}&ca=${caFile}`, { https_proxy: proxy.url })).put("k", BYTES);
  expect(proxy.tunnels).toEqual([`127.0.0.1:${port}`]);
  const untrusting = await open(SECURE, { https_proxy: proxy.url });
  await expect(untrusting.put("k", BYTES)).rejects.toThrow("add ca=FILE");
});

it.each([
  ["hunter3", /^(?!.*hunter).*HTTP 407.*through the proxy http:\/\/127/],
  ["hunter/3", /^(?!.*hunter)HTTPS_PROXY is not the URL of an HTTP proxy/],
])("does not repeat the proxy's wrong password %s", async (password, message) => {
  const store = await open(SECURE, { HTTPS_PROXY: (await startProxy(password)).url });
  await expect(store.put("k", BYTES)).rejects.toThrow(message);
});

it("reads the CA file again until it fits", async () => {
  const path = join(root, "late.crt");
  const store = await open(`${SECURE}&ca=${path}`);
  await expect(store.put("k", BYTES)).rejects.toThrow("ENOENT");
  await writeFile(path, "text");
  await expect(store.put("k", BYTES)).rejects.toThrow("expected a file of PEM certificates");
  const other = (await testAuthority("Other")).ca;
  await writeFile(path, other);
  await expect(store.put("k", BYTES)).rejects.toThrow("certificate is not accepted");
  await writeFile(path, `${other}\n${certificate.ca}`);
  await store.put("k", BYTES);
});

it.each([
  ["*", "a.test", true],
  ["other, S3.test", "bucket.s3.test", true],
  [".s3.test", "s3.test", true],
  ["*.test:443", "a.test", true],
  ["a.test:9000", "a.test", false],
  ["s3.test", "nos3.test", false],
  ["10.0.0.0/8", "10.1.2.3:9000", true],
  ["10.0.0.0/16,2.3,10.0.0.0/99,::/0", "10.1.2.3", false],
  ["::1", "[::1]", true],
  ["[::1]:9000", "[::1]:9000", true],
])("NO_PROXY=%s covers %s: %s", (NO_PROXY, host, isDirect) => {
  const proxy = proxyFor(new URL(`https://${host}`), { NO_PROXY, HTTPS_PROXY: "proxy.test:3128" });
  expect(proxy?.origin).toBe(isDirect ? undefined : "http://proxy.test:3128");
});
