/** The message that a loop has when it ends, and handlers without options for their failures. */
import { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { describe, expect, it } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { systemDiagnostics } from "../../../src/adapters/system/system-diagnostics.ts";
import { Consumer, deserializers, type Message } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { MemoryTopic, numbers } from "./memory-topic.ts";

const T0 = { topic: "t", partition: 0 };
const OUTAGE = new Error("connection refused");

/** Its clock stands still unless the test moves it, so that a slow machine is no wait. */
async function reading(topic: MemoryTopic, count: number) {
  await topic.write(numbers(count));
  const warnings: string[] = [];
  const time = { nowMs: 0 };
  const diagnostics = { ...systemDiagnostics, warn: (text: string) => void warnings.push(text) };
  const clock = { wallMs: () => systemClock.wallMs(), monotonicMs: () => time.nowMs };
  const consumer = new Consumer({
    ...topic.options,
    environment: { ...topic.options.environment, clock, diagnostics },
    valueDeserializer: deserializers.json,
  });
  await consumer.assign([T0]);
  return { consumer, time, warnings, [Symbol.asyncDispose]: () => consumer.close() };
}

async function takeOne<Value>(consumer: Consumer<Buffer | null, Value>) {
  for await (const message of consumer) return message;
  throw new Error("the consumer is closed");
}

describe("a loop that ends", () => {
  it("leaves its message to the next loop, and its batch to a run", async () => {
    await using topic = new MemoryTopic();
    await using stage = await reading(topic, 6);
    const { consumer } = stage;
    const failing = async (): Promise<void> => {
      for await (const { offset } of consumer) if (offset === 2) throw OUTAGE;
    };
    await expect(failing()).rejects.toBe(OUTAGE);
    expect(consumer.position(T0)).toBe(2);
    for await (const { messages } of consumer.batches({ maxMessages: 2 })) {
      expect(messages.map(({ offset }) => offset)).toEqual([2, 3]);
      break;
    }
    const seen: number[] = [];
    await consumer.run({
      eachMessage: ({ offset }) => void (seen.push(offset) === 4 && consumer.close()),
    });
    expect(seen).toEqual([2, 3, 4, 5]);
  });

  it("continues after what is acknowledged, before or after its end", async () => {
    await using topic = new MemoryTopic();
    await using stage = await reading(topic, 9);
    const { consumer } = stage;
    for await (const batch of consumer.batches({ maxMessages: 3 })) {
      consumer.acknowledge(batch);
      break;
    }
    for await (const { messages } of consumer.batches({ maxMessages: 3 })) {
      consumer.acknowledge(messages[0] as Message<Buffer | null, unknown>);
      break;
    }
    expect(stage.warnings).toEqual([]);
    const message = await takeOne(consumer);
    consumer.acknowledge(message);
    expect([message.offset, (await takeOne(consumer)).offset]).toEqual([4, 5]);
    expect(() => consumer.acknowledge({} as never)).toThrow("a consumed message or batch");
  });

  it("passes no message because a later one is acknowledged", async () => {
    await using topic = new MemoryTopic();
    await using stage = await reading(topic, 9);
    const { consumer } = stage;
    let batch: readonly Message<Buffer | null, unknown>[] = [];
    for await ({ messages: batch } of consumer.batches({ maxMessages: 6 })) {
      for (const at of [1, 0, 3]) consumer.acknowledge(batch[at]);
      break;
    }
    consumer.acknowledge(batch[5]);
    expect(consumer.position(T0)).toBe(2);
    consumer.acknowledge(batch[2]);
    expect(consumer.position(T0)).toBe(4);

    const [failing, other] = [consumer.messages(), consumer.messages()];
    await failing.next();
    consumer.acknowledge((await other.next()).value);
    await failing.return?.();
    await other.return?.();
    expect((await takeOne(consumer)).offset).toBe(4);
  });

  it("does not acknowledge what another iterator has", async () => {
    await using topic = new MemoryTopic();
    await using stage = await reading(topic, 4);
    const [first, second] = [stage.consumer.messages(), stage.consumer.messages()];
    await first.next();
    await second.next();
    await first.return?.();
    await second.return?.();
    expect((await takeOne(stage.consumer)).offset).toBe(0);
  });

  it("is reported when it repeats, and fails when it spins", async () => {
    await using topic = new MemoryTopic();
    await using stage = await reading(topic, 2);
    const { consumer } = stage;
    const spin = async (): Promise<void> => {
      for (;;) expect((await takeOne(consumer)).offset).toBe(0);
    };
    await expect(spin()).rejects.toMatchObject({
      code: "MESSAGE_ABANDONED",
      message: expect.stringMatching(/^t-0 at offset 0: .* consumer\.acknowledge/),
    });
    expect(stage.warnings).toEqual([expect.stringContaining("2 loops in a row")]);
    expect(consumer.status().warnings).toEqual([expect.stringContaining("21 loops in a row")]);
    consumer.acknowledge(await takeOne(consumer));
    expect(consumer.status().warnings).toEqual([]);
  });

  it("does not spin if the program waits or seeks in between", async () => {
    await using topic = new MemoryTopic();
    await using stage = await reading(topic, 2);
    for (const step of numbers(60)) {
      expect((await takeOne(stage.consumer)).offset).toBe(0);
      if (step < 30) stage.time.nowMs += 5;
      else stage.consumer.seek({ ...T0, offset: 0 });
    }
  });

  it("gives back what a failed stream had read ahead", async () => {
    await using topic = new MemoryTopic();
    await using stage = await reading(topic, 600);
    const sink = new Writable({
      objectMode: true,
      write: (message, _, done) => {
        if (message.offset < 400) stage.consumer.acknowledge(message);
        setImmediate(done, message.offset === 400 ? OUTAGE : null);
      },
    });
    await expect(pipeline(stage.consumer, sink)).rejects.toBe(OUTAGE);
    expect((await takeOne(stage.consumer)).offset).toBe(400);
  });
});

describe("a run without onError", () => {
  it("says which message it retries, and continues after the outage", async () => {
    await using topic = new MemoryTopic();
    await using stage = await reading(topic, 2);
    const { consumer } = stage;
    const stored: number[] = [];
    let isDown = true;
    void consumer.run({
      eachMessage: ({ offset }) => {
        if (isDown) throw OUTAGE;
        stored.push(offset);
      },
    });
    await eventually("the warning", () => stage.warnings.length > 0);
    const sentence = expect.stringMatching(/^t-0 is retried at offset 0 .*connection refused$/);
    expect([stage.warnings, consumer.status().warnings]).toEqual([[sentence], [sentence]]);
    isDown = false;
    await eventually("both are stored", () => stored.length === 2);
    expect([stored, consumer.status().warnings]).toEqual([[0, 1], []]);
  });

  it.each([{}, { orderBy: "key" as const }])(
    "rejects after the last attempt: %j",
    async (order) => {
      await using topic = new MemoryTopic();
      await using stage = await reading(topic, 2);
      const { consumer } = stage;
      const eachMessage = () => Promise.reject(OUTAGE);
      await expect(consumer.run({ ...order, retry: { attempts: 1 }, eachMessage })).rejects.toBe(
        OUTAGE,
      );
      expect([consumer.position(T0), consumer.paused()]).toEqual([0, []]);
    },
  );
});

it("a partition that onError leaves paused is a process warning", async () => {
  await using topic = new MemoryTopic();
  await using stage = await reading(topic, 1);
  void stage.consumer.run({ eachMessage: () => Promise.reject(OUTAGE), onError: () => undefined });
  await eventually("the warning", () => stage.warnings.length > 0);
  expect(stage.warnings).toEqual([expect.stringMatching(/^t-0 is paused at offset 0/)]);
});
