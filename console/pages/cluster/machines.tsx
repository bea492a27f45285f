/** The brokers grouped by machine. It appears only if some of them share one. */
import type { VNode } from "preact";
import type { BrokerState, ClusterState } from "../../lib/cluster-state.ts";
import { number } from "../../lib/format.ts";
import { Card } from "../../ui/layout.tsx";
import { Badge } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { InSync } from "./figures.tsx";

interface Machine {
  readonly name: string;
  readonly brokers: readonly BrokerState[];
}

export function Machines({ cluster }: { cluster: ClusterState }): VNode | null {
  const machines = [...new Set(cluster.brokers.map(({ machine }) => machine))].map((name) => ({
    name,
    brokers: cluster.brokers.filter(({ machine }) => machine === name),
  }));
  if (machines.length === cluster.brokers.length) return null;
  return (
    <Card title="Machines">
      <Table
        label="List of machines"
        rows={machines}
        rowKey={({ name }) => name}
        columns={[
          {
            title: "Machine",
            wrap: true,
            sort: ({ name }) => name,
            cell: ({ brokers: [first], name }) => (
              <span class="mono">
                {name}
                {first?.rack && <span class="soft"> · {first.rack}</span>}
              </span>
            ),
          },
          { title: "State", whole: true, cell: (row) => stateBadge(row, cluster.stale) },
          {
            title: "Broker ids",
            wrap: true,
            cell: ({ brokers }) => brokers.map(({ id }) => id).join(", "),
          },
          {
            title: "Leaders",
            sort: (row) => sum(row, "leaders"),
            number: true,
            wideOnly: true,
            cell: (row) => number(sum(row, "leaders")),
          },
          {
            title: "In sync",
            sort: (row) => sum(row, "inSyncReplicas"),
            number: true,
            wideOnly: true,
            cell: (row) => (
              <InSync
                inSync={row.brokers[0]?.inSyncReplicas === null ? null : sum(row, "inSyncReplicas")}
                replicas={sum(row, "replicas")}
              />
            ),
          },
        ]}
      />
    </Card>
  );
}

function sum({ brokers }: Machine, field: "leaders" | "inSyncReplicas" | "replicas"): number {
  return brokers.reduce((total, broker) => total + (broker[field] ?? 0), 0);
}

function stateBadge({ brokers }: Machine, isStale: boolean): VNode {
  if (isStale)
    return (
      <Badge tone="neutral" dot>
        Unknown
      </Badge>
    );
  const up = brokers.filter(({ state }) => state === "alive").length;
  const tone = up === brokers.length ? "good" : up === 0 ? "bad" : "warn";
  return (
    <Badge tone={tone} dot>
      {up} of {brokers.length} up
    </Badge>
  );
}
