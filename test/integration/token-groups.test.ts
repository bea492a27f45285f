/** Several tokens of one user, on every protocol of a real cluster. */
import { readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { startTokenCluster, type TokenCluster } from "../../tools/support/token-cluster.ts";
import { jsonLines, ottla } from "../support/cli.ts";

const RECORDS = "/api/v1/topics/shop.orders/records";
let tokens: TokenCluster;
let admin: Admin;
let ca: Buffer;

const aclOf = (group: string, permission: "allow" | "deny") =>
  ({
    principal: `Group:${group}`,
    permission,
    operation: "all",
    resourceType: "topic",
    resourceName: "shop.",
    patternType: "prefixed",
  }) as const;

beforeAll(async () => {
  tokens = await startTokenCluster(2);
  ca = readFileSync(tokens.cluster.security.caFile);
  admin = new Admin(await tokens.optionsOf(["operators"]));
  await admin.createTopics(
    ["shop.orders", "shop.later"].map((name) => ({
      name,
      assignment: [[2]],
      configs: { "min.insync.replicas": "1" },
    })),
  );
  await admin.createAcls([aclOf("interns", "deny"), aclOf("shop", "allow")]);
  for (const id of [1, 2])
    await vi.waitUntil(async () => (await status(id, ["shop"], RECORDS)) === 200, 120_000);
});

afterAll(async () => {
  await admin?.close();
  await tokens?.[Symbol.asyncDispose]();
});

async function status(id: number, groups: string[], path: string, body?: object) {
  const headers = {
    authorization: `Bearer ${await tokens.token(groups)}`,
    "content-type": "application/json",
  };
  return await new Promise((resolve, reject) => {
    request(
      tokens.cluster.httpUrlOf(id) + path,
      { ca, headers, method: body ? "POST" : "GET" },
      (response) => response.resume().on("end", () => resolve(response.statusCode)),
    )
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}

test.each([1, 2])("HTTP and the registry on broker %i keep the tokens apart", async (id) => {
  for (const [path, body] of [
    [RECORDS, { value: "x" }],
    [RECORDS],
    ["/api/v1/topics/shop.orders/configs"],
    [`/subjects/shop.${id}-value/versions`, { schema: '"string"' }],
  ] as const) {
    const statuses: unknown[] = [];
    for (const groups of [["shop"], [], ["shop", "interns"]])
      statuses.push(await status(id, groups, path, body));
    expect(statuses, path).toEqual([200, 403, 403]);
  }
  // Only the pooled client's own identity decides this route.
  expect(await status(id, ["operators"], "/api/v1/acls")).toBe(200);
  expect(await status(id, ["shop"], "/api/v1/acls")).toBe(403);
});

test("a Kafka connection has the groups of its latest token", async () => {
  let groups = ["shop"];
  const client = new Kafka({
    brokers: [...tokens.cluster.kafkaBootstrapServers],
    ssl: { ca },
    sasl: {
      mechanism: "oauthbearer",
      oauthBearerProvider: async () => ({ value: await tokens.token(groups) }),
    },
    // The client re-authenticates before each request.
    reauthenticationThreshold: 7_200_000,
    connectionTimeout: 60_000,
    authenticationTimeout: 60_000,
    logLevel: logLevel.NOTHING,
  }).producer();
  await client.connect();
  onTestFinished(() => client.disconnect());
  const send = () => client.send({ topic: "shop.orders", messages: [{ value: "x" }] });
  await send();
  groups = [];
  await expect(send()).rejects.toThrow("Not authorized");
  groups = ["shop"];
  await send();
});

test("a scheduled record keeps its groups, including one that no ACL named yet", async () => {
  const topic = "shop.later";
  await using producer = new Producer(await tokens.optionsOf(["shop", "temps"]));
  await producer.send({ topic, value: "soon", delayMs: 1 });
  await expect
    .poll(() => admin.listOffsets([{ topic, partition: 0, offset: "end" }]))
    .toMatchObject([{ offset: 1 }]);
  await producer.send({ topic, value: "later", delayMs: 3_600_000 });
  await admin.createAcls([aclOf("temps", "deny")]);
  await expect
    .poll(() => admin.listSchedules({ topic }))
    .toMatchObject({ schedules: [{ stopped: { reason: "unauthorized" } }] });
});

test("the command shows a token's groups, and explains with them", async () => {
  const { cluster, directory } = tokens;
  const file = join(directory, "token");
  writeFileSync(file, await tokens.token(["shop"]));
  const login = [
    "--bootstrap-server",
    cluster.bootstrapServers.join(),
    "--ca-file",
    cluster.security.caFile,
    "--token-file",
    file,
  ];
  const run = async (line: string) =>
    jsonLines((await ottla([...line.split(" "), "--json", ...login])).stdout);
  const alice = { principal: "User:alice", groups: ["shop"] };
  expect(await run("whoami")).toEqual([
    {
      ...alice,
      subject: "alice",
      isSuperUser: false,
      groupsEnabled: true,
      host: "127.0.0.1",
      aclsEnforced: true,
    },
  ]);
  expect(await run("acl explain --operation read --topic shop.orders")).toMatchObject([
    { ...alice, acl: aclOf("shop", "allow") },
  ]);
});
