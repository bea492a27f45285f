/** Wrong arguments and other clients' options, for the consumer and each of its methods. */
import { expect, it, vi } from "vitest";
import { Consumer, headerText, OttlaError } from "../../../src/client/index.ts";
import { MemoryTopic } from "./memory-topic.ts";

const ODD: readonly unknown[] = [
  undefined,
  null,
  -1.5,
  7n,
  "?",
  true,
  Symbol("odd"),
  () => undefined,
  Object.create(null),
  [null],
  [7n],
  [Object.create(null)],
  new Map([[1, 2]]),
];
const T0 = { topic: "t", partition: 0 };
const handlers = { eachMessage: () => undefined, onError: () => undefined };

async function thrownBy(call: () => unknown): Promise<unknown> {
  try {
    await call();
    return undefined;
  } catch (thrown) {
    return thrown;
  }
}

/** The odd values, and `valid` with each of `fields` replaced by each odd value. */
function variants(valid: object, fields: readonly string[] = Object.keys(valid)): unknown[] {
  return [...ODD, ...fields.flatMap((field) => ODD.map((odd) => ({ ...valid, [field]: odd })))];
}

it("throws only OttlaError for any option of the constructor", async () => {
  await using topic = new MemoryTopic();
  const fields = `keyDeserializer valueDeserializer prefetchBytes autoOffsetReset clientRack checkCrcs
    groupId groupInstanceId clientId sessionTimeoutMs partitionAssignmentStrategy enableAutoCommit`;
  for (const options of variants({ ...topic.options, groupId: "g" }, fields.split(/\s+/))) {
    const thrown = await thrownBy(() => new Consumer(options as never).close());
    if (thrown !== undefined) expect(thrown).toBeInstanceOf(OttlaError);
  }
});

it("throws only OttlaError for any argument of a method", async () => {
  await using topic = new MemoryTopic();
  const lists = (valid: object) => [...ODD, ...variants(valid).map((entry) => [entry])];
  const iteration = ["signal", "onError", "maxMessages", "maxBytes", "maxWaitMs"];
  const calls: Readonly<Record<string, readonly unknown[]>> = {
    subscribe: variants({ topics: ["t"] }, ["topics", "pattern", "onAssigned"]),
    unsubscribe: variants({ timeoutMs: 1 }),
    assign: lists({ ...T0, offset: 0 }),
    seek: variants({ ...T0, offset: 0 }),
    seekToTimestamp: ODD,
    pause: lists(T0),
    resume: lists(T0),
    position: variants(T0),
    beginningOffsets: lists(T0),
    endOffsets: lists(T0),
    offsetsForTimes: lists({ ...T0, timestampMs: 0 }),
    commit: lists({ ...T0, offset: 0, metadata: "" }),
    committed: lists(T0),
    messages: variants({}, iteration.slice(0, 2)),
    batches: variants({}, iteration),
    run: variants(handlers, [...iteration, "eachMessage", "retry", "deadLetter"]),
    close: variants({ timeoutMs: 1 }),
  };
  for (const [method, inputs] of Object.entries(calls)) {
    for (const input of inputs) {
      const consumer = new Consumer({ ...topic.options, groupId: "g", enableAutoCommit: false });
      await consumer.assign([T0]);
      const call = consumer[method as "run"] as (input: unknown) => unknown;
      const outcome = thrownBy(() => call.call(consumer, input));
      await consumer.close({ timeoutMs: 0 });
      const thrown = await outcome;
      if (thrown !== undefined) expect(thrown, method).toBeInstanceOf(OttlaError);
    }
  }
  for (const odd of ODD) expect(() => headerText(odd as never, "a")).toThrow(OttlaError);
});

it("refuses options of kafkajs that it cannot ignore safely, and names its own", async () => {
  await using topic = new MemoryTopic();
  const options = { ...topic.options, groupId: "g" };
  for (const foreign of [{ ssl: true }, { sasl: {} }, { autoCommit: false }]) {
    expect(() => new Consumer({ ...options, ...foreign })).toThrow(/is not an option/);
  }
  await using consumer = new Consumer(options);
  const subscription = { topics: ["t"], fromBeginning: false };
  await expect(consumer.subscribe(subscription)).rejects.toThrow(/set autoOffsetReset/);
  await using live = new Consumer({ ...options, autoOffsetReset: "latest" });
  const whole = { ...subscription, fromBeginning: true };
  await expect(live.subscribe(whole)).rejects.toThrow(/set autoOffsetReset/);
  const run = { ...handlers, autoCommit: false };
  await expect(consumer.run(run)).rejects.toThrow(/enableAutoCommit/);
});

it("only warns of an option of kafkajs that the consumer's own option agrees with", async () => {
  await using topic = new MemoryTopic();
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  await using consumer = new Consumer({ ...topic.options, groupId: "g", enableAutoCommit: false });
  const run = { ...handlers, autoCommit: false, signal: AbortSignal.abort() };
  await consumer.run(run);
  await consumer.run(run);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringMatching(/^autoCommit/)]);
  warn.mockRestore();
});
