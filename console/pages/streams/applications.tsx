/** The list of stream processing applications. */
import type { VNode } from "preact";
import { ottla } from "../../lib/cluster.ts";
import type { ApplicationPage } from "../../lib/contract.ts";
import { number, printable } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { applicationHref, param, segments } from "../../lib/router.ts";
import { noneVisible } from "../../lib/session.ts";
import { Command } from "../../ui/code.tsx";
import { Card, Page } from "../../ui/layout.tsx";
import { ListSearch, NoMatch, Pager, pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded } from "../../ui/states.tsx";
import { Badge, Unknown } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { MissingGroups } from "../groups/group-table.tsx";
import { ApplicationView } from "./application.tsx";

/** The brokers look at every group for this list. */
const REFRESH_MS = 10_000;

const COLUMNS: readonly Column<ApplicationPage["applications"][number]>[] = [
  {
    title: "Application",
    wrap: true,
    sort: (row) => row.applicationId,
    cell: ({ applicationId }) => (
      <a href={applicationHref(applicationId)}>{printable(applicationId)}</a>
    ),
  },
  {
    title: "Instances",
    sort: (row) => row.instances,
    cell: ({ instances }) => (instances === 0 ? <Badge dot>Stopped</Badge> : number(instances)),
  },
  {
    title: "Kept records",
    narrowTitle: "Kept",
    sort: (row) => String(row.hasKeptRecords),
    cell: ({ hasKeptRecords }) =>
      hasKeptRecords ? (
        <Badge tone="warn">Yes</Badge>
      ) : hasKeptRecords === null ? (
        <Unknown why="The application's page has the cause" />
      ) : (
        <span class="soft">None</span>
      ),
  },
];

export function StreamsSection(): VNode {
  const id = segments()[1];
  return id === undefined ? <ApplicationList /> : <ApplicationView key={id} id={id} />;
}

function ApplicationList(): VNode {
  const search = param("search");
  const resource = useApi<ApplicationPage>("/streams", { search, ...pageQuery() }, REFRESH_MS);
  return (
    <Page title="Streams" summary="Stream processing applications. Each is also a consumer group.">
      <MissingGroups page={resource.value} />
      <Card>
        <div class="toolbar">
          <ListSearch label="Search applications" />
        </div>
        <Loaded resource={resource}>
          {(page) => {
            if (page.total === 0 && !page.complete)
              return <Empty icon="streams" tone="neutral" title="The applications are unknown" />;
            if (page.total === 0 && search !== undefined) return <NoMatch noun="application" />;
            if (page.total === 0) {
              return (
                <Empty icon="streams" title={noneVisible("applications")}>
                  An application appears when a program runs a topology of{" "}
                  <code>ottla/streams</code>.
                </Empty>
              );
            }
            return (
              <>
                <Table
                  label="List of applications"
                  rows={page.applications}
                  rowKey={({ applicationId }) => applicationId}
                  rowHref={({ applicationId }) => applicationHref(applicationId)}
                  columns={COLUMNS}
                />
                <Pager noun="application" page={page} />
              </>
            );
          }}
        </Loaded>
      </Card>
      <Command line={ottla("streams list")} />
    </Page>
  );
}
