import type { VNode } from "preact";
import { samples } from "../../lib/cluster.ts";
import type { Broker, Cluster } from "../../lib/contract.ts";
import { number, size, UNKNOWN } from "../../lib/format.ts";
import { href } from "../../lib/router.ts";
import { Badge, Meter } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";

const STATES = {
  alive: ["good", "Alive"],
  "shutting down": ["warn", "Shutting down"],
  fenced: ["bad", "Fenced"],
} as const;

const brokerHref = ({ id }: Broker): string => href(["brokers", String(id)]);

export function BrokerState({ broker }: { broker: Broker }): VNode {
  const [tone, label] = STATES[broker.state];
  return (
    <Badge tone={tone} dot>
      {label}
    </Badge>
  );
}

export function BrokerTable({ cluster }: { cluster: Cluster }): VNode {
  const rates = samples.value.at(-1)?.brokers;
  const mostLeaders = Math.max(...cluster.brokers.map(({ leaders }) => leaders));
  const rate = ({ id }: Broker, name: "bytesIn" | "bytesOut"): string => {
    const value = rates?.get(id)?.[name];
    return value === undefined ? UNKNOWN : `${size(value)}/s`;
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
          width: 8,
          narrowWidth: 5.75,
          cell: (broker) => <BrokerState broker={broker} />,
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
          width: 9,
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
          width: 8,
          narrowWidth: 5.5,
          number: true,
          cell: ({ inSyncReplicas, replicas }) => (
            <>
              {number(inSyncReplicas)} <span class="soft">/ {number(replicas)}</span>
            </>
          ),
        },
        {
          title: "In",
          width: 7,
          number: true,
          wideOnly: true,
          cell: (broker) => rate(broker, "bytesIn"),
        },
        {
          title: "Out",
          width: 7,
          number: true,
          wideOnly: true,
          cell: (broker) => rate(broker, "bytesOut"),
        },
      ]}
    />
  );
}
