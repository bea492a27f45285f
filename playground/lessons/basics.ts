/** The lessons of the console's tour. */
import { count } from "../../console/lib/format.ts";
import { ACKS_MEANINGS, assignment, sentenceOf, TOUR } from "../../console/pages/tour/lessons.ts";
import type { RecordStep } from "../../src/ports/replica-probe.ts";
import type { Stage } from "../run/stage.ts";
import {
  election,
  endOf,
  type Lesson,
  ms,
  onePartition,
  READ_BACK,
  RETRY,
  type Step,
} from "./lesson.ts";

const topic: Lesson = {
  ...TOUR.topic,
  speed: "0.2×",
  steps: [
    {
      label: "Create the topic",
      watch:
        "Each box below is a broker: a server that stores records. Each partition will be a row, with one leader.",
      async run(stage) {
        await stage.createTopic(3);
        return stage.brokers.partitions
          .map(({ leader }, partition) => `Broker ${leader} leads partition ${partition}.`)
          .join(" ");
      },
    },
    {
      label: "Send 8 records",
      watch:
        "A record fills one cell of its partition, on every broker. The cell's position, counted from 0, is the record's offset.",
      async run(stage) {
        await stage.producers.sendMany(8);
        await stage.settled();
        const sizes = stage.brokers.partitions.map(
          (_, partition) => stage.brokers.replica(1, partition)?.logEndOffset,
        );
        return `Records per partition: ${sizes.join(", ")}. All three copies of each are equal.`;
      },
    },
  ],
  why: "Partitions spread the work, because each can have its leader on another broker. Copies, called replicas, let a partition survive the loss of a broker.",
};

const sendKey = (key: string, label: string, watch: string): Step => ({
  label,
  watch,
  async run(stage) {
    const { place } = await stage.producers.send(key);
    await stage.settled();
    return `The key ${key} goes to partition ${place?.partition}, at offset ${place?.offset}.`;
  },
});

const keys: Lesson = {
  ...TOUR.keys,
  speed: "0.2×",
  prepare: (stage) => stage.createTopic(3),
  steps: [
    sendKey("alice", "Send the key alice", "Only one row gets the record."),
    sendKey("alice", "Send alice again", "The same row grows by one cell."),
    sendKey("bruno", "Send the key bruno", "Each partition counts its own offsets."),
  ],
  why: "The partition is the key's murmur2 hash modulo the number of partitions. Order holds within a partition, but not between partitions.",
};

/** Waits for a step of the newest record on its leader, and tells the steps of the given types. */
async function follow(stage: Stage, last: RecordStep["type"], told = [last]): Promise<string> {
  const offset = stage.ledger.entries.length - 1;
  const steps = (): readonly RecordStep[] =>
    stage.brokers.replica(1, 0, { stepsOf: offset })?.steps ?? [];
  await stage.until(() => steps().some(({ type }) => type === last));
  return steps()
    .filter(({ type }) => told.includes(type))
    .map((step) => sentenceOf(step, { offset, partition: 0 }))
    .join(" ");
}

const replication: Lesson = {
  ...TOUR.replication,
  speed: "0.02×",
  async prepare(stage) {
    await onePartition(stage);
    await stage.rebalance("add");
    await stage.settled();
  },
  steps: [
    {
      label: "Send a record",
      watch:
        "Time stops when the leader has the record. Its cell is striped, because it is not committed yet.",
      run(stage) {
        stage.brokers.replica(1, 0, { tap: true });
        void stage.producers.send();
        return follow(stage, "appended");
      },
    },
    {
      label: "Let the followers copy it",
      watch:
        "The cell appears on the followers. Then the leader's marker, the high watermark, moves.",
      run: (stage) => follow(stage, "committed", ["replicated", "committed"]),
    },
    {
      label: "Let the leader answer",
      watch: "The followers learn the new high watermark, and the consumer gets the record.",
      async run(stage) {
        await stage.settled();
        return `The producer has its acknowledgement after ${ms(stage.ledger.entries.at(-1)?.waitedMs)}, and the consumer has read the record.`;
      },
    },
  ],
  why: "Every in-sync replica has the records below the high watermark. Any of them can become the leader without losing a record that a consumer has seen.",
};

const ACKS = ["0", "1", "all"] as const;

const acks: Lesson = {
  ...TOUR.acks,
  speed: "0.02×",
  async prepare(stage) {
    await stage.createTopic(1);
    // Each producer connects now, so that the steps measure only a send.
    for (const setting of ACKS) {
      stage.producers.acks = setting;
      await stage.producers.send();
    }
    await stage.settled();
  },
  steps: ACKS.map((setting) => ({
    label: `Send with acks=${setting}`,
    watch:
      "Time stops when the send returns. See whether the leader has the record by then, and whether it is committed.",
    async run(stage) {
      await stage.until(() => endOf(stage, 1) === stage.ledger.entries.length);
      await stage.settled();
      stage.producers.acks = setting;
      const { waitedMs } = await stage.producers.send();
      return `Returns after ${ms(waitedMs)}. ${ACKS_MEANINGS[setting]}`;
    },
  })),
  why: "acks=1 takes one round trip, to the leader. acks=all adds a second one, from the leader to its followers. That wait is the price of surviving a failover.",
};

const regroup = (label: string, changes: readonly ("add" | "remove")[], watch: string): Step => ({
  label,
  watch,
  async run(stage) {
    for (const change of changes) await stage.rebalance(change);
    await stage.producers.sendMany(3);
    await stage.settled();
    const group = stage.group.sample();
    return `Generation ${group.generationId}: ${assignment(group)}.`;
  },
});

const consumers: Lesson = {
  ...TOUR.consumers,
  prepare: (stage) => stage.createTopic(3),
  steps: [
    regroup("Add a consumer", ["add"], "A single consumer gets every partition."),
    regroup("Add a second", ["add"], "One partition moves to the new consumer."),
    regroup("Add two more", ["add", "add"], "Four consumers share three partitions."),
    regroup("Remove the first", ["remove"], "The idle consumer gets work."),
  ],
  why: "One reader per partition keeps its records in order. Consumers commit their offsets, so the next owner of a partition continues where the last one stopped.",
};

const failover: Lesson = {
  ...TOUR.failover,
  speed: "0.2×",
  prepare: onePartition,
  steps: [
    {
      label: "Kill broker 1 during a write",
      watch:
        "The leader dies before it acknowledges the fourth record. A follower takes its place, and the epoch, which counts leader changes, goes up.",
      async run(stage) {
        void stage.producers.send();
        await stage.until(() => endOf(stage, 1) === stage.ledger.entries.length);
        stage.brokers.kill(1);
        return await election(stage);
      },
    },
    RETRY,
    READ_BACK,
  ],
  why: "The new leader was in sync, so it had every acknowledged record. The producer numbers its batches, so a broker recognises a retry and stores it only once.",
};

const recovery: Lesson = {
  ...TOUR.recovery,
  speed: "0.2×",
  async prepare(stage) {
    await onePartition(stage);
    stage.brokers.kill(1);
    await election(stage);
    await stage.producers.sendMany(5);
  },
  steps: [
    {
      label: "Restart broker 1",
      watch: "The others kept writing while broker 1 was down. Compare the ends of the three logs.",
      async run(stage) {
        stage.brokers.start(1);
        await stage.until(() => stage.brokers.replica(1, 0) !== undefined);
        return `Broker 1 is ${count(endOf(stage, 2) - endOf(stage, 1), "record")} behind.`;
      },
    },
    {
      label: "Let it catch up",
      watch: "Its log fills, and it reappears in the list of in-sync replicas (ISR).",
      async run(stage) {
        await stage.settled();
        return `Broker 1 is in sync, with ${count(endOf(stage, 1), "record")}.`;
      },
    },
  ],
  why: "A replica that is behind could lose records as a leader. It therefore counts as in sync only when it has every committed record.",
};

export const BASICS: readonly Lesson[] = [
  topic,
  keys,
  replication,
  acks,
  consumers,
  failover,
  recovery,
];
