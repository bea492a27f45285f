/** The first page: health in sentences, totals, replication, throughput and brokers. */
import type { VNode } from "preact";
import { useCluster } from "../../lib/cluster.ts";
import type { Cluster } from "../../lib/contract.ts";
import { count, number } from "../../lib/format.ts";
import { href, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Card, Page, Stats } from "../../ui/layout.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import { BrokerTable } from "./broker-table.tsx";
import { Replication } from "./replication.tsx";
import { Throughput } from "./throughput.tsx";

export function ClusterPage(): VNode {
  const resource = useCluster();
  return (
    <Page
      title="Cluster"
      summary={<span class="mono">{resource.value?.clusterId ?? "\u00a0"}</span>}
      actions={<Button label="Connect a client" icon="connect" href={href(["connect"])} />}
    >
      <Loaded resource={resource}>
        {(cluster) => (
          <>
            <Health cluster={cluster} current={resource.error === undefined} />
            <Totals cluster={cluster} />
            <Replication cluster={cluster} />
            <Throughput />
            <Card title="Brokers">
              <BrokerTable cluster={cluster} />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Health({ cluster, current }: { cluster: Cluster; current: boolean }): VNode | null {
  const { problems, brokers, counts } = cluster;
  if (problems.length === 0) {
    if (!current) return null;
    return (
      <Notice tone="good">
        <strong>The cluster is healthy.</strong>{" "}
        {brokers.length === 1
          ? "Its broker is up"
          : `All ${count(brokers.length, "broker")} are up`}
        {counts.partitions > 0 && ", every partition has a leader, and every replica is in sync"}.
      </Notice>
    );
  }
  const severe = problems.some(({ severity }) => severity === "error");
  return (
    <Notice tone={severe ? "bad" : "warn"}>
      <strong>{severe ? "The cluster needs attention." : "The cluster is degraded."}</strong>
      <ul>
        {problems.map(({ sentence, topics }) => (
          <li key={sentence}>{withLinks(sentence, topics)}</li>
        ))}
      </ul>
    </Notice>
  );
}

/** Links each topic where the sentence lists it. */
function withLinks(sentence: string, topics: readonly string[]): (string | VNode)[] {
  const start = topics.length === 0 ? -1 : sentence.indexOf(` of ${topics.join(", ")}`);
  if (start < 0) return [sentence];
  const links = topics.flatMap((topic, index) => [
    index === 0 ? " of " : ", ",
    <a key={topic} href={topicHref(topic, "partitions")}>
      {topic}
    </a>,
  ]);
  return [
    sentence.slice(0, start),
    ...links,
    sentence.slice(start + ` of ${topics.join(", ")}`.length),
  ];
}

function Totals({ cluster: { brokers, counts } }: { cluster: Cluster }): VNode {
  const alive = brokers.filter(({ state }) => state === "alive").length;
  const { underReplicatedPartitions: behind, offlinePartitions: offline } = counts;
  return (
    <Stats
      stats={[
        {
          label: "Brokers up",
          value: alive,
          unit: `of ${brokers.length}`,
          tone: alive < brokers.length ? "warn" : undefined,
        },
        { label: "Topics", value: number(counts.topics) },
        {
          label: "Partitions",
          value: number(counts.partitions),
          hint: "Includes the partitions of internal topics",
        },
        { label: "Under-replicated", value: number(behind), tone: behind > 0 ? "warn" : undefined },
        { label: "Offline", value: number(offline), tone: offline > 0 ? "bad" : undefined },
      ]}
    />
  );
}
