import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { dialingAgent, POOLED } from "../../../../src/adapters/system/dialing-agent.ts";
import { testAuthority } from "../../../support/certificates.ts";
import { nameServer, OTHER, silentHost } from "../../../support/hosts.ts";

const PATIENT_MS = 120_000;
const pem = await (await testAuthority()).broker();

async function serve(isSecure: boolean) {
  const server = isSecure ? https.createServer(pem) : http.createServer();
  const seen = { connectionsCount: 0 };
  server.on("connection", () => seen.connectionsCount++);
  server.on("request", (_request, response) => response.end("ok"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return { port: (server.address() as AddressInfo).port, seen };
}

async function get(url: string, agent: http.Agent, timeout = PATIENT_MS): Promise<string> {
  const request = (url.startsWith("https") ? https : http).get(url, { agent, timeout });
  request.on("timeout", () => request.destroy(new Error("silent")));
  return await text((await once(request, "response"))[0]);
}

test("a handshake that is never answered is given up, and its connection is closed", async () => {
  const { open, port } = await silentHost("127.0.0.1");
  const agent = dialingAgent(true, POOLED, 200);
  await expect(get(`https://127.0.0.1:${port}`, agent)).rejects.toThrow("ETIMEDOUT");
  await expect.poll(() => open.size).toBe(0);
});

test("a silent address does not hide the next one, whose certificate must fit the name", async () => {
  const { port } = await serve(true);
  await silentHost(OTHER, port);
  const lookup = nameServer(() => [OTHER, "127.0.0.1"]);
  const agent = dialingAgent(true, { ca: pem.ca }, PATIENT_MS);
  expect(await get(`https://localhost:${port}`, agent)).toBe("ok");
  lookup.mockResolvedValue([{ address: "127.0.0.1" }] as never);
  await expect(get(`https://other.test:${port}`, agent)).rejects.toMatchObject({
    code: "ERR_TLS_CERT_ALTNAME_INVALID",
  });
});

test("without TLS, the request after an unanswered one prefers another address", async () => {
  const { port } = await serve(false);
  await silentHost(OTHER, port);
  nameServer(() => [OTHER, "127.0.0.1"]);
  const agent = dialingAgent(false, POOLED, PATIENT_MS);
  const attempt = () => get(`http://two.test:${port}`, agent, 200).catch(String);
  await expect.poll(attempt, { timeout: 20_000 }).toBe("ok");
});

test("a burst of requests shares maxSockets connections", async () => {
  const { port, seen } = await serve(false);
  const agent = dialingAgent(false, { ...POOLED, maxSockets: 2 }, PATIENT_MS);
  const burst = Array.from({ length: 20 }, () => get(`http://127.0.0.1:${port}`, agent));
  expect(await Promise.all(burst)).toEqual(Array(20).fill("ok"));
  expect(seen.connectionsCount).toBe(2);
});

test("every waiting request gets its own attempt, and so its own lookup", async () => {
  const { port } = await serve(false);
  const answers = [[OTHER], [OTHER], ["127.0.0.1"]];
  nameServer(() => answers.shift() ?? []);
  const agent = dialingAgent(false, { ...POOLED, maxSockets: 1 }, PATIENT_MS);
  const attempt = () => get(`http://moves.test:${port}`, agent).catch(() => "failed");
  expect(await Promise.all([attempt(), attempt(), attempt()])).toEqual(["failed", "failed", "ok"]);
});

test("an application's own lookup function is used", async () => {
  const { port } = await serve(true);
  nameServer(() => [OTHER]);
  const agent = dialingAgent(true, {
    ca: pem.ca,
    lookup: (_host, _options, done) => done(null, [{ address: "127.0.0.1", family: 4 }]),
  });
  expect(await get(`https://localhost:${port}`, agent)).toBe("ok");
});
