/**
 * Uses every listener of a secure cluster, with brokers and clients on the Node that runs this file.
 * Prints the complaints of each check as JSON.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { get } from "node:https";
import { Kafka, logLevel } from "kafkajs";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";

const TOPIC = "smoke";
const WITHIN_MS = 60_000;
const [username, password] = ["smoke", "smoke-password"];
/** Longer than a TLS record and an HTTP/2 frame, so that it is received in place. */
const value = randomBytes(300_000);

const cluster = await startCluster({
  brokers: 2,
  secure: true,
  topics: [{ name: TOPIC, partitions: 1, replicationFactor: 2 }],
  properties: { "super.users": `User:${username}` },
  startTimeoutMs: 2 * WITHIN_MS,
});
const { bootstrapServers, clientOptions } = cluster;
const ca = readFileSync(cluster.security.caFile, "utf8");

async function statusOf(auth: string | null): Promise<number> {
  const request = get(`${cluster.httpUrl}/api/v1/topics`, { ca, auth, agent: false });
  return (await once(request, "response"))[0].resume().statusCode;
}

const CHECKS: Record<string, () => Promise<void>> = {
  async "the SDK logs in, creates a user and writes to both replicas"() {
    await new Admin(clientOptions).createUser(username, password);
    await new Producer(clientOptions).send({ topic: TOPIC, value });
  },
  async "a Kafka client logs in with SCRAM and writes"() {
    const producer = new Kafka({
      brokers: [...cluster.kafkaBootstrapServers],
      ssl: { ca },
      sasl: { mechanism: "scram-sha-512", username, password },
      connectionTimeout: WITHIN_MS,
      authenticationTimeout: WITHIN_MS,
      logLevel: logLevel.NOTHING,
    }).producer();
    await producer.connect();
    await producer.send({ topic: TOPIC, messages: [{ value }] });
  },
  async "both records are read back unchanged"() {
    const consumer = new Consumer(clientOptions);
    await consumer.assign([{ topic: TOPIC, partition: 0, offset: "beginning" }]);
    for await (const record of consumer) {
      assert.ok(record.value !== null && value.equals(record.value), "a value has changed");
      if (record.offset === 1) break;
    }
  },
  async "a gRPC call without credentials gets its status"() {
    const listed = new Admin({ bootstrapServers, tls: { ca } }).listTopics({ timeoutMs: 20_000 });
    await assert.rejects(listed, { code: "SASL_AUTHENTICATION_FAILED" });
  },
  async "HTTPS demands a login"() {
    assert.deepEqual([await statusOf(null), await statusOf(`${username}:${password}`)], [401, 200]);
  },
  async "the brokers use their fast paths"() {
    for (const id of [1, 2]) assert.doesNotMatch(cluster.logOf(id), /fast paths/);
  },
};

const results: Record<string, string[]> = {};
for (const [name, check] of Object.entries(CHECKS)) {
  const late = once(AbortSignal.timeout(WITHIN_MS), "abort").then(() => ["it timed out"]);
  const done = check().then(
    () => [],
    (thrown) => [String(thrown)],
  );
  results[name] = await Promise.race([done, late]);
}
await cluster.stop();
// The clients are still open.
process.stdout.write(JSON.stringify(results), () => process.exit(0));
