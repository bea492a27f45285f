/** What programs get wrong that were written for another client, in JavaScript: told at once, by name. */
import { expect, it } from "vitest";
import { Consumer, Producer } from "../../../src/client/index.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const cluster = new MemoryCluster();
const options = {
  bootstrapServers: cluster.bootstrapServers,
  environment: { transport: cluster },
};

it("names the option that is missing", () => {
  const brokers = { brokers: ["127.0.0.1:9192"] } as unknown as typeof options;
  expect(() => new Producer(brokers)).toThrow("bootstrapServers has undefined; expected host:port");
});

it("refuses records in another shape", async () => {
  await using producer = new Producer(options);
  const send = producer.send.bind(producer) as (...args: unknown[]) => Promise<unknown>;
  const sendBatch = producer.sendBatch.bind(producer) as (...args: unknown[]) => Promise<unknown>;
  const refusal = { code: "INVALID_ARGUMENT" };
  await expect(send("t", "value")).rejects.toMatchObject({ ...refusal, field: "record" });
  const batch = { topicMessages: [{ topic: "t", messages: [{ value: "v" }] }] };
  await expect(sendBatch(batch)).rejects.toMatchObject({ ...refusal, field: "records" });
});

it("waits for no message where nothing was subscribed or assigned", async () => {
  await using consumer = new Consumer({ ...options, groupId: "g" });
  const told = { code: "INVALID_ARGUMENT", field: "subscription" };
  await expect(consumer.messages().next()).rejects.toMatchObject(told);
  const run = consumer.run({ eachMessage: () => undefined, onError: () => undefined });
  await expect(run).rejects.toMatchObject(told);
});

it("lets a program iterate first, and subscribe behind that", async () => {
  await using consumer = new Consumer({ ...options, groupId: "g" });
  const first = consumer.messages().next();
  const subscribed = consumer.subscribe({ topics: ["not-yet"] });
  await consumer.close();
  await subscribed;
  expect(await first).toMatchObject({ done: true });
});

it("refuses a run without a handler, or with an onError that is no function", async () => {
  await using consumer = new Consumer(options);
  const run = consumer.run.bind(consumer) as (options: object) => Promise<void>;
  const refusal = { code: "INVALID_ARGUMENT" };
  const eachMessage = (): void => undefined;
  await expect(run({ eachMessage, onError: "log" })).rejects.toMatchObject({
    ...refusal,
    field: "onError",
  });
  const none = run({ onError: eachMessage });
  await expect(none).rejects.toMatchObject({ ...refusal, field: "eachMessage" });
});
