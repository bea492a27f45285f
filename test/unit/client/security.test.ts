import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import {
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
  status,
} from "@grpc/grpc-js";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { GrpcTransport } from "../../../src/client/cluster/grpc-transport.ts";
import { methodPath } from "../../../src/client/cluster/wire.ts";
import { Admin, Consumer, Producer, type SecurityOptions } from "../../../src/client/index.ts";
import { SchemaRegistry } from "../../../src/client/schema/index.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { testAuthority } from "../../support/certificates.ts";

const authority = await testAuthority();
const foreign = await testAuthority();
const broker = await authority.broker(1, { hosts: ["127.0.0.1"] });
const alice = await authority.client("alice");
const directory = mkdtempSync(join(tmpdir(), "ottla-security-"));
afterAll(() => rmSync(directory, { recursive: true }));

const { ca } = authority;
const PASSWORD = "sésame:open";
const BASIC = `Basic ${Buffer.from(`alice:${PASSWORD}`).toString("base64")}`;
const PATIENCE_MS = 120_000;
const NO_TOPICS = { topics: [], noTopics: true, allowAutoTopicCreation: false };
const REFUSED = { code: status.UNAUTHENTICATED, details: "refused", metadata: new Metadata() };

/** A gRPC server that answers Metadata with an empty message if the header is in `accepted`. */
async function serve(mode: "plain" | "tls" | "mutual", accepted?: Set<string>) {
  const server = new Server();
  const streams: ServerDuplexStream<Buffer, Buffer>[] = [];
  const same = (bytes: Buffer): Buffer => bytes;
  const answer = (call: ServerUnaryCall<Buffer, Buffer>, done: sendUnaryData<Buffer>): void => {
    const isAccepted = accepted?.has(String(call.metadata.get("authorization")[0])) ?? true;
    done(isAccepted ? null : REFUSED, Buffer.alloc(0));
  };
  server.register(methodPath("Metadata"), answer, same, same, "unary");
  const keep = (call: ServerDuplexStream<Buffer, Buffer>) => void streams.push(call);
  server.register(methodPath("Fetch"), keep, same, same, "bidi");
  const pair = { private_key: Buffer.from(broker.key), cert_chain: Buffer.from(broker.cert) };
  const credentials =
    mode === "plain"
      ? ServerCredentials.createInsecure()
      : ServerCredentials.createSsl(Buffer.from(ca), [pair], mode === "mutual");
  const port = await new Promise<number>((resolve) =>
    server.bindAsync("127.0.0.1:0", credentials, (_error, bound) => resolve(bound)),
  );
  onTestFinished(() => server.forceShutdown());
  return { address: { host: "127.0.0.1", port }, bootstrapServers: `127.0.0.1:${port}`, streams };
}

async function listTopics(bootstrapServers: string, security: SecurityOptions) {
  await using admin = new Admin({ bootstrapServers, connectTimeoutMs: PATIENCE_MS, ...security });
  return await admin.listTopics();
}

test("a client connects with TLS, a certificate and a password", async () => {
  const { bootstrapServers } = await serve("mutual", new Set([BASIC]));
  const auth = { username: "alice", password: PASSWORD };
  expect(await listTopics(bootstrapServers, { tls: alice, auth })).toEqual([]);
});

test.each([
  ["tls", {}, /listener uses TLS, but the client does not/],
  ["plain", { tls: { ca } }, /listener does not use TLS/],
  ["tls", { tls: true }, /certificate is not trusted/],
  ["tls", { tls: { ca: foreign.ca } }, /certificate is not trusted/],
  ["tls", { tls: { ca, servername: "other.test" } }, /not trusted: Hostname/],
  ["mutual", { tls: { ca } }, /requires a client certificate/],
  ["mutual", { tls: { ...(await foreign.client("eve")), ca } }, /client's certificate|refused/],
] as const)("a %s listener and wrong settings (%#) give the reason", async (mode, given, text) => {
  const { bootstrapServers } = await serve(mode);
  await expect(listTopics(bootstrapServers, given)).rejects.toMatchObject({
    code: "SSL_AUTHENTICATION_FAILED",
    retriable: false,
    message: expect.stringMatching(text),
  });
});

test("every client reports a wrong password, and shows it nowhere", async () => {
  const { bootstrapServers } = await serve("plain", new Set([BASIC]));
  const options = { bootstrapServers, auth: { username: "alice", password: "hunter2" } };
  await using producer = new Producer(options);
  await using transactional = new Producer({ ...options, transactionalId: "t" });
  await using consumer = new Consumer(options);
  await using member = new Consumer({ ...options, groupId: "g" });
  const first = async (each: typeof consumer, start: () => unknown) => {
    await start();
    for await (const message of each) return message;
    return undefined;
  };
  const errors = await Promise.all(
    [
      listTopics(bootstrapServers, options),
      producer.send({ topic: "a", value: "x" }),
      transactional.transaction((tx) => tx.send({ topic: "a", value: "x" })),
      first(consumer, () => consumer.assign([{ topic: "a", partition: 0 }])),
      first(member, () => member.subscribe({ topics: ["a"] })),
    ].map((attempt) => attempt.catch((error: OttlaError) => error)),
  );
  for (const error of errors) expect(error).toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });
  const shown = inspect([errors, producer, member, producer.status(), member.status()], {
    depth: null,
    showHidden: true,
  });
  expect(shown).not.toContain("hunter2");
  expect(shown).not.toContain(Buffer.from("alice:hunter2").toString("base64"));
});

test("a stream that is logged out can be reopened only if a new token is accepted", async () => {
  const accepted = new Set(["Bearer t1"]);
  const { address, streams } = await serve("plain", accepted);
  let count = 0;
  const auth = { token: async () => `t${++count}\n` };
  const connection = new GrpcTransport(systemClock, "", { auth }).connect(address);
  onTestFinished(() => connection.close());
  const loggedOut = async (next: string): Promise<OttlaError> => {
    const ended = new Promise<OttlaError>((onEnd) =>
      connection.openFetch({ onMessage: () => undefined, onEnd }),
    );
    await expect.poll(() => streams).toHaveLength(1);
    accepted.clear();
    accepted.add(next);
    streams.pop()?.emit("error", REFUSED);
    return await ended;
  };
  await connection.call("Metadata", NO_TOPICS, { timeoutMs: PATIENCE_MS });
  expect(await loggedOut("Bearer t2")).toMatchObject({ retriable: true });
  expect(count).toBe(2);
  expect(await loggedOut("none")).toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });
});

test("a token function that fails is named", async () => {
  const { bootstrapServers } = await serve("plain");
  const auth = { token: () => Promise.reject(new Error("no provider")) };
  await expect(listTopics(bootstrapServers, { auth })).rejects.toMatchObject({
    code: "SASL_AUTHENTICATION_FAILED",
    message: "the token function failed: no provider",
  });
});

test.each([
  [new Error("down"), "NETWORK_EXCEPTION", "SCHEMA_REGISTRY_UNAVAILABLE"],
  [
    new OttlaError("INVALID_ARGUMENT", "no file"),
    "NETWORK_EXCEPTION",
    "SCHEMA_REGISTRY_UNAVAILABLE",
  ],
  [
    new OttlaError("SASL_AUTHENTICATION_FAILED", "ended"),
    "SASL_AUTHENTICATION_FAILED",
    "SCHEMA_REGISTRY_REFUSED",
  ],
])("a running client's token function throws %s", async (thrown, code, registryCode) => {
  const accepted = new Set(["Bearer t"]);
  const { address, bootstrapServers } = await serve("plain", accepted);
  const auth = { token: () => (accepted.size > 0 ? "t" : Promise.reject(thrown)) };
  const connection = new GrpcTransport(systemClock, "", { auth }).connect(address);
  onTestFinished(() => connection.close());
  const call = () => connection.call("Metadata", NO_TOPICS, { timeoutMs: PATIENCE_MS });
  await call();
  accepted.clear();
  const message = expect.stringContaining(thrown.message);
  await expect(call()).rejects.toMatchObject({ code, message });
  const ended = new Promise((onEnd) => connection.openFetch({ onMessage: () => undefined, onEnd }));
  expect(await ended).toMatchObject({ code, message });
  const registry = new SchemaRegistry({
    url: `http://${bootstrapServers}`,
    auth,
    retryTimeoutMs: 0,
  });
  await expect(registry.subjects()).rejects.toMatchObject({ code: registryCode, message });
});

test("a new connection reads the files again, and a bad file keeps the last good one", async () => {
  const { address } = await serve("tls");
  const caFile = join(directory, "ca.pem");
  writeFileSync(caFile, foreign.ca);
  const transport = new GrpcTransport(systemClock, "", { tls: { caFile } });
  const call = () => {
    const connection = transport.connect(address);
    return connection
      .call("Metadata", NO_TOPICS, { timeoutMs: PATIENCE_MS })
      .finally(() => connection.close());
  };
  await expect(call()).rejects.toMatchObject({ code: "SSL_AUTHENTICATION_FAILED" });
  for (const content of [ca, ""]) {
    writeFileSync(caFile, content);
    await expect(call()).resolves.toMatchObject({ topics: [] });
  }
});

test.each([
  [{ tls: "yes" }, "tls"],
  [{ tls: { ca: "" } }, "tls.ca"],
  [{ tls: { caFile: join(directory, "none") } }, "tls.caFile"],
  [{ tls: { ca, caFile: "x" } }, "tls.ca"],
  [{ tls: { cert: alice.cert } }, "tls"],
  [{ tls: { cert: alice.cert, key: broker.key } }, "tls.key"],
  [{ tls: { cert: alice.cert, keyFile: "-----BEGIN hunter2" } }, "tls.keyFile"],
  [{ tls: { rejectUnauthorized: false } }, "tls.rejectUnauthorized"],
  [{ auth: "hunter2" }, "auth"],
  [{ auth: { username: "a" } }, "auth.password"],
  [{ auth: { username: "a:hunter2", password: "" } }, "auth.username"],
  [{ auth: { token: "hunter2 x" } }, "auth.token"],
])("bad option %# is refused without its value", (security, field) => {
  expect(() => new Admin({ bootstrapServers: "127.0.0.1:1", ...(security as object) })).toThrow(
    expect.objectContaining({ field, message: expect.not.stringContaining("hunter2") }),
  );
});

test("the schema client reads a CA file, renews its token and reports a foreign server", async () => {
  const server = createServer(broker, (request, response) => {
    response.statusCode = request.headers.authorization === "Bearer t2" ? 200 : 401;
    response.end("[]");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const caFile = join(directory, "registry.pem");
  writeFileSync(caFile, foreign.ca);
  let count = 0;
  const auth = { token: () => `t${++count}` };
  const registry = new SchemaRegistry({ url, tls: { caFile }, auth });
  await expect(registry.subjects()).rejects.toMatchObject({ code: "SSL_AUTHENTICATION_FAILED" });
  writeFileSync(caFile, ca);
  expect(await registry.subjects()).toEqual([]);
  expect(() => new SchemaRegistry({ url: "http://registry.test", auth })).toThrow(
    /only over https/,
  );
});
