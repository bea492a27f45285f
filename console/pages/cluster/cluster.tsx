/** The first page: health in sentences, totals, replication, throughput, brokers and backups. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClusterState } from "../../lib/cluster.ts";
import {
  type ClusterState,
  isRestricted,
  type SampledBrokers,
  WHY,
} from "../../lib/cluster-state.ts";
import { count, number } from "../../lib/format.ts";
import { href, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Card, Page, Stats } from "../../ui/layout.tsx";
import { Loaded, Withheld } from "../../ui/states.tsx";
import { Notice, Unknown } from "../../ui/status.tsx";
import { Backups } from "./backups.tsx";
import { BrokerTable } from "./broker-table.tsx";
import { IfTopicsHidden, SyncCount } from "./figures.tsx";
import { Replication } from "./replication.tsx";
import { AsOf, MarkedIfStale } from "./stale.tsx";
import { Throughput } from "./throughput.tsx";

export function ClusterPage(): VNode {
  const [sampled, setSampled] = useState<SampledBrokers>();
  const resource = useClusterState(sampled);
  return (
    <Page
      title="Cluster"
      summary={<span class="mono">{resource.value?.clusterId ?? "\u00a0"}</span>}
      actions={<Button label="Set up a client" icon="connect" href={href(["client-setup"])} />}
    >
      <Loaded resource={resource}>
        {(cluster) => (
          <MarkedIfStale cluster={cluster} error={resource.error}>
            {!cluster.stale && <Health cluster={cluster} />}
            <Totals cluster={cluster} />
            <IfTopicsHidden cluster={cluster} />
            <Replication cluster={cluster} onSample={setSampled} />
            <Throughput cluster={cluster} />
            <Card title="Brokers" aside={<AsOf cluster={cluster} />}>
              <BrokerTable cluster={cluster} />
              <Withheld what="each broker's traffic" />
            </Card>
            <Backups cluster={cluster} />
          </MarkedIfStale>
        )}
      </Loaded>
    </Page>
  );
}

function Health({ cluster }: { cluster: ClusterState }): VNode {
  const { problems, brokers, counts } = cluster;
  if (problems.length === 0 && (cluster.topicsHidden || isRestricted(cluster))) {
    return (
      <Notice tone="info">
        <strong>No problem is visible to you.</strong> Your rights hide{" "}
        {isRestricted(cluster) ? "the quorum, the disks and other topics" : "some topics"}.
      </Notice>
    );
  }
  if (problems.length === 0) {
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

function Totals({ cluster: { brokers, counts, stale } }: { cluster: ClusterState }): VNode {
  const alive = brokers.filter(({ state }) => state === "alive").length;
  const { offlinePartitions: offline, underReplicatedPartitions: behind } = counts;
  const unknown = stale && <Unknown why={WHY.stale} />;
  return (
    <Stats
      stats={[
        {
          label: "Brokers up",
          value: unknown || alive,
          unit: `of ${brokers.length}`,
          tone: !stale && alive < brokers.length ? "warn" : undefined,
        },
        { label: "User topics", value: number(counts.topics) },
        {
          label: "All partitions",
          value: number(counts.partitions),
          hint: "Includes the partitions of internal topics",
        },
        {
          label: "Under-replicated",
          value: unknown || <SyncCount value={behind} />,
          tone: !stale && behind ? "warn" : undefined,
        },
        {
          label: "Offline",
          value: unknown || number(offline),
          hint: "Partitions without a leader that answers",
          tone: !stale && offline ? "bad" : undefined,
        },
      ]}
    />
  );
}
