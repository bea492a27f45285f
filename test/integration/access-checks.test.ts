/** Every entrance gives the broker's answer to a rule that would have no effect. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  Kafka,
  logLevel,
  ResourcePatternTypes,
} from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { MIRROR_CLIENT_ID } from "../../src/core/model/internal-topics.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { ottla } from "../support/cli.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-access-"));
const DENY = {
  principal: "User:alice",
  permission: "deny",
  operation: "read",
  resourceType: "topic",
  resourceName: "shop.*",
} as const;
const MEANT = 'did you mean the prefix "shop."?';

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 2,
    voters: 1,
    properties: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
    },
  });
  admin = new Admin(cluster.clientOptions);
});
afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
  rmSync(directory, { recursive: true });
});

const run = (line: string) => ottla([...line.split(" "), "-b", `${cluster.bootstrapServers}`]);

function http(method: string, path: string, body: object, brokerId = 1): Promise<Response> {
  return fetch(`http://127.0.0.1:${cluster.portsOf(brokerId).httpPort}/api/v1/${path}`, {
    method,
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
}

function apply(content: object) {
  const file = join(directory, "resources.json");
  writeFileSync(file, JSON.stringify(content));
  return run(`apply ${file}`);
}

test("a Deny that cannot match is refused everywhere, with the Allow beside it", async () => {
  const allow = { ...DENY, permission: "allow", resourceName: "*" } as const;
  await expect(admin.createAcls([allow, DENY])).rejects.toMatchObject({
    code: "INVALID_REQUEST",
    field: "resourceName",
    message: expect.stringContaining(MEANT),
  });
  await expect(admin.createAcls([allow, { ...allow, host: "pc" }])).rejects.toThrow("host");
  const response = await http("POST", "acls", { acls: [DENY] });
  expect([response.status, await response.json()]).toMatchObject([
    400,
    { error: { message: expect.stringContaining(MEANT) } },
  ]);
  const add = "acl add --user alice --deny --operation read --topic shop.*";
  const { principal, ...rule } = DENY;
  const users = [{ name: "a:b", passwordFile: "resources.json" }];
  const quotas = [{ user: "Group:shop", producer_byte_rate: 1 }];
  const applied = await apply({ acls: [{ principal, rules: [rule] }], users, quotas });
  for (const { code, stderr } of [await run(add), await run(`${add} --dry-run`), applied]) {
    expect(code).not.toBe(0);
    expect(stderr).toContain(MEANT);
  }
  expect(applied.stderr).toMatch(/a colon ends the name.*do not apply to groups/s);
  await expect(
    admin.explainAcl({
      principal,
      operation: "read",
      resourceType: "topic",
      resourceName: "shop.*",
    }),
  ).rejects.toThrow("matches no topic");
  expect(await admin.describeAcls()).toEqual([]);
});

test("Kafka's request and a mirror store such an ACL, and it stays usable", async () => {
  const brokers = [`127.0.0.1:${cluster.portsOf(1).kafkaPort}`];
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING }).admin();
  await kafka.connect();
  await kafka.createAcls({
    acl: [
      {
        principal: DENY.principal,
        host: "*",
        resourceName: DENY.resourceName,
        resourceType: AclResourceTypes.TOPIC,
        resourcePatternType: ResourcePatternTypes.LITERAL,
        operation: AclOperationTypes.READ,
        permissionType: AclPermissionTypes.DENY,
      },
    ],
  });
  await kafka.disconnect();
  await using mirror = new Admin({ ...cluster.clientOptions, clientId: MIRROR_CLIENT_ID });
  await mirror.createAcls([{ ...DENY, principal: "user:bob" }]);
  await expect.poll(() => admin.describeAcls()).toHaveLength(2);
  expect((await run("acl list")).stderr).toContain(MEANT);
  const applied = await apply(JSON.parse((await run("export --only acls --output json")).stdout));
  expect(applied).toMatchObject({ code: 0, stderr: expect.stringContaining(MEANT) });
  expect(await admin.deleteAcls([{}])).toHaveLength(2);
});

test("a change says whether it changed something, and passes on its warnings", async () => {
  const acls = [{ ...DENY, principal: "User:ANONYMOUS", resourceName: "t" }];
  const first = await http("POST", "acls", { acls });
  expect(first.headers.get("warning")).toContain("is a super user");
  expect(await first.json()).toEqual({ changed: true });
  expect(await admin.createAcls(acls)).toEqual([
    { changed: false, warnings: [expect.stringContaining("is a super user")] },
  ]);
  for (const [path, body] of [
    ["quotas", { entity: { user: "a" }, values: { consumer_byte_rate: 5 } }],
    ["limits", { prefix: "a", maxPartitions: 5 }],
  ] as const) {
    for (const changed of [true, false])
      expect(await (await http("PATCH", path, body, 2)).json()).toEqual({ changed });
  }
  for (const line of ["quota remove --user b", "limit remove b", "user delete b"]) {
    const stderr = expect.stringMatching(/has no quota|does not exist/);
    expect(await run(line)).toMatchObject({ code: 0, stdout: "", stderr });
  }
});

test("HTTP answers 429 when another broker leads the partition and throttles", async () => {
  await admin.createTopics([{ name: "far", partitions: 1, replicationFactor: 1 }]);
  const [topic] = await admin.describeTopics(["far"]);
  const other = topic?.partitions[0]?.leader === 1 ? 2 : 1;
  const post = (value: string) => http("POST", "topics/far/records", { value }, other);
  const setRate = (rate: number | null) =>
    admin.alterClientQuotas([
      { entity: { user: "ANONYMOUS" }, values: { producer_byte_rate: rate } },
    ]);
  await setRate(10);
  // The leader may not have the quota yet.
  let response = await post("x".repeat(10_000));
  while (response.status === 200) response = await post("x".repeat(10_000));
  expect(response.status).toBe(429);
  expect(Number(response.headers.get("retry-after"))).toBeGreaterThan(100);
  await setRate(null);
  await expect.poll(async () => (await post("a")).status, { timeout: 30_000 }).toBe(200);
});
