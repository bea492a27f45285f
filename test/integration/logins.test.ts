/** Logins on a real broker with TLS and ACLs. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { type RequestOptions, request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { type TestCertificate, testAuthority, writeCertificate } from "../support/certificates.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-logins-"));
let cluster: Cluster;
let admin: Admin;
let carol: TestCertificate;
let ca: string;

beforeAll(async () => {
  carol = await (await testAuthority()).client("carol");
  const { caFile } = writeCertificate(directory, "carol", carol);
  const properties = {
    "listener.name.https.ssl.ca.location": caFile,
    "listener.name.grpc_ssl.ssl.ca.location": caFile,
    "super.users": "User:CN=carol;User:alice",
  };
  cluster = await startCluster({ brokers: 1, secure: true, topics: ["orders"], properties });
  ca = readFileSync(cluster.security.caFile, "utf8");
  admin = new Admin(cluster.clientOptions);
  await admin.createUser("alice", "alice-secret");
  await admin.createUser("bob", "bob-secret");
});

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
  rmSync(directory, { recursive: true });
});

async function send(path: string, options: RequestOptions = {}): Promise<IncomingMessage> {
  const sent = request(`${cluster.httpUrl}${path}`, { ...options, ca, agent: false }).end();
  return (await once(sent, "response"))[0];
}

it("knows a client by its certificate on gRPC and HTTP", async () => {
  const { cert, key } = carol;
  const client = new Admin({ bootstrapServers: cluster.bootstrapServers, tls: { ca, cert, key } });
  expect(await client.listUsers().finally(() => client.close())).toHaveLength(2);
  const response = await send("/api/v1/session", { cert, key });
  expect(JSON.parse(Buffer.concat(await response.toArray()).toString())).toMatchObject({
    principal: "User:CN=carol",
    mechanism: "certificate",
  });
});

it("lets a stored user log in with SCRAM", async () => {
  const client = new Kafka({
    brokers: [...cluster.kafkaBootstrapServers],
    ssl: { ca },
    connectionTimeout: 120_000,
    sasl: { mechanism: "scram-sha-512", username: "alice", password: "alice-secret" },
    logLevel: logLevel.NOTHING,
  }).admin();
  await client.connect();
  expect(await client.listTopics().finally(() => client.disconnect())).toContain("orders");
});

it("serves metrics only with Describe on the cluster", async () => {
  const statusOf = async (auth: string | null) =>
    (await send("/metrics", { auth })).resume().statusCode;
  expect(await statusOf(null)).toBe(401);
  expect(await statusOf("bob:bob-secret")).toBe(403);
  expect(await statusOf("alice:alice-secret")).toBe(200);
});

it("ends a cookie's event stream when the password changes, and logs no secret", async () => {
  const login = await send("/api/v1/session", { method: "POST", auth: "alice:alice-secret" });
  const [setCookie = ""] = login.resume().headers["set-cookie"] ?? [];
  expect(setCookie).toMatch(/^__Host-.*; Secure$/);
  const cookie = setCookie.split(";")[0] as string;
  const headers = { cookie, accept: "text/event-stream" };
  const events = await send("/api/v1/topics/orders/records", { headers });
  expect(events.headers["content-type"]).toContain("text/event-stream");
  const ended = new Promise((resolve) =>
    events
      .on("error", () => {})
      .resume()
      .on("close", resolve),
  );
  await admin.alterUser("alice", "second-secret");
  await ended;
  expect((await send("/api/v1/session", { headers })).resume().statusCode).toBe(401);
  const log = cluster.logOf(1);
  expect(log).toMatch(/"event":"login".*"principal":"User:alice"/);
  for (const secret of ["-secret", cluster.security.password, cookie])
    expect(log).not.toContain(secret);
});
