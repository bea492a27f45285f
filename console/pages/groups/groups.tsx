/** The list of consumer groups. */
import type { VNode } from "preact";
import { ottla } from "../../lib/cluster.ts";
import type { GroupPage } from "../../lib/contract.ts";
import { useApi } from "../../lib/resource.ts";
import { href, param, segments, setParams } from "../../lib/router.ts";
import { noneVisible } from "../../lib/session.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Select } from "../../ui/fields.tsx";
import { Card, Page } from "../../ui/layout.tsx";
import { ListSearch, NoMatch, pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded } from "../../ui/states.tsx";
import { GROUP_STATES, GROUP_TYPES, GroupView } from "./group.tsx";
import { GroupTable, MissingGroups, NoneListed } from "./group-table.tsx";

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
      <MissingGroups page={resource.value} />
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
            if (!page.complete) return <NoneListed />;
            if (search !== undefined || state !== undefined || type !== undefined)
              return <NoMatch noun="group" />;
            return (
              <Empty
                icon="groups"
                title={noneVisible("groups")}
                actions={<Button label="Set up a consumer" href={href(["client-setup"])} />}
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
