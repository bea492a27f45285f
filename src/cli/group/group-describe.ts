/** Output of `group describe`: Kafka's columns, or one JSON object per line. */

import { type GroupFacts, shownGroup } from "../../inspect/group-facts.ts";
import {
  type Cell,
  formatTable,
  note,
  type OutputFormat,
  styledIf,
  writeJson,
  writeLine,
} from "../output.ts";

export type DescribeView = "offsets" | "verbose" | "members" | "state";

const NOTHING = "-";

export async function printGroups(
  groups: readonly GroupFacts[],
  view: DescribeView,
  output: OutputFormat,
): Promise<void> {
  const { json, table } = VIEWS[view];
  for (const [index, facts] of groups.entries()) {
    if (output === "json") {
      for (const each of json(facts)) await writeJson(each);
      continue;
    }
    const { head, rows } = table(facts);
    tellOf(facts, view);
    if (rows.length === 0) continue;
    if (index > 0) await writeLine("");
    await writeLine(formatTable(head, rows));
  }
}

/** Explains why a table is empty or has gaps. */
function tellOf({ group, partitions }: GroupFacts, view: DescribeView): void {
  const { groupId, members, state } = group;
  if (members.length === 0 && view !== "state")
    note(`Consumer group ${shownGroup(groupId)} has no active members.`);
  if (state === "PreparingRebalance" || state === "CompletingRebalance") {
    note(`Consumer group ${shownGroup(groupId)} is rebalancing.`);
  }
  if ((view === "offsets" || view === "verbose") && partitions.length === 0) {
    note(`Consumer group ${shownGroup(groupId)} has no committed offsets.`);
  }
}

type Row = readonly Cell[];

interface View {
  readonly json: (facts: GroupFacts) => readonly object[];
  readonly table: (facts: GroupFacts) => {
    readonly head: readonly string[];
    readonly rows: readonly Row[];
  };
}

const VIEWS: Readonly<Record<DescribeView, View>> = {
  offsets: offsetsView([]),
  verbose: offsetsView(["LEADER-EPOCH"]),
  members: {
    json: ({ group }) =>
      group.members.map(({ assignment, clientId, groupInstanceId, host, memberId, topics }) => ({
        groupId: group.groupId,
        consumerId: memberId,
        groupInstanceId,
        host,
        clientId,
        topics,
        assignment,
      })),
    table: ({ group }) => ({
      head: [
        "GROUP",
        "CONSUMER-ID",
        "GROUP-INSTANCE-ID",
        "HOST",
        "CLIENT-ID",
        "#PARTITIONS",
        "ASSIGNMENT",
      ],
      rows: group.members.map((member) => [
        shownGroup(group.groupId),
        member.memberId,
        member.groupInstanceId ?? NOTHING,
        member.host,
        member.clientId,
        member.assignment.length,
        assignmentText(member.assignment),
      ]),
    }),
  },
  state: {
    json: ({ group }) => [
      {
        groupId: group.groupId,
        coordinator: group.coordinator,
        assignmentStrategy: group.protocol,
        state: group.state,
        stateSince: group.stateTimestampMs < 0 ? null : group.stateTimestampMs,
        generation: group.generationId,
        members: group.members.length,
      },
    ],
    table: ({ group }) => ({
      head: ["GROUP", "COORDINATOR", "ASSIGNMENT-STRATEGY", "STATE", "GENERATION", "#MEMBERS"],
      rows: [
        [
          shownGroup(group.groupId),
          group.coordinator,
          group.protocol || NOTHING,
          group.state,
          group.generationId,
          group.members.length,
        ],
      ],
    }),
  },
};

/** Optionally includes the leader epochs, as Kafka's tool does. */
function offsetsView(epoch: readonly ["LEADER-EPOCH"] | readonly []): View {
  return {
    json: ({ group, partitions }) =>
      partitions.map((each) => ({
        groupId: group.groupId,
        topic: each.topic,
        partition: each.partition,
        currentOffset: each.currentOffset,
        leaderEpoch: each.leaderEpoch,
        logEndOffset: each.logEndOffset,
        lag: each.lag,
        consumerId: each.member?.memberId ?? null,
        host: each.member?.host ?? null,
        clientId: each.member?.clientId ?? null,
      })),
    table: ({ group, partitions }) => ({
      head: [
        "GROUP",
        "TOPIC",
        "PARTITION",
        ...epoch,
        "CURRENT-OFFSET",
        "LOG-END-OFFSET",
        "LAG",
        "CONSUMER-ID",
        "HOST",
        "CLIENT-ID",
      ],
      rows: partitions.map((each) => [
        shownGroup(group.groupId),
        each.topic,
        each.partition,
        ...epoch.map(() => each.leaderEpoch ?? NOTHING),
        each.currentOffset ?? NOTHING,
        each.logEndOffset ?? NOTHING,
        styledIf((each.lag ?? 0) > 0, "warning", each.lag ?? NOTHING),
        each.member?.memberId ?? NOTHING,
        each.member?.host ?? NOTHING,
        each.member?.clientId ?? NOTHING,
      ]),
    }),
  };
}

/** `orders(0,1) returns(2)` */
function assignmentText(
  assignment: readonly { readonly topic: string; readonly partition: number }[],
): string {
  const topics = new Map<string, number[]>();
  for (const { partition, topic } of assignment) {
    topics.set(topic, [...(topics.get(topic) ?? []), partition]);
  }
  const parts = [...topics].map(
    ([topic, partitions]) =>
      `${topic}(${partitions.sort((left, right) => left - right).join(",")})`,
  );
  return parts.length === 0 ? NOTHING : parts.join(" ");
}
