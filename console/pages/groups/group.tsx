/** One group: whether it makes progress, its lag and its members. */
import type { VNode } from "preact";
import { idPath, isNotFound } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type {
  Group,
  GroupMember,
  GroupState,
  GroupSummary,
  GroupType,
} from "../../lib/contract.ts";
import { duration, NONE, number, printable, shownId } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { needs, type Operation, useRights } from "../../lib/rights.ts";
import { applicationHref, href, hrefWith, param, queueHref, topicHref } from "../../lib/router.ts";
import { noneVisible } from "../../lib/session.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Card, Page, Stats, Tabs } from "../../ui/layout.tsx";
import { Pager, pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded, NotFound } from "../../ui/states.tsx";
import { Badge, Meter, Notice, Outdated, type Tone, Unknown } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { DeleteGroup, ResetOffsets } from "./dialogs.tsx";

const BACK = { label: "Groups", href: href(["groups"]) };
const NO_LOG = "The partition's leader did not answer, or you may not describe its topic.";
const NO_OFFSET = "There are records, and the group has no offset here.";
const LISTED_PARTITIONS = 50;
/** The page refreshes, so the age of an event says more than its time. */
const TIME_AND_AGE = /(?:at )?\d{4}-[\d-]+T[\d:.]+Z \(([^)]+ ago)\)/g;
/** Findings that describe a group which works, and findings that need no action. */
const GOOD_FINDINGS = ["done"];
const PLAIN_FINDINGS = ["done", "waiting", "idle-members", "no-partitions", "migrating"];

export const GROUP_STATES: Readonly<Record<GroupState, readonly [Tone, string]>> = {
  Stable: ["neutral", "Stable"],
  PreparingRebalance: ["warn", "Rebalancing"],
  CompletingRebalance: ["warn", "Assigning"],
  Assigning: ["warn", "Computing"],
  Reconciling: ["warn", "Reconciling"],
  Empty: ["neutral", "Empty"],
  Dead: ["neutral", "Dead"],
};

export const GROUP_TYPES: Readonly<Record<GroupType, string>> = {
  classic: "Classic",
  consumer: "Consumer",
  share: "Share",
};

type Standing = Pick<GroupSummary, "state" | "progress">;

/** Kafka's Stable only means that the members agree, so it is green only while work is being finished. */
export function stateOf({ progress, state }: Standing): readonly [Tone, string] {
  if (state !== "Stable" || progress === "unknown") return GROUP_STATES[state];
  return progress === "stalled" ? ["warn", "Not moving"] : ["good", "Stable"];
}

export function TotalLag({
  group,
}: {
  group: Pick<GroupSummary, "lag" | "knownLag" | "hasHiddenTopics">;
}): VNode {
  if (group.lag !== null) return <>{number(group.lag)}</>;
  const why = group.hasHiddenTopics
    ? "The group reads topics that you may not describe."
    : "An offset is not committed yet, or could not be read.";
  if (group.knownLag === 0) return <Unknown why={why} />;
  return <span title={why}>at least {number(group.knownLag)}</span>;
}

export function GroupStateBadge({ group }: { group: Standing }): VNode {
  const [tone, label] = stateOf(group);
  return (
    <Badge tone={tone} dot>
      {label}
    </Badge>
  );
}

export function GroupView({ id }: { id: string }): VNode {
  const resource = useApi<Group>(idPath("groups", id), pageQuery(), 2000);
  const group = resource.value;
  const rights = useRights("group", id);
  const lacking = (operation: Operation): string | undefined =>
    rights.isKnown && !rights.may(operation) ? needs(operation, "group", id) : undefined;
  const showsMembers = param("tab") === "members";
  if (isNotFound(resource.error)) {
    return (
      <NotFound title="Group not found" back={BACK}>
        No group has the id {shownId(id)}.
      </NotFound>
    );
  }
  return (
    <Page
      title={shownId(id)}
      back={BACK}
      badges={
        group && (
          <Outdated value={resource.error !== undefined}>
            <GroupStateBadge group={group} />
          </Outdated>
        )
      }
      summary={
        group &&
        [
          `${GROUP_TYPES[group.type]} group`,
          `Coordinated by broker ${group.coordinator}`,
          `${group.type === "classic" ? "Generation" : "Epoch"} ${group.generationId}`,
          group.protocol && `Assignor ${printable(group.protocol)}`,
        ]
          .filter(Boolean)
          .join(" · ")
      }
      actions={
        group && (
          <>
            {group.type === "share" && (
              <Button icon="queues" iconOnly label="Show the queue's jobs" href={queueHref(id)} />
            )}
            {group.streamsApplication && (
              <Button icon="streams" label="Streams application" href={applicationHref(id)} />
            )}
            <Button
              icon="trash"
              iconOnly
              label="Delete group"
              href={hrefWith({ dialog: "delete" })}
              unavailable={lacking("delete")}
            />
            <Button
              icon="rewind"
              label="Reset offsets"
              href={hrefWith({ dialog: "reset" })}
              unavailable={lacking("read")}
            />
          </>
        )
      }
    >
      <Loaded resource={resource}>
        {(value) => (
          <>
            <Findings group={value} />
            <Stats
              stats={[
                {
                  label: "Lag",
                  value: <TotalLag group={value} />,
                  unit: value.lag === null ? "" : value.lag === 1 ? "record" : "records",
                },
                {
                  label: value.total > value.limit ? "Time behind, this page" : "Time behind",
                  value: value.lagMs === 0 ? "None" : <TimeBehind ms={value.lagMs} />,
                },
                { label: "Members", value: number(value.members.length) },
                {
                  label: "Partitions",
                  value: `${value.hasHiddenTopics ? "at least " : ""}${number(value.total)}`,
                },
              ]}
            />
            <Tabs
              label="Group"
              current={showsMembers ? "Members" : "Offsets"}
              tabs={[
                { label: "Offsets", href: hrefWith({ tab: null }) },
                { label: "Members", href: hrefWith({ tab: "members" }) },
              ]}
            />
            <Card>{showsMembers ? <Members group={value} /> : <Offsets group={value} />}</Card>
            <Command line={ottla("group describe", [id], { members: showsMembers })} />
          </>
        )}
      </Loaded>
      {group && param("dialog") === "reset" && <ResetOffsets group={group} />}
      {group && param("dialog") === "delete" && <DeleteGroup group={group} />}
    </Page>
  );
}

function TimeBehind({ ms }: { ms: number | null }): VNode {
  if (ms !== null) return <>{duration(ms)}</>;
  return <Unknown why="The oldest unread record is not known, or you may not read it." />;
}

function Findings({ group: { findings } }: { group: Group }): VNode | null {
  if (findings.length === 0) return null;
  const only = (kinds: readonly string[]): boolean =>
    findings.every(({ kind }) => kinds.includes(kind));
  return (
    <Notice tone={only(GOOD_FINDINGS) ? "good" : only(PLAIN_FINDINGS) ? "info" : "warn"}>
      <ul>
        {findings.map(({ sentence }, index) => (
          <li key={index}>{printable(sentence.replace(TIME_AND_AGE, "$1"))}</li>
        ))}
      </ul>
    </Notice>
  );
}

function Offsets({ group }: { group: Group }): VNode {
  if (group.total === 0) {
    return (
      <Empty icon="records" tone="neutral" title={noneVisible("offsets", "No offsets")}>
        A partition appears here once it is assigned to the group or has a committed offset.
      </Empty>
    );
  }
  const largest = Math.max(...group.partitions.map(({ lag }) => lag ?? 0));
  const isShared = group.type === "share";
  const clients = new Map(group.members.map(({ memberId, clientId }) => [memberId, clientId]));
  return (
    <>
      <Table
        label="List of offsets"
        rows={group.partitions}
        rowKey={({ topic, partition }) => `${topic} ${partition}`}
        columns={[
          {
            title: "Topic",
            sort: (row) => row.topic,
            cell: ({ topic, partition, currentOffset, logStartOffset }) => (
              <a
                href={topicHref(topic, undefined, {
                  partition,
                  from: "offset",
                  at: Math.max(currentOffset ?? 0, logStartOffset ?? 0),
                })}
                title="Show the records that the group reads next"
              >
                {topic}
              </a>
            ),
          },
          {
            title: "Partition",
            sort: (row) => row.partition,
            number: true,
            cell: ({ partition }) => partition,
          },
          {
            title: isShared ? "Start offset" : "Committed",
            sort: (row) => row.currentOffset,
            number: true,
            wideOnly: true,
            cell: ({ currentOffset }) => (currentOffset === null ? NONE : number(currentOffset)),
          },
          {
            title: "Log end",
            sort: (row) => row.logEndOffset,
            number: true,
            wideOnly: true,
            cell: ({ logEndOffset }) =>
              logEndOffset === null ? <Unknown why={NO_LOG} /> : number(logEndOffset),
          },
          {
            title: "Lag",
            sort: (row) => row.lag,
            number: true,
            cell: ({ lag, logEndOffset }) => (
              <>
                {lag === null ? (
                  <Unknown why={logEndOffset === null ? NO_LOG : NO_OFFSET} />
                ) : (
                  number(lag)
                )}
                <Meter value={lag ?? 0} max={largest} />
              </>
            ),
          },
          {
            title: "Time behind",
            sort: (row) => row.lagMs,
            number: true,
            wideOnly: true,
            cell: ({ lagMs }) =>
              lagMs === 0 ? <span class="soft">None</span> : <TimeBehind ms={lagMs} />,
          },
          {
            title: isShared ? "Workers" : "Consumer",
            wideOnly: true,
            cell: ({ memberId, topic, partition }) =>
              isShared ? (
                number(
                  group.members.filter(({ assignment }) =>
                    assignment.some((each) => each.topic === topic && each.partition === partition),
                  ).length,
                )
              ) : memberId === null ? (
                <span class="soft">{NONE}</span>
              ) : (
                <span title={memberId}>{printable(clients.get(memberId) || memberId)}</span>
              ),
          },
        ]}
      />
      <Pager noun="partition" page={group} />
    </>
  );
}

function Members({ group }: { group: Group }): VNode {
  if (group.members.length === 0) {
    return (
      <Empty icon="groups" tone="neutral" title="No members">
        No consumer of this group is running.
      </Empty>
    );
  }
  return (
    <Table
      label="List of members"
      rows={group.members}
      rowKey={({ memberId }) => memberId}
      columns={[
        {
          title: "Client",
          sort: (row) => row.clientId,
          cell: ({ clientId, memberId, protocol, revoking = [], waitsFor }) => (
            <>
              <strong class="with-badge">{shownId(clientId)}</strong>
              {memberId === group.leader && <Badge tone="info">Leader</Badge>}
              {protocol === "classic" && <Badge tone="neutral">Classic</Badge>}
              {revoking.length > 0 && <Badge tone="warn">Revoking</Badge>}
              {group.state === "PreparingRebalance" && waitsFor !== "join" && (
                <Badge tone="warn">Not rejoined</Badge>
              )}
            </>
          ),
        },
        {
          title: "Member id",
          sort: (row) => row.memberId,
          wideOnly: true,
          cell: ({ memberId }) => (
            <span class="mono soft" title={memberId}>
              {printable(memberId)}
            </span>
          ),
        },
        {
          title: "Host",
          sort: (row) => row.host,
          whole: true,
          wideOnly: true,
          cell: ({ host }) => <span class="mono soft">{host}</span>,
        },
        {
          title: "Assignment",
          cell: (member) => <span title={assignmentOf(member)}>{assignmentOf(member)}</span>,
        },
      ]}
    />
  );
}

function assignmentOf({
  assignment,
  revoking = [],
  targetAssignment = assignment,
}: GroupMember): string {
  const [owned, target] = [listed([...assignment, ...revoking]), listed(targetAssignment)];
  return owned === target ? owned : `${owned} → ${target}`;
}

function listed(partitions: GroupMember["assignment"]): string {
  const assignment = [...partitions].sort(
    (a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition,
  );
  const byTopic = new Map<string, number[]>();
  for (const { topic, partition } of assignment.slice(0, LISTED_PARTITIONS)) {
    byTopic.set(topic, [...(byTopic.get(topic) ?? []), partition]);
  }
  const topics = [...byTopic].map(
    ([topic, partitions]) => `${printable(topic)} ${partitions.join(", ")}`,
  );
  const rest = assignment.length - LISTED_PARTITIONS;
  return [...topics, ...(rest > 0 ? [`${number(rest)} more`] : [])].join(" · ") || "None";
}
