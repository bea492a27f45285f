/** KAFKA-9144 and its family, KIP-854: producers that a log forgets, and those that it must not. */
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { clientWriter } from "../../clients/client-writer.ts";
import { DEDICATED_CONTROLLER, type Script, scenario, TOPIC } from "../script/script.ts";
import type { ScriptedProducer } from "../script/scripted-clients.ts";

const [A, B, C] = [2, 3, 4];
const HOURS_MS = 3_600_000;

export const idleProducer = scenario(
  "idle-producer",
  "a producer idle for more than a day is forgotten and continues, across a leader change; busy and recent producers are remembered",
  { ...DEDICATED_CONTROLLER, overrides: { retentionCheckIntervalMs: 1_000 } },
  async (script) => {
    const idle = script.clients.producer();
    const busy = script.clients.producer();
    const last = script.clients.producer();
    const send = async (value: string, producer: typeof idle): Promise<string> =>
      script.answer(script.send(value, { producer }));
    script.expectEqual("the first is taken", await send("idle 1", idle), "acknowledged");
    script.expectEqual("and the other's", await send("busy 1", busy), "acknowledged");
    await beLater(script, 13);
    script.kill(A);
    await script.untilLeader(B);
    script.expectEqual("busy goes on", await send("busy 2", busy), "acknowledged");
    for (let count = 1; count < LIMITS.producersKeptCount; count++) {
      await script.answer(script.send(`other ${count}`));
    }
    script.expectEqual("and another begins", await send("last 1", last), "acknowledged");
    await beLater(script, 26);
    script.expectEqual("idle is forgotten", await isKnown(script, idle), false);
    script.expectEqual("busy is remembered", await isKnown(script, busy), true);
    const resumed = script.clients.prepare("idle 2", { producer: idle });
    const one = { topic: TOPIC, partition: 0, acks: -1, timeoutMs: 2_000 } as const;
    const strict = script.clients.call(B, "produce as the SDK does", (api) =>
      api.produce({
        ...one,
        batch: resumed.bytes.slice(),
        writer: clientWriter({ kind: "grpc-client" }),
      }),
    );
    await script.until("the strict call is answered", () => strict.settled);
    script.expectEqual("the SDK is told", strict.value?.error?.code, "UNKNOWN_PRODUCER_ID");
    script.clients.dispatch(resumed, { to: B });
    script.expectEqual("a Kafka client continues", await script.answer(resumed), "acknowledged");
    await expectOrderOfNewProducer(script);
    script.expectEqual("busy is known", await send("busy 3", busy), "acknowledged");
    script.start(A);
    await script.untilAtRest();
    script.expectEqual("everywhere", await send("busy 4", busy), "acknowledged");
    await beLater(script, 80);
    script.expectEqual("so is the last after days", await isKnown(script, last), true);
    script.expectEqual("and it continues", await send("last 2", last), "acknowledged");
    await beLater(script, 0);
  },
);

export const producerOfDeletedRecords = scenario(
  "producer-of-deleted-records",
  "all that a producer wrote is deleted, and a replica that never saw it comes to lead: it goes on, and a retry is known",
  DEDICATED_CONTROLLER,
  async (script) => {
    const producer = script.clients.producer();
    const first = script.send("first", { producer });
    script.expectEqual("it is taken", await script.answer(first), "acknowledged");
    const deleted = script.clients.call(A, "delete records", (api) =>
      api.deleteRecords([{ topic: TOPIC, partition: 0, beforeOffset: -1 }], 5_000),
    );
    await script.until("and deleted", () => deleted.settled);
    script.kill(B);
    script.wipe(B);
    await script.untilIsr(A, C);
    script.start(B);
    await script.untilIsr(A, B, C);
    await script.produce("of somebody else");
    script.losePower(B);
    await script.untilIsr(A, C);
    script.start(B);
    await script.untilAtRest();
    script.expectEqual("B has never had it", script.log(B)?.startOffset, first.offset + 1);
    script.kill(A);
    await script.untilLeader(B);
    await script.produce("B serves");
    const next = script.send("second", { producer });
    script.expectEqual("the producer goes on", await script.answer(next), "acknowledged");
    first.outcome = "waiting";
    script.clients.dispatch(first, { to: B });
    script.expectEqual("a late retry", await script.answer(first), "acknowledged");
    script.expectEqual("is not written", script.logEnd(B), next.offset + 1);
    script.clients.forget();
  },
);

export const producerOfDeletedTopic = scenario(
  "producer-of-deleted-topic",
  "a topic is deleted and created again: its producers continue, also after a leader change and a restart",
  DEDICATED_CONTROLLER,
  async (script) => {
    const [first, second] = [script.clients.producer(), script.clients.producer()];
    for (const producer of [first, second]) {
      await script.deliver(script.clients.prepare(`old ${producer.producerId}`, { producer }));
    }
    const deleted = script.clients.call(1, "delete topic", (api) =>
      api.controller("delete-topics", { topics: [{ name: TOPIC }] }, 5_000),
    );
    await script.until("the topic is deleted", () => deleted.settled);
    script.clients.forget();
    await script.createTopic({ "min.insync.replicas": "2" });
    await script.untilLeader(A);
    await script.produce("A serves");
    const overtaken = script.clients.prepare("overtaken", { producer: first });
    const next = script.send("new 1", { producer: first });
    script.expectEqual("a producer continues", await script.answer(next), "acknowledged");
    script.kill(A);
    script.losePower(B);
    script.start(B);
    await script.until("another broker leads", () => script.leader === B || script.leader === C);
    await script.produce("the next leader serves");
    script.clients.dispatch(overtaken, { to: script.leader });
    script.expectEqual(
      "a batch that was never written is refused",
      await script.answer(overtaken),
      "OUT_OF_ORDER_SEQUENCE_NUMBER",
    );
    const other = script.send("new 2", { producer: second });
    script.expectEqual("the other continues", await script.answer(other), "acknowledged");
  },
);

export const newProducerOfEmptyLog = scenario(
  "new-producer-of-empty-log",
  "a broker restarts while its log is empty, and then leads: a new producer must still start at sequence 0",
  DEDICATED_CONTROLLER,
  async (script) => {
    script.kill(B);
    await script.untilIsr(A, C);
    script.start(B);
    await script.untilAtRest();
    script.kill(A);
    await script.untilLeader(B);
    await script.produce("B serves");
    await expectOrderOfNewProducer(script);
  },
);

export const refusedFirstBatch = scenario(
  "refused-first-batch",
  "a leader that cannot tell a new producer from a forgotten one refuses its first batch: the second does not overtake it",
  DEDICATED_CONTROLLER,
  async (script) => {
    await leadOnNewDisk(script);
    script.kill(C);
    await script.untilIsr(B);
    await script.wait(500);
    const producer = script.clients.producer();
    const first = script.send("first", { producer });
    script.expectEqual("the first is refused", await script.answer(first), "NOT_ENOUGH_REPLICAS");
    script.start(A, C);
    await script.untilIsr(A, B, C);
    await script.produce("B takes writes again");
    const second = script.send("second", { producer });
    script.expectEqual("it must not overtake", await script.answer(second), "UNKNOWN_PRODUCER_ID");
    await script.deliver(first);
    await script.deliver(second);
    script.expectEqual("both are written in order", second.offset, first.offset + 1);
  },
);

export const oversizedFirstBatch = scenario(
  "oversized-first-batch",
  "such a leader finds a first batch too large: the second does not overtake its halves",
  { ...DEDICATED_CONTROLLER, configs: { "max.message.bytes": "1000" } },
  async (script) => {
    await leadOnNewDisk(script);
    script.start(A);
    await script.untilIsr(A, B, C);
    const producer = script.clients.producer();
    const first = script.send("x".repeat(2_000), { producer });
    script.expectEqual("the first is refused", await script.answer(first), "MESSAGE_TOO_LARGE");
    const second = script.send("second", { producer });
    script.expectEqual("it must not overtake", await script.answer(second), "UNKNOWN_PRODUCER_ID");
  },
);

/** The new log of B counts every producer id that was allocated so far as possibly forgotten. */
async function leadOnNewDisk(script: Script): Promise<void> {
  script.kill(B);
  script.wipe(B);
  await script.untilIsr(A, C);
  script.start(B);
  await script.untilAtRest();
  script.kill(A);
  await script.untilLeader(B);
  await script.produce("B serves");
}

async function isKnown(
  script: Script,
  { producerId }: ScriptedProducer,
): Promise<boolean | undefined> {
  const described = script.clients.call(script.leader, "describe producers", async (api) =>
    api.describeProducers([{ topic: TOPIC, partition: 0 }]),
  );
  await script.until("the producers are described", () => described.settled);
  return described.value?.[0]?.producers.some((each) => each.producerId === producerId);
}

/** The second batch of a new producer arrives first. */
async function expectOrderOfNewProducer(script: Script): Promise<void> {
  const producer = script.clients.producer();
  const first = script.clients.prepare("new 1", { producer });
  const second = script.send("new 2", { producer });
  script.expectEqual("it must not overtake", await script.answer(second), "UNKNOWN_PRODUCER_ID");
  await script.deliver(first);
  await script.deliver(second);
  script.expectEqual("both are written in order", second.offset, first.offset + 1);
}

/** By every clock so many hours have passed since the script began; retention has looked since. */
async function beLater(script: Script, hours: number): Promise<void> {
  for (const { node } of script.cluster.brokers) node.wallOffsetMs = hours * HOURS_MS;
  script.clients.wallOffsetMs = hours * HOURS_MS;
  await script.wait(2_500);
}
