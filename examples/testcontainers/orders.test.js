// Run with `npm ci && npm test`, after `docker build -t ottla .` in the repository's root.
import assert from "node:assert/strict";
import { test } from "node:test";
import kafkajs from "kafkajs";
import { startOttla } from "./ottla-container.js";

test("a consumer group reads an order", { timeout: 120_000 }, async (t) => {
  const { container, kafkaBootstrapServers: brokers } = await startOttla(process.env.OTTLA_IMAGE, {
    KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0",
  });
  const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: "billing", maxWaitTimeInMs: 100 });
  t.after(async () => {
    await Promise.allSettled([producer.disconnect(), consumer.disconnect()]);
    await container.stop();
  });

  await producer.connect();
  await producer.send({ topic: "orders", messages: [{ key: "alice", value: "2 apples" }] });
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  const { message } = await new Promise((resolve, reject) => {
    consumer.run({ eachMessage: async (payload) => resolve(payload) }).catch(reject);
  });
  assert.equal(`${message.key}: ${message.value}`, "alice: 2 apples");
});
