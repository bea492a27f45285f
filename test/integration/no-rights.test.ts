/**
 * A user without ACLs sends a valid request for every operation of every listener. Each is refused or
 * filtered, and none changes anything. The operations come from the listeners' own tables, so a new
 * one fails here until it has a rule. No request has the word "secret", so no answer may have it.
 */
import { mkdtempSync, rmSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, credentials, Metadata, status as Status, type StatusObject } from "@grpc/grpc-js";
import protobuf from "protobufjs";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { ROUTES as REGISTRY_ROUTES } from "../../src/api/http/registry/routes.ts";
import { ROUTES as PROXY_ROUTES } from "../../src/api/http/rest-proxy/api.ts";
import { ROUTES as API_ROUTES } from "../../src/api/http/v1/api.ts";
import { HANDLERS } from "../../src/api/kafka/handlers/all.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { HTTP_APIS } from "../../src/core/config/http-config.ts";
import type { ApiName } from "../../src/core/kafka-wire/api-keys.ts";
import { BrokerProcess } from "../../src/main/broker-process.ts";
import { freePorts } from "../../src/main/local-cluster.ts";
import { LoggedInClient } from "../../tools/differential/logged-in-client.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { type TestAuthority, testAuthority, writeCertificate } from "../support/certificates.ts";
import { aclOf } from "../unit/server/access/guard/guard-fixture.ts";
import {
  denialsIn,
  GRPC_CASES,
  KAFKA_CASES,
  LOGIN_APIS,
} from "../unit/server/access/guard/request-cases.ts";
import {
  GRPC_LISTINGS,
  grpcStreamCases,
  HTTP_BODIES,
  HTTP_QUERIES,
  kafkaVariants,
  OPEN_ROUTES,
} from "./no-rights-cases.ts";

const HOST = "127.0.0.1";
const HIDDEN = "secret";
const USERS = `org.apache.kafka.common.security.plain.PlainLoginModule required user_root="root" user_none="none";`;
const STATE_METRICS =
  /^(?:\w+_last_applied_record_offset|kafka_log_log_log(?:end|start)offset)\b.*/gm;

const directory = mkdtempSync(join(tmpdir(), "ottla-no-rights-"));
let ports: Record<"kafka" | "grpc" | "http" | "https" | "internal", number>;
let authority: TestAuthority;
let broker: BrokerProcess;
let admin: Admin;
let topicId: string;
let stateBefore: unknown;

const basic = (user: string): string => `Basic ${btoa(`${user}:${user}`)}`;

async function http(user: string | undefined, route: string, body?: unknown) {
  const [method, path] = route.split(" ");
  const isProxy = path.startsWith("/topics/");
  const type = isProxy ? "application/vnd.kafka.json.v2+json" : "application/json";
  const headers = {
    accept: `${type}, application/json`,
    ...(body !== undefined && { "content-type": type }),
    ...(user && { authorization: basic(user) }),
  };
  const options = { method, headers, body: JSON.stringify(body) };
  const response = await fetch(`http://${HOST}:${ports.http}${path}`, options);
  return { status: response.status, text: await response.text() };
}

/** Every stored change moves the metadata log or a partition. Members of groups are only in memory. */
async function state() {
  const logs = (await http("root", "GET /metrics")).text.match(STATE_METRICS)?.sort();
  return { logs, groups: await admin.listGroups() };
}

function textOf(answer: unknown): string {
  return JSON.stringify(answer, function (this: Record<string, unknown>, key, value) {
    const given = this[key];
    if (given instanceof Uint8Array) return Buffer.from(given).toString("latin1");
    return typeof value === "bigint" ? String(value) : value;
  });
}

async function startBroker(): Promise<void> {
  const [kafka, grpc, http, https, internal] = await freePorts(5);
  ports = { kafka, grpc, http, https, internal };
  authority = await testAuthority();
  const files = writeCertificate(directory, "broker", await authority.broker());
  const listeners = {
    SASL_PLAINTEXT: kafka,
    GRPC: grpc,
    HTTP: http,
    HTTPS: https,
    INTERNAL: internal,
  };
  const properties = new Map(
    Object.entries({
      "log.dirs": join(directory, "data"),
      listeners: Object.entries(listeners)
        .map(([name, port]) => `${name}://${HOST}:${port}`)
        .join(),
      "http.apis": HTTP_APIS.join(),
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:root;User:CN=root",
      "auto.create.topics.enable": "true",
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
      "ssl.certificate.location": files.certFile,
      "ssl.key.location": files.keyFile,
      "ssl.ca.location": files.caFile,
      "ssl.client.auth": "requested",
      // A session that expires on a busy machine would change the metadata.
      "broker.session.timeout.ms": "600000",
    }),
  );
  for (const name of ["sasl_plaintext", "grpc", "http"]) {
    properties.set(`listener.name.${name}.sasl.enabled.mechanisms`, "PLAIN");
    properties.set(`listener.name.${name}.plain.sasl.jaas.config`, USERS);
  }
  broker = BrokerProcess.start({ id: 1, directory, properties });
  await broker.ready;
}

/** Creates what the requests name, and a hidden name or value beside and inside each of them. */
async function fill(): Promise<void> {
  const auth = { username: "root", password: "root" };
  const options = { bootstrapServers: `${HOST}:${ports.grpc}`, auth };
  admin = new Admin(options);
  await admin.createTopics(["t", "old", "older", HIDDEN].map((name) => ({ name, partitions: 1 })));
  await admin.createAcls([aclOf("other", `read topic ${HIDDEN}`)]);
  await admin.alterTopicLimits([{ prefix: HIDDEN, maxPartitions: 0 }]);
  await using producer = new Producer(options);
  for (const topic of ["t", HIDDEN]) await producer.send({ topic, key: "k", value: HIDDEN });
  for (const name of ["other", HIDDEN]) await admin.createUser(name, "a long enough password");
  const quota = { entity: { user: HIDDEN }, values: { producer_byte_rate: 1_000_000 } };
  expect(await http("root", "PATCH /api/v1/quotas", quota)).toMatchObject({
    status: expect.toBeOneOf([200, 204]),
  });
  const schema = JSON.stringify({ type: "enum", name: HIDDEN, symbols: ["A"] });
  for (const subject of ["t-value", `${HIDDEN}-value`, `:.${HIDDEN}:a`]) {
    expect((await http("root", `POST /subjects/${subject}/versions`, { schema })).status).toBe(200);
  }
  const kafka = new LoggedInClient(ports.kafka, HOST, "root");
  const succeeds = (api: ApiName, version: number, body: object) =>
    eventually(
      `${api} succeeds`,
      async () => !/"errorCode":[^0]/.test(textOf(await kafka.ask(api, version, body as never))),
    );
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: HIDDEN }];
  const topics = ["t", HIDDEN].map((name) => ({ name, partitions }));
  await succeeds("FindCoordinator", 2, { key: "g" });
  for (const groupId of ["g", "gone", HIDDEN]) {
    await succeeds("OffsetCommit", 7, {
      groupId,
      generationIdOrMemberEpoch: -1,
      memberId: "",
      topics,
    });
  }
  await succeeds("FindCoordinator", 2, { key: "x", keyType: 1 });
  for (const transactionalId of ["x", HIDDEN]) {
    await succeeds("InitProducerId", 2, { transactionalId, transactionTimeoutMs: 60_000 });
  }
  const metadata = await kafka.ask("Metadata", 12, { topics: null });
  topicId = metadata.topics.find(({ name }) => name === HIDDEN).topicId;
  kafka.close();
}

beforeAll(async () => {
  await startBroker();
  await fill();
  stateBefore = await state();
  for (const topic of [HIDDEN, "__consumer_offsets", "__transaction_state", "_schemas"]) {
    expect(stateBefore.logs.join()).toContain(`topic="${topic}"`);
  }
  expect(stateBefore.logs.join()).toContain("last_applied_record_offset");
});

afterEach(async () => expect(await state(), "nothing has changed").toEqual(stateBefore));

afterAll(async () => {
  await admin?.close();
  await broker?.stop(0);
  rmSync(directory, { recursive: true, force: true });
});

/** What is wrong with an answer, if anything. */
function faultsOf(name: string, answer: unknown, mustBeDenied: boolean): readonly string[] {
  const text = textOf(answer);
  const isWrong = text.includes(HIDDEN) || (mustBeDenied && denialsIn(answer).length === 0);
  return isWrong ? [`${name}: ${text.slice(0, 300)}`] : [];
}

test("the Kafka listener", async () => {
  const client = new LoggedInClient(ports.kafka, HOST, "none");
  const apis = Object.keys(HANDLERS).filter((api) => !LOGIN_APIS.includes(api));
  expect(apis.filter((api) => !(api in KAFKA_CASES))).toEqual([]);
  const faults: string[] = [];
  for (const api of apis) {
    const [rights, version, given] = KAFKA_CASES[api];
    const body = { ...(typeof given === "function" ? given(topicId) : given), validateOnly: false };
    faults.push(...faultsOf(api, await client.ask(api, version, body), rights.length > 0));
  }
  for (const [api, version, body] of kafkaVariants(topicId)) {
    faults.push(...faultsOf(`${api} v${version}`, await client.ask(api, version, body), false));
  }
  client.close();
  expect(faults).toEqual([]);
});

/** Resolves with the first response, or else with the status. */
function grpcCall(client: Client, method: protobuf.Method, request: object) {
  const { resolvedRequestType: input, resolvedResponseType: output } = method;
  const stream = client.makeBidiStreamRequest(
    `/ottla.v1.${method.parent.name}/${method.name}`,
    (message: object) => Buffer.from(input.encode(message).finish()),
    (bytes) => output.toObject(output.decode(bytes)),
    Metadata.fromHttp2Headers({ authorization: basic("none") }),
  );
  stream.write(request);
  if (!method.requestStream) stream.end();
  return new Promise<object>((resolve) => {
    stream.on("data", resolve);
    stream.on("error", ({ code, details, metadata }: StatusObject) =>
      resolve({ status: code, details, code: metadata.get("ottla-error-code") }),
    );
  }).finally(() => stream.cancel());
}

test("the gRPC listener, whose status for a denial is PERMISSION_DENIED", async () => {
  const root = new protobuf.Root().loadSync("proto/ottla/v1/ottla.proto").resolveAll();
  const methods = (root.lookup("ottla.v1") as protobuf.Namespace).nestedArray.flatMap((each) =>
    each instanceof protobuf.Service ? each.methodsArray : [],
  );
  const streams = grpcStreamCases(topicId);
  expect(
    methods.filter(({ name }) => !(name in GRPC_CASES || name in streams)).map(String),
  ).toEqual([]);
  const client = new Client(`${HOST}:${ports.grpc}`, credentials.createInsecure());
  const faults: string[] = [];
  for (const method of methods) {
    const { name } = method;
    const [rights, request] = GRPC_CASES[name] ?? [];
    for (const each of streams[name] ?? [{ ...request, validateOnly: false }]) {
      const answer = await grpcCall(client, method, each);
      faults.push(...faultsOf(name, answer, rights?.length !== 0));
      if ("status" in answer && answer.status !== Status.PERMISSION_DENIED) {
        faults.push(`${name}: ${textOf(answer)}`);
      }
    }
    if (name in GRPC_LISTINGS) {
      faults.push(...faultsOf(name, await grpcCall(client, method, GRPC_LISTINGS[name]), false));
    }
  }
  client.close();
  expect(faults).toEqual([]);
});

test.each([
  ["the HTTP API", API_ROUTES.map(({ method, path }) => `${method} /api/v1${path}`)],
  ["the REST Proxy", Object.keys(PROXY_ROUTES)],
  ["the schema registry", Object.keys(REGISTRY_ROUTES)],
  ["the metrics", ["GET /metrics"]],
])("%s, which also needs a login", async (_api, routes) => {
  const { guid } = JSON.parse((await http("root", "GET /schemas/ids/1")).text);
  const names = { topic: "t", subject: "t-value", group: "g", user: "other", transactionalId: "x" };
  const values = { ...names, guid, partition: "0", namespace: "-", name: "t" };
  const faults: string[] = [];
  for (const route of routes) {
    const asked =
      route.replace(/\{(\w+)\}/g, (_, name) => values[name] ?? "1") + (HTTP_QUERIES[route] ?? "");
    const body = HTTP_BODIES[route];
    if (body === undefined && /^P/.test(route)) faults.push(`${route} has no body in HTTP_BODIES`);
    const anonymous = await http(undefined, asked, body);
    if (anonymous.status !== 401) faults.push(`${route}: anonymous ${anonymous.status}`);
    const { status, text } = await http("none", asked, body);
    const isExpected = OPEN_ROUTES.has(route) ? status < 300 : status === 403;
    if (!isExpected || text.includes(HIDDEN))
      faults.push(`${route}: ${status} ${text.slice(0, 300)}`);
  }
  expect(faults).toEqual([]);
});

test("the metrics of a listener whose only login is a certificate", async () => {
  const statusOf = async (certificate: object) => {
    const options = { ...certificate, ca: authority.ca, agent: false };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(`https://${HOST}:${ports.https}/metrics`, options, resolve).on("error", reject);
    });
    return response.resume().statusCode;
  };
  expect(await statusOf({})).toBe(403);
  expect(await statusOf(await authority.client("none"))).toBe(403);
  expect(await statusOf(await authority.client("root"))).toBe(200);
});
