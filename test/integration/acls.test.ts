/** ACLs on the HTTP APIs and on open streams, across the brokers of a secure cluster. */
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { Client, credentials, Metadata, type StatusObject } from "@grpc/grpc-js";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { ottla } from "../../src/gen/ottla.js";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { metadataApplied } from "../support/metadata-applied.ts";
import { aclOf } from "../unit/server/access/guard/guard-fixture.ts";

const PASSWORD = "a long enough password";
const SCHEMA = { schema: '"string"' };
const RECORDS = { value: "v" };

let cluster: Cluster;
let admin: Admin;

function open(
  user: string | undefined,
  route: string,
  body?: unknown,
  headers = {},
): Promise<IncomingMessage> {
  const [method, path] = route.split(" ");
  const { caFile, password } = cluster.security;
  const options = {
    method,
    ca: readFileSync(caFile),
    auth: user && `${user}:${user === "admin" ? password : PASSWORD}`,
    headers: { ...(body !== undefined && { "content-type": "application/json" }), ...headers },
  };
  return new Promise((resolve, reject) => {
    request(`${cluster.httpUrlOf(1)}${path}`, options, resolve)
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}

async function call(...args: Parameters<typeof open>) {
  const response = await open(...args);
  return { status: response.statusCode, text: await text(response) };
}

async function grant(user: string, right: string, route: string): Promise<void> {
  await admin.createAcls([aclOf(user, right)]);
  // Broker 1 forwards reads and writes to the leaders, which check the ACLs again.
  await metadataApplied(cluster);
  await vi.waitFor(async () => expect((await call(user, route)).status).toBe(200), 120_000);
}

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 2,
    voters: 1,
    secure: true,
    topics: [
      { name: "t", partitions: 2, replicationFactor: 1 },
      { name: "secret", replicationFactor: 1 },
    ],
  });
  admin = new Admin(cluster.clientOptions);
  for (const user of ["none", "ann", "bob", "cem"]) await admin.createUser(user, PASSWORD);
  expect(
    (await call("admin", "POST /subjects/secret-value/versions", { schema: '"int"' })).status,
  ).toBe(200);
  await grant("ann", "write topic t", "GET /api/v1/topics/t");
});

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

test("a producer of a topic uses that topic's subjects and no others", async () => {
  const { id } = JSON.parse((await call("ann", "POST /subjects/t-value/versions", SCHEMA)).text);
  expect((await call("ann", `GET /schemas/ids/${id}`)).status).toBe(200);
  expect((await call("ann", "GET /subjects")).text).toBe('["t-value"]');
  const hidden = await call("ann", "GET /schemas/ids/1?subject=t-value");
  expect(JSON.parse(hidden.text)).toMatchObject({ error_code: 40301 });
  expect(hidden.text).not.toContain("secret");
  expect((await call("ann", "DELETE /subjects/t-value")).status).toBe(403);
  expect((await call("admin", "PUT /config/t-key", { alias: "secret-value" })).status).toBe(200);
  for (const route of ["GET /subjects/t-key/versions/1", "GET /api/v1/subjects/t-key"]) {
    const { status, text } = await call("ann", route);
    expect([status, text.includes("secret")]).toEqual([403, false]);
  }
  const references = [{ name: "t", subject: ":.:t-value", version: 1 }];
  await call("admin", "POST /subjects/:.secret:a/versions", { ...SCHEMA, references });
  expect((await call("admin", "GET /contexts")).text).toBe('[".",".secret"]');
  expect((await call("ann", "GET /contexts")).text).toBe('["."]');
});

test("reading needs Read, and a revocation ends an event stream", async () => {
  const records = "/api/v1/topics/t/records";
  expect((await call("ann", `POST ${records}`, RECORDS)).text).toContain('"failed":0');
  expect((await call("ann", `GET ${records}`)).status).toBe(403);
  await grant("ann", "read topic t", `GET ${records}`);
  const stream = await open("ann", `GET ${records}`, undefined, { accept: "text/event-stream" });
  await admin.deleteAcls([{ principal: "User:ann", operation: "read" }]);
  expect(await text(stream)).toMatch(/event: failure\n.*TOPIC_AUTHORIZATION_FAILED/);
});

test("what a page has fetched serves neither another user, nor its own after a revocation", async () => {
  const records = "/api/v1/topics/t/records";
  await call("ann", `POST ${records}`, Array(9).fill({ value: "v", partition: 0 }));
  await admin.createUser("eve", PASSWORD);
  await admin.createAcls([aclOf("eve", "describe topic t")]);
  await grant("eve", "read topic t", `GET ${records}`);
  const { cursor } = JSON.parse((await call("eve", `GET ${records}?partition=0&limit=2`)).text);
  const next = `GET ${records}?limit=2&cursor=${cursor}`;
  expect((await call("ann", next)).status).toBe(403);
  await admin.deleteAcls([{ principal: "User:eve", operation: "read" }]);
  await metadataApplied(cluster);
  expect((await call("eve", next)).status).toBe(403);
});

test("a write without Write is refused with acks=0 too, and learns no rule of the topic", async () => {
  await admin.createUser("dan", PASSWORD);
  await grant("dan", "describe topic t", "GET /api/v1/topics/t");
  for (const timestamp of [Date.now(), 2 * Date.now()]) {
    const { status, text } = await call("dan", "POST /api/v1/topics/t/records?acks=0", {
      value: "v",
      timestamp,
    });
    expect([status, JSON.parse(text).error.code]).toEqual([403, "TOPIC_AUTHORIZATION_FAILED"]);
  }
});

test("the REST Proxy's routes need Write and Read", async () => {
  const json = "application/vnd.kafka.json.v2+json";
  const produce = (user?: string) =>
    call(user, "POST /topics/t/partitions/1", { records: [RECORDS] }, { "content-type": json });
  const read = (user?: string) =>
    call(user, "GET /topics/t/partitions/1/records?offset=0&timeout=100", undefined, {
      // Other tests leave records in this partition that are not JSON.
      accept: "application/vnd.kafka.binary.v2+json",
    });
  for (const request of [produce, read]) {
    const statuses = [];
    for (const user of [undefined, "none", "admin"]) statuses.push((await request(user)).status);
    expect(statuses).toEqual([401, 403, 200]);
  }
});

const { v1 } = ottla;
const RECORDS_TYPES = {
  Send: [v1.SendRequest, v1.SendResponse],
  SendStream: [v1.SendRequest, v1.SendResponse],
  Read: [v1.ReadRequest, v1.ReadResponse],
  Subscribe: [v1.SubscribeRequest, v1.SubscribeResponse],
} as const;

/** `outcome` has the code of the call's status, and of each record that was not sent. */
function openRecords(user: string | undefined, method: keyof typeof RECORDS_TYPES, first: object) {
  const tls = credentials.createSsl(readFileSync(cluster.security.caFile));
  const address = cluster.bootstrapServers[0]?.replace("127.0.0.1", "localhost") ?? "";
  const client = new Client(address, tls);
  const metadata = new Metadata();
  if (user) metadata.set("authorization", `Basic ${btoa(`${user}:${PASSWORD}`)}`);
  const [request, response] = RECORDS_TYPES[method];
  const stream = client.makeBidiStreamRequest(
    `/ottla.v1.Records/${method}`,
    (message: object) => Buffer.from(request.encode(message).finish()),
    (bytes) => response.decode(bytes),
    metadata,
  );
  const codes: string[] = [];
  const records: unknown[] = [];
  stream.on("error", () => undefined);
  stream.on("data", (each) => {
    records.push(...(each.records ?? []));
    for (const { error } of each.results ?? []) if (error) codes.push(error.code);
  });
  const outcome = new Promise<string>((resolve) =>
    stream.on("status", ({ details, metadata }: StatusObject) => {
      const [code = details] = metadata.get("ottla-error-code");
      setImmediate(() => resolve(codes[0] ?? String(code)));
    }),
  );
  onTestFinished(() => {
    stream.cancel();
    client.close();
  });
  stream.write(first);
  if (method !== "Subscribe") stream.end();
  return { outcome, records };
}

const SEND = { topic: "t", records: [{ value: Buffer.from("v") }] };

test("the Records service refuses an anonymous caller and one without rights", async () => {
  const requests = {
    Send: SEND,
    SendStream: SEND,
    Read: { topic: "t" },
    Subscribe: { start: { groupId: "g", topics: ["t"] } },
  };
  for (const [name, first] of Object.entries(requests)) {
    const method = name as keyof typeof requests;
    expect(await openRecords(undefined, method, first).outcome).toBe("SASL_AUTHENTICATION_FAILED");
    expect(await openRecords("none", method, first).outcome, name).toMatch(
      /_AUTHORIZATION_FAILED$/,
    );
  }
  expect(await openRecords("ann", "Send", SEND).outcome).toBe("OK");
  expect(await openRecords("ann", "SendStream", SEND).outcome).toBe("OK");
});

test.each([
  [
    "bob",
    "TOPIC_AUTHORIZATION_FAILED",
    () => admin.deleteAcls([{ principal: "User:bob", resourceType: "topic" }]),
  ],
  ["cem", "SASL_AUTHENTICATION_FAILED", () => admin.deleteUsers(["cem"])],
])("the streams of Records that %s has open end with %s", async (user, code, revoke) => {
  expect(await openRecords("ann", "Send", SEND).outcome).toBe("OK");
  await admin.createAcls([aclOf(user, `read group ${user}`)]);
  await grant(user, "read topic t", "GET /api/v1/topics/t/records");
  const streams = [
    openRecords(user, "Read", { topic: "t", follow: true }),
    openRecords(user, "Subscribe", {
      start: { groupId: user, topics: ["t"], fromBeginning: true },
    }),
  ];
  for (const { records } of streams) await expect.poll(() => records).not.toEqual([]);
  await revoke();
  expect(await Promise.all(streams.map(({ outcome }) => outcome))).toEqual([code, code]);
});
