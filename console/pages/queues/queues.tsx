/** The list of job queues, which are the share groups. */

import type { VNode } from "preact";
import { queueState } from "../../../src/core/queue/queue-state.ts";
import { ottla } from "../../lib/cluster.ts";
import type { QueuePage } from "../../lib/contract.ts";
import { number, shownId } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { param, queueHref, segments } from "../../lib/router.ts";
import { noneVisible } from "../../lib/session.ts";
import { Command } from "../../ui/code.tsx";
import { Card, Page } from "../../ui/layout.tsx";
import { ListSearch, NoMatch, Pager, pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded } from "../../ui/states.tsx";
import { Unknown } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { MissingGroups } from "../groups/group-table.tsx";
import { deadCount } from "./dead-letters.tsx";
import { QueueState } from "./problems.tsx";
import { QueueView } from "./queue.tsx";

const UNREAD = <Unknown why="The queue's page has the cause" />;

const COLUMNS: readonly Column<QueuePage["queues"][number]>[] = [
  {
    title: "Queue",
    wrap: true,
    sort: (row) => row.groupId,
    cell: ({ groupId }) => (
      <a href={queueHref(groupId)} title={groupId}>
        {shownId(groupId)}
      </a>
    ),
  },
  {
    title: "State",
    whole: true,
    sort: (row) => queueState(row),
    cell: (row) => (
      <span title={row.problems?.[0]?.message}>
        <QueueState queue={row} />
      </span>
    ),
  },
  {
    title: "Topics",
    sort: (row) => row.topics[0],
    wideOnly: true,
    cell: ({ topics }) => <span class="soft">{topics.slice(0, 20).join(", ")}</span>,
  },
  {
    title: "Workers",
    sort: (row) => row.workers,
    wideOnly: true,
    number: true,
    cell: ({ workers }) => (workers === null ? UNREAD : number(workers)),
  },
  {
    title: "Unfinished jobs",
    narrowTitle: "Jobs",
    sort: (row) => row.lag,
    number: true,
    cell: ({ lag }) => (lag === null ? UNREAD : number(lag)),
  },
  {
    title: "Dead letters",
    narrowTitle: "Dead",
    sort: (row) => row.dead,
    number: true,
    cell: (row) => (row.dead === null ? UNREAD : deadCount(row)),
  },
];

export function QueuesSection(): VNode {
  const id = segments()[1] ?? param("id");
  return id === undefined ? <QueueList /> : <QueueView key={id} id={id} />;
}

function QueueList(): VNode {
  const search = param("search");
  const resource = useApi<QueuePage>("/queues", { search, ...pageQuery() });
  return (
    <Page title="Queues" summary="A queue is a share group. Each job goes to one of its workers.">
      <MissingGroups page={resource.value} />
      <Card>
        <div class="toolbar">
          <ListSearch label="Search queues" />
        </div>
        <Loaded resource={resource}>
          {(page) => {
            if (page.total === 0 && !page.complete)
              return <Empty icon="queues" tone="neutral" title="The queues are unknown" />;
            if (page.total === 0 && search !== undefined) return <NoMatch noun="queue" />;
            if (page.total === 0) {
              return (
                <Empty icon="queues" title={noneVisible("queues")}>
                  A queue appears when a worker starts: a <code>QueueConsumer</code>, a Kafka share
                  consumer, or <code>ottla consume --queue</code>.
                </Empty>
              );
            }
            return (
              <>
                <Table
                  label="List of queues"
                  rows={page.queues}
                  rowKey={({ groupId }) => groupId}
                  rowHref={({ groupId }) => queueHref(groupId)}
                  columns={COLUMNS}
                />
                <Pager noun="queue" page={page} />
              </>
            );
          }}
        </Loaded>
      </Card>
      <Command line={ottla("group list")} />
    </Page>
  );
}
