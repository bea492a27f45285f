/** The list of topics. */
import type { VNode } from "preact";
import { ottla } from "../../lib/cluster.ts";
import type { Topic, TopicPage } from "../../lib/contract.ts";
import { number, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { hrefWith, param, segments, setParams, topicHref } from "../../lib/router.ts";
import { noneVisible } from "../../lib/session.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Checkbox } from "../../ui/fields.tsx";
import { Card, Page } from "../../ui/layout.tsx";
import { ListSearch, NoMatch, Pager, pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded } from "../../ui/states.tsx";
import { Badge, Unknown } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { CreateTopic } from "./create-topic.tsx";
import { MIRROR_COLUMNS } from "./mirror.tsx";
import { TopicHealth, TopicView } from "./topic.tsx";

const NoAnswer = (): VNode => <Unknown why="A partition has no leader that answers" />;

const COLUMNS: readonly Column<Topic>[] = [
  {
    title: "Topic",
    wrap: true,
    sort: (row) => row.name,
    cell: ({ name, internal, cleanupPolicy }) => (
      <>
        <a class="with-badge" href={topicHref(name)} title={name}>
          {name}
        </a>
        <span class="wide-only">
          {internal ? (
            <Badge>Internal</Badge>
          ) : (
            cleanupPolicy.includes("compact") && <Badge>Compacted</Badge>
          )}
        </span>
      </>
    ),
  },
  {
    title: "Health",
    sort: (row) =>
      -(
        row.offlinePartitions * 2 ** 32 +
        row.unansweredPartitions * 2 ** 16 +
        row.underReplicatedPartitions
      ),
    whole: true,
    cell: (topic) => <TopicHealth topic={topic} />,
  },
  {
    title: "Partitions",
    sort: (row) => row.partitions,
    number: true,
    wideOnly: true,
    cell: ({ partitions }) => number(partitions),
  },
  {
    title: "Replicas",
    sort: (row) => row.replicationFactor,
    number: true,
    wideOnly: true,
    cell: ({ replicationFactor }) => replicationFactor,
  },
  {
    title: "Records",
    sort: (row) => row.records,
    number: true,
    wideOnly: true,
    cell: ({ records }) => (records === null ? <NoAnswer /> : number(records)),
  },
  {
    title: "Size",
    sort: (row) => row.sizeBytes,
    number: true,
    wideOnly: true,
    cell: ({ sizeBytes }) => (sizeBytes === null ? <NoAnswer /> : size(sizeBytes)),
  },
];

const REMOTE_SIZE: (typeof COLUMNS)[number] = {
  title: "Remote size",
  sort: (row) => row.remoteSizeBytes,
  number: true,
  wideOnly: true,
  cell: ({ remoteSizeBytes }) => size(remoteSizeBytes),
};

export function TopicsSection(): VNode {
  const [, name, tab] = segments();
  return name === undefined ? <TopicList /> : <TopicView key={name} name={name} tab={tab} />;
}

function TopicList(): VNode {
  const search = param("search");
  const internal = param("internal") !== undefined;
  const resource = useApi<TopicPage>("/topics", { search, internal, ...pageQuery() });
  const create = hrefWith({ dialog: "create" });
  return (
    <Page
      title="Topics"
      summary="A topic is a log of records, split into partitions and replicated."
      actions={<Button kind="primary" icon="plus" label="Create topic" href={create} />}
    >
      <Card>
        <div class="toolbar">
          <ListSearch label="Search topics" />
          <Checkbox
            label="Internal topics"
            value={internal}
            onChange={(on) => setParams({ internal: on, page: null })}
          />
        </div>
        <Loaded resource={resource}>
          {(page) => {
            if (page.total === 0 && search !== undefined) return <NoMatch noun="topic" />;
            if (page.total === 0) {
              return (
                <Empty
                  icon="topics"
                  title={noneVisible("topics")}
                  actions={<Button label="Create the first topic" href={create} />}
                >
                  Producers write records to a topic, and consumers read them in the same order.
                </Empty>
              );
            }
            const hasRemote = page.topics.some(({ remoteSizeBytes }) => remoteSizeBytes > 0);
            const columns = [...COLUMNS];
            if (page.topics.some(({ readOnly }) => readOnly))
              columns.splice(2, 0, ...MIRROR_COLUMNS);
            if (hasRemote) columns.push(REMOTE_SIZE);
            return (
              <>
                <Table
                  label="List of topics"
                  columns={columns}
                  rows={page.topics}
                  rowKey={({ name }) => name}
                  rowHref={({ name }) => topicHref(name)}
                />
                <Pager noun="topic" page={page} />
              </>
            );
          }}
        </Loaded>
      </Card>
      <Command line={ottla("topic list")} />
      {param("dialog") === "create" && <CreateTopic />}
    </Page>
  );
}
