/** A page of groups, for the list of groups and for a topic's consumers. */
import type { VNode } from "preact";
import type { GroupPage } from "../../lib/contract.ts";
import { number, shownId } from "../../lib/format.ts";
import { groupHref } from "../../lib/router.ts";
import { Pager } from "../../ui/paging.tsx";
import { Meter, Notice } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { GROUP_STATES, GROUP_TYPES, GroupStateBadge } from "./group.tsx";

export function MissingGroups({
  page,
}: {
  page: Pick<GroupPage, "complete"> | undefined;
}): VNode | null {
  if (page?.complete !== false) return null;
  return <Notice tone="warn">A coordinator did not answer, so some groups are missing.</Notice>;
}

export function GroupTable(props: { page: GroupPage; lagTitle?: string }): VNode {
  const { page, lagTitle = "Lag" } = props;
  const largest = Math.max(...page.groups.map(({ lag }) => lag ?? 0));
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
            sort: (row) => GROUP_STATES[row.state][1],
            whole: true,
            cell: ({ state }) => <GroupStateBadge state={state} />,
          },
          {
            title: "Topics",
            sort: (row) => row.topics[0],
            wideOnly: true,
            cell: ({ topics }) => <span class="soft">{topics.slice(0, 20).join(", ")}</span>,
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
            sort: (row) => row.lag,
            number: true,
            cell: ({ lag }) => (
              <>
                {number(lag)}
                <Meter value={lag ?? 0} max={largest} />
              </>
            ),
          },
        ]}
      />
      <Pager noun="group" page={page} />
    </>
  );
}
