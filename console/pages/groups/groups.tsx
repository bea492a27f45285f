/** The list of consumer groups. */
import type { VNode } from "preact";
import { ottla } from "../../lib/cluster.ts";
import type { GroupPage } from "../../lib/contract.ts";
import { number, shownId } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { groupHref, href, param, segments, setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Select } from "../../ui/fields.tsx";
import { Card, Page } from "../../ui/layout.tsx";
import { ListSearch, NoMatch, Pager, pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded } from "../../ui/states.tsx";
import { Meter, Notice } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { GROUP_STATES, GROUP_TYPES, GroupStateBadge, GroupView } from "./group.tsx";

const STATE_OPTIONS = [
  ["", "All states"] as const,
  ...Object.entries(GROUP_STATES).map(([state, [, label]]) => [state, label] as const),
];

const TYPE_OPTIONS = [["", "All types"] as const, ...Object.entries(GROUP_TYPES)];

export function GroupsSection(): VNode {
  const id = segments()[1] ?? param("id");
  return id === undefined ? <GroupList /> : <GroupView key={id} id={id} />;
}

function GroupList(): VNode {
  const [search, state, type] = [param("search"), param("state"), param("type")];
  const resource = useApi<GroupPage>("/groups", { search, state, type, ...pageQuery() });
  return (
    <Page
      title="Groups"
      summary="The consumers of a group divide partitions among them. The workers of a share group divide records."
    >
      {resource.value?.complete === false && (
        <Notice tone="warn">A coordinator did not answer, so some groups are missing.</Notice>
      )}
      <Card>
        <div class="toolbar">
          <ListSearch label="Search groups" />
          <Select
            bare
            label="Type"
            options={TYPE_OPTIONS}
            value={type ?? ""}
            onChange={(chosen) => setParams({ type: chosen || null, page: null })}
          />
          <Select
            bare
            label="State"
            options={STATE_OPTIONS}
            value={state ?? ""}
            onChange={(chosen) => setParams({ state: chosen || null, page: null })}
          />
        </div>
        <Loaded resource={resource}>
          {(page) => {
            if (page.total > 0) return <GroupTable page={page} />;
            if (search !== undefined || state !== undefined || type !== undefined)
              return <NoMatch noun="group" />;
            return (
              <Empty
                icon="groups"
                title="No groups yet"
                actions={<Button label="Connect a consumer" href={href(["connect"])} />}
              >
                A group appears when a consumer subscribes with a group id.
              </Empty>
            );
          }}
        </Loaded>
      </Card>
      <Command line={ottla("group list")} />
    </Page>
  );
}

function GroupTable({ page }: { page: GroupPage }): VNode {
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
            cell: ({ groupId }) => (
              <a href={groupHref(groupId)} title={groupId}>
                {shownId(groupId)}
              </a>
            ),
          },
          { title: "Type", width: 7, wideOnly: true, cell: ({ type }) => GROUP_TYPES[type] },
          { title: "State", width: 8, cell: ({ state }) => <GroupStateBadge state={state} /> },
          {
            title: "Topics",
            wideOnly: true,
            cell: ({ topics }) => <span class="soft">{topics.slice(0, 20).join(", ")}</span>,
          },
          {
            title: "Members",
            width: 6,
            number: true,
            wideOnly: true,
            cell: ({ members }) => number(members),
          },
          {
            title: "Lag",
            width: 12,
            narrowWidth: 6,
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
