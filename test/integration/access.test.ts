/** The command and the SDK against a cluster with TLS, logins and ACLs. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, secure: true });
  admin = new Admin(cluster.clientOptions);
  await admin.createTopics(["orders", "secret"].map((name) => ({ name, partitions: 1 })));
});
afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

const run = (line: string, login = cluster.security.auth, input = "") =>
  ottla(line.split(" "), {
    input,
    environment: {
      OTTLA_BOOTSTRAP_SERVERS: String(cluster.bootstrapServers),
      OTTLA_CA_FILE: cluster.security.caFile,
      OTTLA_USERNAME: login.username,
      OTTLA_PASSWORD: login.password,
    },
  });

async function newUser(username: string) {
  await admin.createUser(username, "hunter2");
  return { ...cluster.clientOptions, auth: { username, password: "hunter2" } };
}

async function firstOf(consumer: Consumer) {
  for await (const message of consumer) return message;
  return undefined;
}

test("a user is created, gets rights, produces, and loses them", async () => {
  const alice = {
    username: "alice",
    password: (await run("user create alice --generate")).stdout.trim(),
  };
  expect((await run("acl add --user alice --producer --topic orders")).stderr).toContain("3 ACLs");
  const [produced, explained] = await Promise.all([
    run("produce orders", alice, "a\n"),
    run("acl explain --user alice --operation write,read --topic orders --json"),
  ]);
  expect(produced.code).toBe(0);
  expect(explained.code).toBe(3);
  expect(jsonLines(explained.stdout)).toMatchObject([
    { allowed: true, rule: "allow User:alice from * to write topic orders" },
    { allowed: false, reason: "no-match" },
  ]);
  expect(jsonLines((await run("acl remove --user alice --json")).stdout)).toHaveLength(3);
  expect((await run("produce orders", alice, "b\n")).stderr).toContain(
    "TOPIC_AUTHORIZATION_FAILED",
  );
});

test("a quota is set with a unit, and removed", async () => {
  await run("quota set --default-user --client-id x producer_byte_rate=1MiB");
  expect(await admin.describeClientQuotas()).toEqual([
    { entity: { user: null, clientId: "x" }, values: { producer_byte_rate: 1_048_576 } },
  ]);
  await run("quota remove --default-user --client-id x");
  expect(await admin.describeClientQuotas()).toEqual([]);
});

test("suggest reads a log with a byte order mark and CRLF", async () => {
  const denial = {
    event: "denial",
    principal: "User:a",
    operation: "read",
    resourceType: "group",
    resourceName: "g",
  };
  const { stdout } = await run(
    "acl suggest",
    undefined,
    `\uFEFF${JSON.stringify(denial)}\r\nother\r\n`,
  );
  expect(stdout).toBe("ottla acl add --user User:a --group g --operation read\n");
});

test("each client names the right that it lacks", async () => {
  const options = await newUser("bob");
  const principal = "User:bob";
  await admin.createAcls([
    { principal, operation: "read", resourceType: "topic", resourceName: "orders" },
    { principal, operation: "read", resourceType: "group", resourceName: "own" },
  ]);
  await using producer = new Producer(options);
  await using transactional = new Producer({ ...options, transactionalId: "t" });
  await using bob = new Admin(options);
  const consume = async (topic: string, groupId?: string) => {
    await using consumer = new Consumer({ ...options, groupId });
    if (groupId === undefined) await consumer.assign([{ topic, partition: 0 }]);
    else await consumer.subscribe({ topics: [topic] });
    return await firstOf(consumer);
  };
  const codes = await Promise.all(
    [
      producer.send({ topic: "secret", value: "x" }),
      producer.send({ topic: "orders", value: "x" }),
      transactional.transaction((tx) => tx.send({ topic: "orders", value: "x" })),
      consume("secret"),
      consume("secret", "own"),
      consume("orders", "other"),
      bob.deleteTopics(["orders"]),
      bob.listUsers(),
    ].map((attempt) => attempt.catch(({ code }) => code.replace("_AUTHORIZATION_FAILED", ""))),
  );
  expect(codes).toEqual([
    "TOPIC",
    "TOPIC",
    "TRANSACTIONAL_ID",
    "TOPIC",
    "TOPIC",
    "GROUP",
    "TOPIC",
    "CLUSTER",
  ]);
  expect((await run("produce orders", options.auth, "x\n")).stderr).toContain(
    "User:bob lacks the right to write on topic orders",
  );
});

test("running clients fail when their user is deleted", async () => {
  const options = await newUser("carol");
  const all = { principal: "User:carol", operation: "all", resourceName: "*" } as const;
  await admin.createAcls([
    { ...all, resourceType: "topic" },
    { ...all, resourceType: "group" },
  ]);
  await using producer = new Producer(options);
  await using consumer = new Consumer({ ...options, groupId: "c", autoOffsetReset: "earliest" });
  await producer.send({ topic: "secret", value: "x" });
  await consumer.subscribe({ topics: ["secret"] });
  const refused = { code: "SASL_AUTHENTICATION_FAILED" };
  const consuming = async () => {
    for await (const _ of consumer) await admin.deleteUsers(["carol"]);
  };
  await expect(consuming()).rejects.toMatchObject(refused);
  await expect(producer.send({ topic: "secret", value: "y" })).rejects.toMatchObject(refused);
});
