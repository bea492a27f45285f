/** ACLs on the HTTP APIs and on open streams, across the brokers of a secure cluster. */
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { ROUTES as REGISTRY_ROUTES } from "../../src/api/http/registry/routes.ts";
import { ROUTES } from "../../src/api/http/v1/api.ts";
import { Admin } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { aclOf } from "../unit/guard/guard-fixture.ts";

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
  await vi.waitFor(async () => expect((await call(user, route)).status).toBe(200), 10_000);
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
  for (const user of ["none", "ann"]) await admin.createUser(user, PASSWORD);
  expect(
    (await call("admin", "POST /subjects/secret-value/versions", { schema: '"int"' })).status,
  ).toBe(200);
  await grant("ann", "write topic t", "GET /api/v1/topics/t");
}, 90_000);

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

/** The routes that need no right. Their answers must not name what is hidden. */
const OPEN = new Set([
  ...["", "/openapi.json", "/cluster", "/groups", "/subjects", "/topics", "/transactions"].map(
    (path) => `GET /api/v1${path}`,
  ),
  ...[
    "/",
    "/v1/metadata/id",
    "/v1/metadata/version",
    "/contexts",
    "/schemas",
    "/schemas/types",
    "/subjects",
    "/brokers",
    "/topics",
  ].map((path) => `GET ${path}`),
]);
const BODIES: Record<string, unknown> = {
  "POST /api/v1/topics": { name: "new" },
  "POST /api/v1/topics/{topic}/partitions": { partitions: 9 },
  "PATCH /api/v1/topics/{topic}/configs": { configs: { "retention.ms": "1000" } },
  "POST /api/v1/topics/{topic}/records": RECORDS,
  "POST /api/v1/topics/{topic}/trace": { key: "k", value: "v" },
  "POST /api/v1/groups/{group}/reset-offsets": { to: { type: "earliest" } },
};
const VALUES: Record<string, string> = {
  topic: "secret",
  subject: "secret-value",
  id: "1",
  version: "1",
  partition: "0",
};

test("every route needs a login, and refuses or filters for a user without rights", async () => {
  const { guid } = JSON.parse((await call("admin", "GET /schemas/ids/1")).text);
  const routes = [
    ...ROUTES.filter(({ path }) => !/^\/(session|login|logout|users|acls|quotas)/.test(path)).map(
      ({ method, path }) => `${method} /api/v1${path}`,
    ),
    ...Object.keys(REGISTRY_ROUTES).filter(
      (route) => route !== "GET /" && !route.includes("/associations/"),
    ),
    ...["/brokers", "/topics", "/topics/{topic}", "/topics/{topic}/partitions", "/metrics"].map(
      (path) => `GET ${path}`,
    ),
  ];
  const wrong: string[] = [];
  for (const route of routes) {
    const filled = route.replace(
      /\{(\w+)\}/g,
      (_, name) => ({ ...VALUES, guid })[name as "guid"] ?? "x",
    );
    const asked =
      route === "DELETE /api/v1/topics/{topic}/records" ? `${filled}?before=end` : filled;
    const body = BODIES[route] ?? (/^(GET|DELETE)/.test(route) ? undefined : {});
    const anonymous = await call(undefined, asked, body);
    if (anonymous.status !== 401) wrong.push(`${route}: anonymous ${anonymous.status}`);
    const { status, text } = await call("none", asked, body);
    const leaks = OPEN.has(route) && text.includes('"secret');
    if (status !== (OPEN.has(route) ? 200 : 403) || leaks)
      wrong.push(`${route}: ${status} ${text.slice(0, 200)}`);
  }
  expect(wrong).toEqual([]);
}, 60_000);

test("a producer of a topic uses that topic's subjects and no others", async () => {
  const { id } = JSON.parse((await call("ann", "POST /subjects/t-value/versions", SCHEMA)).text);
  expect((await call("ann", `GET /schemas/ids/${id}`)).status).toBe(200);
  expect((await call("ann", "GET /subjects")).text).toBe('["t-value"]');
  const hidden = await call("ann", "GET /schemas/ids/1?subject=t-value");
  expect(JSON.parse(hidden.text)).toMatchObject({ error_code: 40301 });
  expect(hidden.text).not.toContain("secret");
  expect((await call("ann", "DELETE /subjects/t-value")).status).toBe(403);
  expect((await call("admin", "PUT /config/t-key", { alias: "secret-value" })).status).toBe(200);
  expect((await call("ann", "GET /subjects/t-key/versions/1")).status).toBe(403);
}, 30_000);

test("reading needs Read, and a revocation ends an event stream", async () => {
  const records = "/api/v1/topics/t/records";
  expect((await call("ann", `POST ${records}`, RECORDS)).text).toContain('"failed":0');
  expect((await call("ann", `GET ${records}`)).status).toBe(403);
  await grant("ann", "read topic t", `GET ${records}`);
  const stream = await open("ann", `GET ${records}`, undefined, { accept: "text/event-stream" });
  await admin.deleteAcls([{ principal: "User:ann", operation: "read" }]);
  expect(await text(stream)).toMatch(/event: failure\n.*TOPIC_AUTHORIZATION_FAILED/);
}, 30_000);
