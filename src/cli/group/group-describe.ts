/** Output of `group describe`: Kafka's columns, or one JSON object per line. */

import { type GroupFacts, shownGroup } from "../../api/services/inspect/group-facts.ts";
import { isStalled, isUncommitted } from "../../api/services/inspect/group-progress.ts";
import { list, nameOf } from "../../api/services/inspect/group-wording.ts";
import type { GroupState, GroupType } from "../../client/index.ts";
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
  for (const [index, facts] of groups.entries()) {
    const { json, table } = TYPE_VIEWS[facts.group.type][view];
    if (output === "json") {
      for (const each of json(facts)) await writeJson(each);
      if (facts.hasHiddenTopics) note(`warning: ${hiddenNote(facts)}`);
      continue;
    }
    const { head, rows } = table(facts);
    tellOf(facts, view);
    if (rows.length === 0) continue;
    if (index > 0) await writeLine("");
    await writeLine(formatTable(head, rows));
  }
}

function hiddenNote({ group }: GroupFacts): string {
  return `Group ${shownGroup(group.groupId)} reads topics that you may not describe. They are left out.`;
}

/** Explains why a table is empty or has gaps. */
function tellOf(facts: GroupFacts, view: DescribeView): void {
  const { group, hasHiddenTopics, partitions } = facts;
  const { groupId, members, state } = group;
  const title = `${group.type === "share" ? "Share" : "Consumer"} group ${shownGroup(groupId)}`;
  if (members.length === 0 && view !== "state") note(`${title} has no active members.`);
  if (isRebalancing(state)) note(`${title} is rebalancing.`);
  const stalled = partitions.filter(
    (one) => state === "Stable" && isStalled(facts, one, Date.now()),
  );
  if (stalled.length > 0) {
    note(
      `warning: ${title} is not moving in ${list(stalled.map(nameOf))}; see ottla group explain.`,
    );
  }
  if (view !== "offsets" && view !== "verbose") return;
  if (hasHiddenTopics) note(hiddenNote(facts));
  else if (partitions.length === 0) note(`${title} has no committed offsets.`);
  const unread = partitions.filter(isUncommitted);
  if (unread.length > 0) {
    note(
      `${title} has no offset in ${list(unread.map(nameOf))}. There are records, so its lag is unknown.`,
    );
  }
}

export function isRebalancing(state: GroupState): boolean {
  return state !== "Stable" && state !== "Empty" && state !== "Dead";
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

/** The state of a consumer or share group. The generation is the group epoch. */
const EPOCH_STATE = extended(VIEWS.state, ["TYPE", "ASSIGNMENT-EPOCH"], ({ group }) => {
  const { assignmentEpoch = -1, type } = group;
  return [{ json: { type, assignmentEpoch }, cells: [type, assignmentEpoch] }];
});

const EPOCH_MEMBERS = extended(
  VIEWS.members,
  ["PROTOCOL", "EPOCH", "TARGET-ASSIGNMENT", "REVOKING"],
  ({ group }) =>
    group.members.map(
      ({ memberEpoch, pattern, protocol, revoking = [], targetAssignment = [] }) => ({
        json: { protocol, memberEpoch, pattern, targetAssignment, revoking },
        cells: [
          protocol ?? NOTHING,
          memberEpoch ?? NOTHING,
          assignmentText(targetAssignment),
          assignmentText(revoking),
        ],
      }),
    ),
);

const TYPE_VIEWS: Readonly<Record<GroupType, Readonly<Record<DescribeView, View>>>> = {
  classic: VIEWS,
  consumer: { ...VIEWS, state: EPOCH_STATE, members: EPOCH_MEMBERS },
  share: {
    offsets: shareOffsetsView([]),
    verbose: shareOffsetsView(["LEADER-EPOCH"]),
    state: EPOCH_STATE,
    members: VIEWS.members,
  },
};

/** Appends columns and JSON fields. `extras` returns one entry for each row of `view`. */
function extended(
  view: View,
  titles: readonly string[],
  extras: (facts: GroupFacts) => readonly { readonly json: object; readonly cells: Row }[],
): View {
  return {
    json: (facts) => {
      const more = extras(facts);
      return view.json(facts).map((each, at) => ({ ...each, ...more[at]?.json }));
    },
    table: (facts) => {
      const { head, rows } = view.table(facts);
      const more = extras(facts);
      return {
        head: [...head, ...titles],
        rows: rows.map((row, at) => [...row, ...(more[at]?.cells ?? [])]),
      };
    },
  };
}

/** The JSON has the fields of other groups too, so that one script can read all groups. */
function shareOffsetsView(epoch: readonly ["LEADER-EPOCH"] | readonly []): View {
  const { json } = extended(VIEWS.offsets, [], ({ partitions }) =>
    partitions.map(({ currentOffset }) => ({ json: { startOffset: currentOffset }, cells: [] })),
  );
  return {
    json,
    table: ({ group, partitions }) => ({
      head: ["GROUP", "TOPIC", "PARTITION", ...epoch, "START-OFFSET", "LOG-END-OFFSET", "LAG"],
      rows: partitions.map((each) => [
        shownGroup(group.groupId),
        each.topic,
        each.partition,
        ...epoch.map(() => each.leaderEpoch ?? NOTHING),
        each.currentOffset ?? NOTHING,
        each.logEndOffset ?? NOTHING,
        styledIf((each.lag ?? 0) > 0, "warning", each.lag ?? NOTHING),
      ]),
    }),
  };
}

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
