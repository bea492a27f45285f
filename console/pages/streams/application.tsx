/** One streams application: its tasks, what they wait for, and its instances. */
import type { VNode } from "preact";
import { totalLag } from "../../../src/streams/runtime/admin/total-lag.ts";
import { isNotFound } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Application } from "../../lib/contract.ts";
import { dateTime, NONE, number, printable, UNKNOWN } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { groupHref, href, hrefWith, param, topicHref } from "../../lib/router.ts";
import { Command } from "../../ui/code.tsx";
import { Card, Page, Stats, Tabs } from "../../ui/layout.tsx";
import { Empty, Loaded, NotFound } from "../../ui/states.tsx";
import { Badge, Notice, type Tone } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { KeptRecords, keptCount } from "./kept-records.tsx";

type Task = NonNullable<Application["tasks"]>[number];
type Input = Task["inputs"][number] & { readonly task: Task };
type Instance = NonNullable<Application["instances"]>[number];

const BACK = { label: "Streams", href: href(["streams"]) };
/** Each refresh counts the kept records. */
const REFRESH_MS = 5000;
/** An instance's id is random, so its start tells it from the others. */
const shortId = (id: string): string => printable(id.slice(0, 8));
const time = (ms: number): string => dateTime(ms).replace(/\.\d+$/, "");

const STATES: Readonly<Record<Application["state"], readonly [Tone, string]>> = {
  running: ["good", "Running"],
  restoring: ["info", "Restoring"],
  waiting: ["warn", "Waiting"],
  behind: ["warn", "Behind"],
  rebalancing: ["warn", "Rebalancing"],
  stopped: ["neutral", "Stopped"],
  unknown: ["neutral", "Unknown"],
};

function State({ state }: Pick<Application, "state">): VNode {
  const [tone, label] = STATES[state];
  return (
    <Badge tone={tone} dot>
      {label}
    </Badge>
  );
}

const INPUT_COLUMNS: readonly Column<Input>[] = [
  { title: "Task", wideOnly: true, wrap: true, cell: ({ task }) => printable(task.id) },
  {
    title: "Input",
    wrap: true,
    sort: (row) => row.topic,
    cell: ({ topic, lag, task: { partition } }) => {
      const name = `${printable(topic)}-${partition}`;
      return lag === null ? name : <a href={topicHref(topic, undefined, { partition })}>{name}</a>;
    },
  },
  {
    title: "State",
    whole: true,
    sort: (row) => row.task.state,
    cell: ({ task }) => <State state={task.state} />,
  },
  { title: "Lag", number: true, sort: (row) => row.lag, cell: ({ lag }) => number(lag) },
  {
    title: "Event time",
    whole: true,
    wideOnly: true,
    sort: (row) => row.eventTimeMs,
    cell: ({ eventTimeMs, lag }) =>
      eventTimeMs !== null ? time(eventTimeMs) : lag === null ? UNKNOWN : NONE,
  },
  {
    title: "Waits for",
    wideOnly: true,
    wrap: true,
    cell: ({ topic, task: { waitingFor } }) =>
      waitingFor?.topic === topic &&
      `${waitingFor.upstreamTask === null ? "This input" : `Upstream task ${waitingFor.upstreamTask}`}, since ${time(waitingFor.sinceMs)}`,
  },
  {
    title: "Instance",
    whole: true,
    wideOnly: true,
    sort: (row) => row.task.instanceId,
    cell: ({ task: { instanceId, state } }) =>
      instanceId !== null ? shortId(instanceId) : state === "stopped" ? NONE : UNKNOWN,
  },
];

const INSTANCE_COLUMNS: readonly Column<Instance>[] = [
  {
    title: "Instance",
    whole: true,
    cell: ({ instanceId }) => <span title={printable(instanceId)}>{shortId(instanceId)}</span>,
  },
  { title: "Client id", wideOnly: true, cell: ({ clientId }) => printable(clientId) },
  { title: "Host", cell: ({ host }) => printable(host) },
  { title: "URL", wideOnly: true, cell: ({ url }) => (url === null ? NONE : printable(url)) },
  { title: "Tasks", number: true, cell: ({ tasks }) => number(tasks?.length) },
];

export function ApplicationView({ id }: { id: string }): VNode {
  const resource = useApi<Application>(`/streams/${encodeURIComponent(id)}`, {}, REFRESH_MS);
  const { error, value } = resource;
  if (isNotFound(error)) {
    return (
      <NotFound title="Application not found" back={BACK}>
        No streams application has the id {printable(id)}.
      </NotFound>
    );
  }
  return (
    <Page
      title={printable(id)}
      back={BACK}
      badges={value && <State state={error ? "unknown" : value.state} />}
      summary={
        <>
          Streams application
          <span class="related">
            <a href={groupHref(id)}>Members and offsets</a>
          </span>
        </>
      }
    >
      <Loaded resource={resource}>{(application) => <Details application={application} />}</Loaded>
    </Page>
  );
}

function Details({ application }: { application: Application }): VNode {
  const { applicationId, instances, kept, problems, tasks } = application;
  const inputs = tasks?.flatMap((task) => task.inputs.map((input) => ({ ...input, task })));
  const tabs = { tasks: "Tasks", instances: "Instances", kept: "Kept records" };
  const tab = Object.entries(tabs).find(([name]) => name === param("tab"))?.[1] ?? tabs.tasks;
  return (
    <>
      {problems.map((problem) => (
        <Notice key={problem} tone="warn">
          {printable(problem)}
        </Notice>
      ))}
      <Stats
        stats={[
          { label: "Instances", value: number(instances?.length) },
          { label: "Tasks", value: number(tasks?.length) },
          {
            label: "Lag",
            hint: "Offsets from each input's first unprocessed record on",
            value: number(totalLag(application)),
          },
          {
            label: "Kept records",
            hint: "Records that the application could not use, and that were neither sent back nor discarded",
            value: kept === null ? UNKNOWN : keptCount(kept),
            tone: kept?.count ? "warn" : undefined,
          },
        ]}
      />
      <Tabs
        label="Application"
        current={tab}
        tabs={Object.entries(tabs).map(([name, label]) => ({
          label,
          href: hrefWith({ tab: name === "tasks" ? null : name }),
        }))}
      />
      {tab === tabs.kept &&
        (kept === null ? (
          <Unknown what="kept records" />
        ) : (
          <KeptRecords id={applicationId} kept={kept} />
        ))}
      {tab === tabs.tasks &&
        (inputs === undefined ? <Unknown what="tasks" /> : <Tasks inputs={inputs} />)}
      {tab === tabs.instances &&
        (instances === null ? <Unknown what="instances" /> : <Instances instances={instances} />)}
      <Command
        line={ottla(tab === tabs.kept ? "streams kept" : "streams describe", [applicationId])}
      />
    </>
  );
}

function Unknown({ what }: { what: string }): VNode {
  return (
    <Card>
      <Empty icon="warn" tone="neutral" title={`The ${what} are unknown`}>
        The warning above has the cause.
      </Empty>
    </Card>
  );
}

function Tasks({ inputs }: { inputs: readonly Input[] }): VNode {
  return (
    <Card>
      {inputs.length === 0 ? (
        <Empty icon="streams" tone="neutral" title="No known tasks">
          The application has no offsets in topics that you may see.
        </Empty>
      ) : (
        <Table
          label="Inputs of the tasks"
          rows={inputs}
          rowKey={({ topic, task }) => `${task.id} ${topic}`}
          columns={INPUT_COLUMNS}
        />
      )}
    </Card>
  );
}

function Instances({ instances }: { instances: readonly Instance[] }): VNode {
  return (
    <Card>
      {instances.length === 0 ? (
        <Empty icon="streams" tone="neutral" title="No instance is running" />
      ) : (
        <Table
          label="List of instances"
          rows={instances}
          rowKey={({ instanceId }) => instanceId}
          columns={INSTANCE_COLUMNS}
        />
      )}
    </Card>
  );
}
