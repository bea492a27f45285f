/** What the tour teaches. The playground teaches the same lessons on a simulated cluster. */
import { shownId } from "../../lib/format.ts";
import type { SampledGroup, Trace, TraceStep } from "../../picture/frame.ts";

export interface LessonText {
  /** Names the lesson in a URL. */
  readonly path: string;
  readonly name: string;
  readonly title: string;
  readonly text: string;
}

export const TOUR = {
  topic: {
    path: "topic",
    name: "Topic",
    title: "Create a topic",
    text: "A topic is a named log of records, split into partitions. Each partition is copied to several brokers. One copy, the leader, takes the writes, and the followers copy them.",
  },
  keys: {
    path: "keys",
    name: "Keys",
    title: "Send a record with a key",
    text: "The producer hashes the key to choose a partition, so records with the same key stay in order. The leader gives each record the next offset.",
  },
  replication: {
    path: "replication",
    name: "Replication",
    title: "Follow a record to the followers",
    text: "When every in-sync replica has a record on disk, the leader moves the high watermark past it. Only then may consumers read it, and the producer gets its acknowledgement.",
  },
  acks: {
    path: "acks",
    name: "Acks",
    title: "Compare acks",
    text: "The producer's acks setting decides how long it waits. The record is replicated in the same way whatever the setting. Ottla treats acks=1 as acks=all, unless a topic has leader.acks.enable=true, as this one does.",
  },
  consumers: {
    path: "consumers",
    name: "Consumers",
    title: "Share the partitions in a group",
    text: "The consumers of a group share a topic, and each partition goes to exactly one of them. When a consumer joins or leaves, the group rebalances and starts a new generation. With more consumers than partitions, one stays idle.",
  },
  failover: {
    path: "failover",
    name: "Failover",
    title: "Kill the leader",
    text: "A producer writes to partition 0 with acks=all while its leader is killed without warning. The controller fences that broker and elects an in-sync follower, and the producer retries there. Afterwards a consumer reads every acknowledged record back.",
  },
  recovery: {
    path: "recovery",
    name: "Recovery",
    title: "Restart the broker",
    text: "The broker comes back as a follower. It drops any records that the new leader does not have, and copies those that it missed. Once it has caught up, it rejoins the in-sync replicas.",
  },
} as const satisfies Record<string, LessonText>;

export function sentenceOf(
  { type, brokerId }: TraceStep,
  { offset, partition }: Pick<Trace, "offset" | "partition">,
): string {
  return {
    appended: `Broker ${brokerId} appends offset ${offset} to partition ${partition}.`,
    durable: `Broker ${brokerId}, the leader, has it on disk.`,
    replicated: `Broker ${brokerId}, a follower, has it on disk.`,
    committed: `The high watermark passes offset ${offset}.`,
    acknowledged: "The leader acknowledges the record.",
  }[type];
}

export const ACKS_MEANINGS = {
  0: "Waits for nothing, and never learns of a loss.",
  1: "Waits for the leader's disk. A failover can lose the record.",
  all: "Waits for every in-sync replica. The record survives a failover.",
} as const;

export function assignment({ members }: SampledGroup): string {
  const parts = members.map(({ clientId, partitions }) =>
    partitions.length === 0
      ? `${shownId(clientId)} is idle`
      : `${shownId(clientId)} reads ${partitions.toSorted((a, b) => a - b).join(", ")}`,
  );
  return parts.sort().join("; ") || "no members";
}
