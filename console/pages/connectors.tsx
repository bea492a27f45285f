/** The connectors of `ottla connect`, as their copies report them. */
import type { VNode } from "preact";
import { describeSnapshot } from "../../src/connect/status/core/status.ts";
import { ottla } from "../lib/cluster.ts";
import type { ConnectorPage } from "../lib/contract.ts";
import { count, duration, NONE, number, printable, size, UNKNOWN } from "../lib/format.ts";
import { useApi } from "../lib/resource.ts";
import { noneVisible } from "../lib/session.ts";
import { Command } from "../ui/code.tsx";
import { Card, Page } from "../ui/layout.tsx";
import { Pager, pageQuery } from "../ui/paging.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { Badge, Notice, type Tone } from "../ui/status.tsx";
import { type Column, Table } from "../ui/table.tsx";

type Connector = ConnectorPage["connectors"][number];
type Copy = NonNullable<Connector["copies"]>[number] & { readonly name: string };
type State = Connector["state"] | Copy["state"];

/** Each refresh reads every connector's last reports. */
const REFRESH_MS = 3000;

const TYPES = { fromPostgres: "From PostgreSQL", toPostgres: "To PostgreSQL", toFiles: "To files" };

const STATES: Readonly<Record<State, readonly [Tone, string]>> = {
  running: ["good", "Running"],
  snapshot: ["info", "Snapshot"],
  starting: ["neutral", "Starting"],
  standby: ["neutral", "Standby"],
  retrying: ["bad", "Retrying"],
  stopped: ["neutral", "Stopped"],
  "not-running": ["warn", "Not running"],
  unknown: ["neutral", "Unknown"],
};

const STATE_COLUMN: Column<{ readonly state: State }> = {
  title: "State",
  whole: true,
  cell: ({ state }) => (
    <Badge tone={STATES[state][0]} dot>
      {STATES[state][1]}
    </Badge>
  ),
};

const isSink = ({ type }: Connector): boolean => type === "toPostgres" || type === "toFiles";

const COLUMNS: readonly Column<Connector>[] = [
  { title: "Connector", wrap: true, sort: (row) => row.name, cell: ({ name }) => name },
  {
    title: "Type",
    whole: true,
    wideOnly: true,
    sort: (row) => row.type,
    cell: ({ type }) => (type === null ? UNKNOWN : TYPES[type]),
  },
  STATE_COLUMN,
  {
    title: "Lag",
    number: true,
    cell: (row) =>
      row.lagRecords === null ? duration(row.lagMs) : count(row.lagRecords, "record"),
  },
  {
    title: "WAL held",
    number: true,
    wideOnly: true,
    sort: (row) => row.slotBytes,
    cell: (row) => (isSink(row) ? NONE : size(row.slotBytes)),
  },
  {
    title: "Records",
    number: true,
    wideOnly: true,
    sort: (row) => row.recordsCount,
    cell: ({ recordsCount }) => number(recordsCount),
  },
  {
    title: "Refused",
    number: true,
    wideOnly: true,
    sort: (row) => row.refusedCount,
    cell: ({ refusedCount }) =>
      refusedCount ? <Badge tone="warn">{number(refusedCount)}</Badge> : number(refusedCount),
  },
  {
    title: "Reported",
    number: true,
    wideOnly: true,
    sort: (row) => row.ageMs,
    cell: ({ ageMs }) => (ageMs === null ? UNKNOWN : `${duration(Math.max(1000, ageMs))} ago`),
  },
];

const COPY_COLUMNS: readonly Column<Copy>[] = [
  { title: "Connector", wrap: true, cell: ({ name }) => name },
  {
    title: "Copy",
    whole: true,
    wideOnly: true,
    cell: ({ instanceId }) => printable(instanceId.slice(0, 8)),
  },
  { title: "Host", cell: ({ host }) => printable(host) },
  STATE_COLUMN,
];

export function ConnectorsPage(): VNode {
  const resource = useApi<ConnectorPage>("/connectors", pageQuery(), REFRESH_MS);
  return (
    <Page
      title="Connectors"
      summary="They copy from PostgreSQL, and to PostgreSQL or files. Counts begin when a copy starts."
    >
      <Loaded resource={resource}>{(page) => <Connectors page={page} />}</Loaded>
      <Command line={ottla("connect status")} />
    </Page>
  );
}

function Connectors({ page }: { page: ConnectorPage }): VNode {
  const { connectors } = page;
  const copies = connectors.flatMap(
    ({ copies, name }) => copies?.map((copy) => ({ ...copy, name })) ?? [],
  );
  return (
    <>
      {connectors.map((connector) => (
        <Remarks key={connector.name} connector={connector} />
      ))}
      <Card>
        {page.total === 0 ? (
          <Empty icon="connectors" title={noneVisible("connectors")}>
            A connector appears when <code>ottla connect</code> runs it.
          </Empty>
        ) : (
          <>
            <Table
              label="List of connectors"
              rows={connectors}
              rowKey={({ name }) => name}
              columns={COLUMNS}
            />
            <Pager noun="connector" page={page} />
          </>
        )}
      </Card>
      {copies.length > 0 && (
        <Card title="Running copies">
          <Table
            label="List of running copies"
            rows={copies}
            rowKey={({ instanceId, name }) => `${name} ${instanceId}`}
            columns={COPY_COLUMNS}
          />
        </Card>
      )}
    </>
  );
}

function Remarks({
  connector: { error, name, snapshot, warnings },
}: {
  connector: Connector;
}): VNode {
  const notice = (tone: "info" | "warn" | "bad", text: string): VNode => (
    <Notice key={text} tone={tone}>
      <strong>{name}:</strong>{" "}
      <span style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>{printable(text)}</span>
    </Notice>
  );
  return (
    <>
      {error !== null && notice("bad", error)}
      {warnings.map((warning) => notice("warn", warning))}
      {snapshot !== null && notice("info", describeSnapshot(snapshot))}
    </>
  );
}
