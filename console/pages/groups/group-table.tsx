/** A page of groups, for the list of groups and for a topic's consumers. */
import type { VNode } from "preact";
import type { GroupPage } from "../../lib/contract.ts";
import { number, shownId } from "../../lib/format.ts";
import { groupHref } from "../../lib/router.ts";
import { Pager } from "../../ui/paging.tsx";
import { Empty } from "../../ui/states.tsx";
import { Meter, Notice } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { GROUP_TYPES, GroupStateBadge, stateOf, TotalLag } from "./group.tsx";

export function MissingGroups({
  page,
  children = "A coordinator did not answer, so some groups are missing.",
}: {
  page: Pick<GroupPage, "complete"> | undefined;
  children?: string;
}): VNode | null {
  if (page?.complete !== false) return null;
  return <Notice tone="warn">{children}</Notice>;
}

/** In place of "no groups", which an incomplete list cannot claim. */
export function NoneListed(): VNode {
  return (
    <Empty icon="groups" tone="neutral" title="The list is incomplete">
      None of the groups that could be read belongs here.
    </Empty>
  );
}

export function GroupTable(props: { page: GroupPage; lagTitle?: string }): VNode {
  const { page, lagTitle = "Lag" } = props;
  const largest = Math.max(...page.groups.map(({ knownLag }) => knownLag));
  return (
    <>
      <Table
        label="List of groups"
        rows={page.groups}
        rowKey={({ groupId }) => groupId}
        rowHref={({ groupId }) => groupHref(groupId)}
        columns={[
          {
            title: "Group",
            wrap: true,
            sort: (row) => row.groupId,
            cell: ({ groupId }) => (
              <a href={groupHref(groupId)} title={groupId}>
                {shownId(groupId)}
              </a>
            ),
          },
          {
            title: "Type",
            sort: (row) => row.type,
            whole: true,
            wideOnly: true,
            cell: ({ type }) => GROUP_TYPES[type],
          },
          {
            title: "State",
            sort: (row) => stateOf(row)[1],
            whole: true,
            cell: (row) => <GroupStateBadge group={row} />,
          },
          {
            title: "Topics",
            sort: (row) => row.topics[0],
            wideOnly: true,
            cell: ({ hasHiddenTopics, topics }) => (
              <span class="soft">
                {[...topics.slice(0, 20), ...(hasHiddenTopics ? ["hidden topics"] : [])].join(", ")}
              </span>
            ),
          },
          {
            title: "Members",
            sort: (row) => row.members,
            number: true,
            wideOnly: true,
            cell: ({ members }) => number(members),
          },
          {
            title: lagTitle,
            narrowTitle: "Lag",
            sort: (row) => row.lag ?? (row.knownLag || null),
            number: true,
            cell: (row) => (
              <>
                <TotalLag group={row} />
                <Meter value={row.knownLag} max={largest} />
              </>
            ),
          },
        ]}
      />
      <Pager noun="group" page={page} />
    </>
  );
}
