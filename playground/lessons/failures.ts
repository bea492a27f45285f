/** Lessons that a real cluster cannot show safely. */
import { count } from "../../console/lib/format.ts";
import {
  election,
  endOf,
  type Lesson,
  ms,
  onePartition,
  READ_BACK,
  RETRY,
  resultOf,
} from "./lesson.ts";

const lostRecord: Lesson = {
  path: "lost-record",
  name: "A lost record",
  title: "Lose a record with acks=1",
  text: "This topic has leader.acks.enable=true, which gives acks=1 Kafka's meaning: the leader acknowledges a record without waiting for its followers. If the leader fails at that moment, the record is gone, although the producer was told that it is stored.",
  prepare(stage) {
    stage.producers.acks = "1";
    return onePartition(stage);
  },
  steps: [
    {
      label: "Cut the cable and send",
      watch: "The record reaches only broker 1, and is acknowledged all the same.",
      async run({ brokers, producers }) {
        brokers.cut(1);
        return resultOf(await producers.send());
      },
    },
    {
      label: "Kill the leader",
      watch: "The followers still count as in sync, so one of them takes over.",
      async run(stage) {
        stage.brokers.kill(1);
        return `${await election(stage)} It has only ${count(endOf(stage, 2), "record")}.`;
      },
    },
    {
      label: "Send another record",
      watch: "Compare its offset with the one in the first step.",
      run: async ({ producers }) => resultOf(await producers.send()),
    },
    READ_BACK,
  ],
  why: "The new leader never saw the record, and gave its offset to the next one. When broker 1 returns, it drops its copy to match the leader. With acks=all, or without that setting, the producer would have kept waiting, and then retried on the new leader.",
};

const tooFewReplicas: Lesson = {
  path: "min-isr",
  name: "Too few replicas",
  title: "Run out of in-sync replicas",
  text: "min.insync.replicas is the number of copies that a write with acks=all needs. This topic requires two, and has only two replicas, so it has none to spare.",
  prepare(stage) {
    stage.producers.deliveryTimeoutMs = 5_000;
    return onePartition(stage, 2);
  },
  steps: [
    {
      label: "Kill the follower",
      watch: "The list of in-sync replicas (ISR) shrinks.",
      async run(stage) {
        stage.brokers.kill(2);
        await stage.until(
          () => stage.brokers.partitions[0]?.isr.length === 1 && stage.brokers.isInformed(1),
        );
        return "Broker 1 still leads, but it is the only in-sync replica.";
      },
    },
    {
      label: "Send a record",
      watch:
        "The leader is healthy, but its log does not grow. The producer gives up after 5 seconds.",
      run: async ({ producers }) => resultOf(await producers.send()),
    },
    {
      label: "Restart it and send",
      watch: "Writes work again once the follower is back in sync.",
      async run(stage) {
        stage.brokers.start(2);
        await stage.settled();
        return resultOf(await stage.producers.send());
      },
    },
  ],
  why: "The leader refuses a write that would exist on one disk only. The producer gets an error instead of a weaker guarantee. With three replicas and min.insync.replicas=2, one broker can fail and writes continue.",
};

const cutOffLeader: Lesson = {
  path: "cut-off-leader",
  name: "A cut-off leader",
  title: "Cut the leader off",
  text: "In a network partition, a leader can lose the other brokers while clients still reach it. The others elect a new leader, and cannot tell the old one. Two brokers then believe that they lead.",
  prepare: onePartition,
  steps: [
    {
      label: "Cut the cable and send",
      watch:
        "Broker 1 appends two records, but its high watermark cannot move. The others wait for a timeout.",
      async run(stage) {
        stage.brokers.cut(1);
        void stage.producers.sendMany(2);
        return `${await election(stage)} Broker 1 does not know, and holds ${count(endOf(stage, 1) - endOf(stage, 2), "uncommitted record")}.`;
      },
    },
    RETRY,
    {
      label: "Reconnect the cable",
      watch: "Broker 1 learns of the newer epoch, and drops its striped records.",
      async run(stage) {
        const before = endOf(stage, 1);
        stage.brokers.reconnect(1);
        await stage.until(() => (stage.brokers.replica(1, 0)?.logEndOffset ?? before) < before);
        return `Broker 1 becomes a follower, and drops ${count(before - endOf(stage, 1), "record")}. It will copy the new leader's instead.`;
      },
    },
    READ_BACK,
  ],
  why: "The stale leader could append, but not commit: that needs its followers, and only the controller can remove them from the in-sync replicas. With acks=all it acknowledged nothing, so the producer still had both records.",
};

const powerLoss: Lesson = {
  path: "power-loss",
  name: "A power loss",
  title: "Lose power everywhere",
  text: "A power loss can erase whatever a broker has written but not yet synced to its disk. Replication alone does not help when all brokers lose power at once.",
  speed: "0.2×",
  prepare: onePartition,
  steps: [
    {
      label: "Send, then pull every plug",
      watch: "The power fails at the instant when the last record is acknowledged.",
      async run({ brokers, ledger, producers }) {
        await producers.sendMany(4);
        for (const id of brokers.ids) brokers.unplug(id);
        return `All brokers are down, with ${count(ledger.count("acknowledged"), "record")} acknowledged.`;
      },
    },
    {
      label: "Restore the power",
      watch: "The brokers read their disks and elect a controller, which elects a leader.",
      async run(stage) {
        const { brokers, timeline } = stage;
        const startMs = timeline.nowMs;
        for (const id of brokers.ids) brokers.start(id);
        await stage.settled();
        return `All replicas are in sync after ${ms(timeline.nowMs - startMs)}.`;
      },
    },
    READ_BACK,
  ],
  why: "By default, each in-sync replica in Ottla syncs a record to its disk before the acknowledgement (flush.messages=1). Apache Kafka's default leaves that to the operating system, so the same outage can lose its newest records.",
};

const fencedTransaction: Lesson = {
  path: "fenced-transaction",
  name: "A fenced transaction",
  title: "Fence a zombie producer",
  text: "A producer stalls in the middle of a transaction, and a replacement repeats its work. Then the first one wakes up. If both could commit, the work would be done twice.",
  speed: "0.2×",
  async prepare(stage) {
    await stage.createTopic(1);
    await stage.rebalance("add");
  },
  steps: [
    {
      label: "Let producer A write and stall",
      watch: "Two records are replicated, but the consumer waits for their transaction to end.",
      async run(stage) {
        await stage.producers.begin("A", "checkout", 2);
        await stage.until(() => stage.brokers.areSettled);
        return `The log has ${count(endOf(stage, 1), "record")}, and the consumer has read ${stage.ledger.count("read")}.`;
      },
    },
    {
      label: "Start its replacement, B",
      watch:
        "B has the same transactional id, and writes two records. The log grows by three cells.",
      async run(stage) {
        await stage.producers.begin("B", "checkout", 2);
        return `B's records start at offset ${stage.ledger.entries[2]?.place?.offset}. The cell before them is a marker that aborts A's transaction.`;
      },
    },
    {
      label: "Let A commit",
      watch: "A does not know that it was replaced.",
      run: ({ producers }) => producers.commit("A"),
    },
    {
      label: "Let B commit",
      watch:
        "A commit marker takes one more cell. Under Records, see which ones the consumer reads.",
      async run(stage) {
        const outcome = await stage.producers.commit("B");
        await stage.settled();
        const read = stage.ledger.entries.filter(({ readAt }) => readAt.size > 0);
        return `${outcome} The consumer reads ${read.map(({ id }) => `#${id}`).join(" and ")}.`;
      },
    },
  ],
  why: "Starting B raised the epoch of the transactional id, and brokers refuse an older epoch. A's records stay in the log, but a consumer with read_committed skips them.",
};

export const FAILURES: readonly Lesson[] = [
  lostRecord,
  tooFewReplicas,
  cutOffLeader,
  powerLoss,
  fencedTransaction,
];
