/** Producers without idempotence, whose tokens expire or lack a right. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { startTokenCluster, type TokenCluster } from "../../tools/support/token-cluster.ts";
import { ottla } from "../support/cli.ts";

let tokens: TokenCluster;
let admin: Admin;

beforeAll(async () => {
  tokens = await startTokenCluster(1, { "sasl.oauthbearer.clock.skew.seconds": "0" });
  admin = new Admin(await tokens.optionsOf(["operators"]));
  const names = ["acks-0", "acks-1", "throttled-0", "throttled-1", "closed", "read-only"];
  await admin.createTopics(names.map((name) => ({ name, assignment: [[1]] })));
});

afterAll(async () => {
  await admin?.close();
  await tokens?.[Symbol.asyncDispose]();
});

test.concurrent.for([0, 1] as const)(
  "acks %i stores each record once through a renewal that hangs and fails at first",
  async (acks, { expect }) => {
    const topic = `acks-${acks}`;
    let callsCount = 0;
    const token = () => {
      callsCount++;
      if (callsCount === 2) return new Promise<string>(() => undefined);
      if (callsCount > 1 && callsCount < 8) throw new Error("the provider is down");
      return tokens.token(["operators"], { exp: Math.floor(Date.now() / 1_000) + 25 });
    };
    const producer = new Producer({ ...tokens.cluster.clientOptions, acks, auth: { token } });
    const errors: string[] = [];
    producer.on(
      "error",
      ({ error, operation }) => operation === "produce" && errors.push(error.message),
    );
    const sends: Promise<unknown>[] = [];
    while (callsCount < 8) {
      sends.push(producer.send({ topic, value: "x" }));
      await delay(2);
    }
    await Promise.all(sends);
    await producer.close();
    expect(errors).toEqual([]);
    await expect
      .poll(() => admin.listOffsets([{ topic, partition: 0, offset: "end" }]))
      .toMatchObject([{ offset: sends.length }]);
  },
);

/** Sends a record that keeps the broker from reading further ones until the quota is raised. */
async function exceedQuota(producer: Producer, topic: string): Promise<void> {
  await setQuota(topic, 1);
  await producer.send({ topic, value: "x".repeat(100_000) });
  await producer.flush();
}

function setQuota(clientId: string, rate: number): Promise<unknown> {
  return admin.alterClientQuotas([{ entity: { clientId }, values: { producer_byte_rate: rate } }]);
}

test.concurrent.for([0, 1] as const)(
  "acks %i stores each record once if a quota outlasts the request timeout and a cached token",
  async (acks, { expect }) => {
    const topic = `throttled-${acks}`;
    let tokensCount = 0;
    let exp = 0;
    const token = () => {
      if (Date.now() >= exp * 1_000) {
        tokensCount++;
        exp = Math.floor(Date.now() / 1_000) + 20;
      }
      return tokens.token(["operators"], { exp });
    };
    const options = { acks, auth: { token }, clientId: topic, requestTimeoutMs: 10_000 };
    const producer = new Producer({ ...tokens.cluster.clientOptions, ...options });
    const errors: string[] = [];
    producer.on("error", ({ error }) => errors.push(error.message));
    await exceedQuota(producer, topic);
    const sends: Promise<unknown>[] = [];
    // More than the stream's flow control window.
    for (let count = 0; count < 10; count++)
      sends.push(producer.send({ topic, value: "x".repeat(900_000) }));
    await expect.poll(() => tokensCount).toBeGreaterThan(1);
    // A new stream is read once before its quota is checked.
    const ends = () => admin.listOffsets([{ topic, partition: 0, offset: "end" }]);
    await expect.poll(async () => (await ends())[0]?.offset).toBeGreaterThan(1);
    await setQuota(topic, 1e9);
    await Promise.all(sends);
    await producer.close();
    expect(errors).toEqual([]);
    expect(await ends()).toMatchObject([{ offset: 11 }]);
  },
);

test("a close that does not wait reports what acks 0 may have lost", async () => {
  const options = await tokens.optionsOf(["operators"]);
  const producer = new Producer({ ...options, acks: 0, clientId: "closed" });
  const errors: string[] = [];
  producer.on("error", ({ error }) => errors.push(error.message));
  await exceedQuota(producer, "closed");
  await producer.send({ topic: "closed", value: "x" });
  await producer.close({ timeoutMs: 0 });
  expect(errors.join()).toContain("may be lost");
});

test("produce --acks 0 fails if the broker refuses its records", async () => {
  const { cluster, directory } = tokens;
  await admin.createAcls([
    {
      principal: "User:alice",
      permission: "allow",
      operation: "read",
      resourceType: "topic",
      resourceName: "read-only",
    },
  ]);
  const file = join(directory, "token");
  writeFileSync(file, await tokens.token([]));
  const line = `produce read-only --acks 0 --bootstrap-server ${cluster.bootstrapServers}`;
  const login = ["--ca-file", cluster.security.caFile, "--token-file", file];
  const { code, stderr } = await ottla([...line.split(" "), ...login], { input: "a\nb\n" });
  expect(stderr).toContain("TOPIC_AUTHORIZATION_FAILED");
  expect(code).toBe(5);
});
