import type { VNode } from "preact";
import { samples } from "../../lib/cluster.ts";
import { type BrokerState, type ClusterState, isRestricted, WHY } from "../../lib/cluster-state.ts";
import { number, size } from "../../lib/format.ts";
import { href } from "../../lib/router.ts";
import { DiskMeter } from "../../ui/disk.tsx";
import { Badge, Meter, Unknown } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { InSync } from "./figures.tsx";

const STATES = {
  alive: ["good", "Alive"],
  "shutting down": ["warn", "Shutting down"],
  "set aside": ["warn", "Set aside"],
  saturated: ["warn", "Saturated"],
  refused: ["warn", "Refused"],
  fenced: ["bad", "Fenced"],
  silent: ["bad", "No answer"],
  unknown: ["neutral", "Unknown"],
} as const;

const brokerHref = ({ id }: BrokerState): string => href(["brokers", String(id)]);

export function BrokerBadge({ broker }: { broker: BrokerState }): VNode {
  const [tone, label] = STATES[broker.condition ?? broker.state];
  return (
    <Badge tone={tone} dot>
      {label}
    </Badge>
  );
}

export function BrokerTable({ cluster }: { cluster: ClusterState }): VNode {
  const rates = cluster.stale ? undefined : samples.value.at(-1)?.brokers;
  const mostLeaders = Math.max(...cluster.brokers.map(({ leaders }) => leaders));
  const unknown = <Unknown why={isRestricted(cluster) ? WHY.restricted : WHY.silent} />;
  const rate = ({ id }: BrokerState, name: "bytesIn" | "bytesOut"): VNode | string => {
    const value = rates?.get(id)?.[name];
    return value === undefined ? unknown : `${size(value)}/s`;
  };
  return (
    <Table
      label="List of brokers"
      rows={cluster.brokers}
      rowKey={({ id }) => id}
      rowHref={brokerHref}
      columns={[
        {
          title: "Broker",
          wrap: true,
          sort: (row) => row.id,
          cell: (broker) => (
            <>
              <a class="with-badge" href={brokerHref(broker)}>
                Broker {broker.id}
              </a>
              {broker.id === cluster.controllerId && <Badge tone="info">Controller</Badge>}
            </>
          ),
        },
        {
          title: "State",
          sort: (row) => row.condition ?? row.state,
          whole: true,
          cell: (broker) => <BrokerBadge broker={broker} />,
        },
        {
          title: "Address",
          wideOnly: true,
          cell: ({ endpoints: [first], rack }) => (
            <span class="mono soft">
              {first?.host}:{first?.port}
              {rack && ` · ${rack}`}
            </span>
          ),
        },
        {
          title: "Leaders",
          sort: (row) => row.leaders,
          number: true,
          wideOnly: true,
          cell: ({ leaders }) => (
            <>
              {number(leaders)}
              <Meter value={leaders} max={mostLeaders} />
            </>
          ),
        },
        {
          title: "In sync",
          sort: (row) => row.inSyncReplicas ?? undefined,
          number: true,
          cell: ({ inSyncReplicas, replicas }) => (
            <InSync inSync={inSyncReplicas} replicas={replicas} />
          ),
        },
        {
          title: "Disk",
          sort: ({ disk }) => disk?.share,
          number: true,
          wideOnly: true,
          cell: ({ disk }) => (disk ? <DiskMeter disk={disk} /> : unknown),
        },
        {
          title: "In",
          sort: ({ id }) => rates?.get(id)?.bytesIn,
          number: true,
          wideOnly: true,
          cell: (broker) => rate(broker, "bytesIn"),
        },
        {
          title: "Out",
          sort: ({ id }) => rates?.get(id)?.bytesOut,
          number: true,
          wideOnly: true,
          cell: (broker) => rate(broker, "bytesOut"),
        },
      ]}
    />
  );
}
