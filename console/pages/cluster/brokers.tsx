/** The brokers with the controller quorum, and the page of one broker. */
import type { VNode } from "preact";
import { path } from "../../lib/api.ts";
import { ottla, useClusterState } from "../../lib/cluster.ts";
import { type BrokerState, type ClusterState, isRestricted } from "../../lib/cluster-state.ts";
import type { LogDirs, Settings } from "../../lib/contract.ts";
import { count, duration, number, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { href, param, segments, setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Card, Facts, Page, Stats } from "../../ui/layout.tsx";
import { Empty, Loaded, NotFound, Withheld } from "../../ui/states.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { SettingsList } from "../settings.tsx";
import { BrokerBadge, BrokerTable } from "./broker-table.tsx";
import { JobCard } from "./job.tsx";
import { Machines } from "./machines.tsx";
import { PlanDialog } from "./plan-dialog.tsx";
import { MarkedIfStale } from "./stale.tsx";
import { Upgrade } from "./upgrade.tsx";

const BACK = { label: "Brokers", href: href(["brokers"]) };
const SLOW_REFRESH_MS = 10_000;

export function BrokersSection(): VNode {
  const resource = useClusterState();
  const [, id] = segments();
  if (id !== undefined && resource.value !== undefined) {
    const broker = resource.value.brokers.find((each) => String(each.id) === id);
    if (broker)
      return (
        <BrokerPage
          key={id}
          broker={broker}
          controller={broker.id === resource.value.controllerId}
        />
      );
    return (
      <NotFound title="Broker not found" back={BACK}>
        No broker has the id {id}.
      </NotFound>
    );
  }
  return (
    <Page
      title="Brokers"
      summary="Brokers store the partitions. A quorum of them keeps the cluster's metadata."
      actions={<Button label="Rebalance" onClick={() => setParams({ dialog: "rebalance" })} />}
    >
      <Loaded resource={resource}>
        {(cluster) => (
          <MarkedIfStale cluster={cluster} error={resource.error}>
            <Upgrade cluster={cluster} />
            <JobCard />
            <Card>
              <BrokerTable cluster={cluster} />
              <Withheld what="each broker's traffic" />
            </Card>
            <Machines cluster={cluster} />
            <Quorum cluster={cluster} />
            <Command line={ottla("cluster describe")} />
          </MarkedIfStale>
        )}
      </Loaded>
      {param("dialog") === "rebalance" && <PlanDialog />}
    </Page>
  );
}

function Quorum({
  cluster: { brokers, controllerId, quorum, metadataVersion },
}: {
  cluster: ClusterState;
}): VNode {
  if (isRestricted({ controllerId, quorum })) {
    return (
      <Card title="Controller quorum">
        <Empty icon="access" title={`The active controller is node ${controllerId}`}>
          To see the voters, you need Describe on the cluster.
        </Empty>
      </Card>
    );
  }
  if (quorum === null) {
    return (
      <Card title="Controller quorum">
        <Empty icon="warn" tone="bad" title="No active controller">
          Topics and partition leaders cannot change until a majority of the voters is up.
        </Empty>
      </Card>
    );
  }
  const rows = [
    ...quorum.voters.map((voter) => ({
      ...voter,
      role: voter.id === quorum.leaderId ? "Leader" : "Follower",
    })),
    ...quorum.observers.map((observer) => ({ ...observer, role: "Observer" })),
  ];
  return (
    <Card
      title="Controller quorum"
      aside={`Epoch ${number(quorum.term)} · High watermark ${number(quorum.commitIndex)} · metadata.version ${metadataVersion}`}
    >
      <Table
        label="Members of the quorum"
        rows={rows}
        rowKey={({ id, directoryId }) => `${id} ${directoryId}`}
        columns={[
          {
            title: "Node",
            sort: (row) => row.id,
            cell: ({ id }) =>
              brokers.some((each) => each.id === id) ? (
                <a href={href(["brokers", String(id)])}>Broker {id}</a>
              ) : (
                `Node ${id}`
              ),
          },
          {
            title: "Role",
            sort: (row) => row.role,
            whole: true,
            cell: ({ role }) => <Badge tone={role === "Leader" ? "info" : "neutral"}>{role}</Badge>,
          },
          {
            title: "Directory id",
            wideOnly: true,
            cell: ({ directoryId }) => <span class="mono soft">{directoryId}</span>,
          },
          {
            title: "Log end offset",
            sort: (row) => row.matchIndex,
            number: true,
            wideOnly: true,
            cell: ({ matchIndex }) => number(matchIndex),
          },
          {
            title: "Lag",
            sort: (row) => row.lag,
            number: true,
            wideOnly: true,
            cell: ({ lag }) => number(lag),
          },
          {
            title: "Last contact",
            sort: (row) => row.lastContactMs,
            number: true,
            cell: ({ lastContactMs: ms }) => (ms < 0 ? "Never" : `${duration(ms)} ago`),
          },
        ]}
      />
    </Card>
  );
}

function BrokerPage({ broker, controller }: { broker: BrokerState; controller: boolean }): VNode {
  const { id, endpoints, metadataVersions: versions } = broker;

  const isFenced = broker.state === "fenced";
  return (
    <Page
      title={`Broker ${id}`}
      back={BACK}
      actions={
        <Button label="Decommission" onClick={() => setParams({ dialog: "decommission" })} />
      }
      badges={
        <>
          <BrokerBadge broker={broker} />
          {controller && <Badge tone="info">Controller</Badge>}
        </>
      }
      summary={[
        `Epoch ${broker.brokerEpoch}`,
        `Machine ${broker.machine}`,
        broker.rack && `Rack ${broker.rack}`,
        versions && `Supports metadata.version ${versions.min} to ${versions.max}`,
      ]
        .filter(Boolean)
        .join(" · ")}
    >
      {isFenced && (
        <Notice tone="warn">
          This broker has stopped, is starting, or cannot reach the controller. Its log directories
          and settings appear when it is back.
        </Notice>
      )}
      {broker.refusal && (
        <Notice tone="warn">
          This broker is up, but refuses your requests: {broker.refusal.message}.
        </Notice>
      )}
      <Stats
        stats={[
          { label: "Leaders", value: number(broker.leaders) },
          {
            label: "Replicas in sync",
            value: number(broker.inSyncReplicas),
            unit: `of ${number(broker.replicas)}`,
          },
          { label: "Received since start", value: size(broker.traffic?.bytesIn) },
          { label: "Sent since start", value: size(broker.traffic?.bytesOut) },
        ]}
      />
      <div class="columns">
        <Card title="Listeners" padded>
          <Facts
            facts={Object.fromEntries(
              endpoints.map(({ name, host, port }) => [
                name,
                <code key={name}>
                  {host}:{port}
                </code>,
              ]),
            )}
          />
        </Card>
        {!isFenced && <LogDirectories id={id} />}
      </div>
      {!isFenced && <BrokerSettings id={id} />}
      {param("dialog") === "decommission" && <PlanDialog brokerId={id} />}
    </Page>
  );
}

function LogDirectories({ id }: { id: number }): VNode {
  const directories = useApi<LogDirs>(path`/brokers/${id}/log-dirs`, {}, SLOW_REFRESH_MS);
  return (
    <Card title="Log directories" padded>
      <Loaded resource={directories}>
        {({ logDirs }) =>
          logDirs.map((each) => (
            <Facts
              key={each.path}
              facts={{
                Path: <code>{each.path}</code>,
                Holds: `${size(each.sizeBytes)} in ${count(each.replicas, "replica")}`,
                Free: `${size(each.usableBytes)} of ${size(each.totalBytes)}`,
              }}
            />
          ))
        }
      </Loaded>
    </Card>
  );
}

function BrokerSettings({ id }: { id: number }): VNode {
  const settings = useApi<Settings>(path`/brokers/${id}/configs`, {}, SLOW_REFRESH_MS);
  return (
    <>
      <Card>
        <Loaded resource={settings}>{({ configs }) => <SettingsList settings={configs} />}</Loaded>
      </Card>
      <Command line={ottla("config describe", [], { broker: id })} />
    </>
  );
}
