/** The list of the brokers, and the page of one broker. */
import type { VNode } from "preact";
import { fencedAdvice } from "../../../src/api/services/inspect/broker-conditions.ts";
import { path } from "../../lib/api.ts";
import { ottla, useClusterState } from "../../lib/cluster.ts";
import { type BrokerState, type ClusterState, isRestricted, WHY } from "../../lib/cluster-state.ts";
import type { LogDirs, Settings } from "../../lib/contract.ts";
import { count, number, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { href, param, segments, setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Card, Facts, Page, Stats } from "../../ui/layout.tsx";
import { Needs } from "../../ui/needs.tsx";
import { Loaded, NotFound, Withheld } from "../../ui/states.tsx";
import { Badge, Notice, Unknown } from "../../ui/status.tsx";
import { SettingsList } from "../settings.tsx";
import { BrokerBadge, BrokerTable } from "./broker-table.tsx";
import { IfTopicsHidden, SyncCount } from "./figures.tsx";
import { JobCard } from "./job.tsx";
import { Machines } from "./machines.tsx";
import { PlanDialog } from "./plan-dialog.tsx";
import { Quorum } from "./quorum.tsx";
import { MarkedIfStale } from "./stale.tsx";
import { Upgrade } from "./upgrade.tsx";

const BACK = { label: "Brokers", href: href(["brokers"]) };
const SLOW_REFRESH_MS = 10_000;

export function BrokersSection(): VNode {
  const resource = useClusterState();
  const { may } = useRights("cluster");
  const [, id] = segments();
  if (id !== undefined && resource.value !== undefined) {
    const broker = resource.value.brokers.find((each) => String(each.id) === id);
    if (broker)
      return (
        <BrokerPage key={id} broker={broker} cluster={resource.value} error={resource.error} />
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
      actions={<PlanButton label="Rebalance" dialog="rebalance" />}
    >
      <Loaded resource={resource}>
        {(cluster) => (
          <MarkedIfStale cluster={cluster} error={resource.error}>
            {may("describe") && <Upgrade cluster={cluster} />}
            {may("describe") && <JobCard />}
            <Card>
              <BrokerTable cluster={cluster} />
              <Withheld what="each broker's traffic" />
            </Card>
            <IfTopicsHidden cluster={cluster} />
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

/** A preview needs only Describe. */
function PlanButton({ label, dialog }: { label: string; dialog: string }): VNode | null {
  const { isKnown, may } = useRights("cluster");
  if (!isKnown) return null;
  const unavailable = may("describe") ? undefined : needs("describe", "cluster");
  return <Button label={label} unavailable={unavailable} onClick={() => setParams({ dialog })} />;
}

function BrokerPage(props: {
  broker: BrokerState;
  cluster: ClusterState;
  error: Error | undefined;
}): VNode {
  const { broker, cluster } = props;
  const { id, endpoints, metadataVersions: versions, traffic } = broker;
  const isDown = broker.state === "fenced" || broker.state === "silent";
  const unknown = <Unknown why={isRestricted(cluster) ? WHY.restricted : WHY.silent} />;
  return (
    <Page
      title={`Broker ${id}`}
      back={BACK}
      actions={<PlanButton label="Decommission" dialog="decommission" />}
      badges={
        <>
          <BrokerBadge broker={broker} />
          {id === cluster.controllerId && <Badge tone="info">Controller</Badge>}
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
      <MarkedIfStale cluster={cluster} error={props.error}>
        {isDown && (
          <Notice tone="warn">
            This broker has stopped, is starting, or cannot reach the other brokers.{" "}
            {fencedAdvice(id)} Its log directories and settings appear when it is back.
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
              value: <SyncCount value={broker.inSyncReplicas} />,
              unit: `of ${number(broker.replicas)}`,
            },
            { label: "Received since start", value: traffic ? size(traffic.bytesIn) : unknown },
            { label: "Sent since start", value: traffic ? size(traffic.bytesOut) : unknown },
          ]}
        />
        <IfTopicsHidden cluster={cluster} />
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
          {!isDown && (
            <Needs operation="describe" type="cluster" title="Log directories">
              <LogDirectories id={id} />
            </Needs>
          )}
        </div>
        {!isDown && (
          <Needs operation="describe-configs" type="cluster" title="Settings">
            <BrokerSettings id={id} />
          </Needs>
        )}
      </MarkedIfStale>
      {param("dialog") === "decommission" && <PlanDialog broker={broker} />}
    </Page>
  );
}

function LogDirectories({ id }: { id: number }): VNode {
  const directories = useApi<LogDirs>(path`/brokers/${id}/log-dirs`, {}, SLOW_REFRESH_MS);
  return (
    <Card title="Log directories" padded>
      <Loaded resource={directories}>
        {({ logDirs, topicsHidden }) =>
          logDirs.map((each) => (
            <Facts
              key={each.path}
              facts={{
                Path: <code>{each.path}</code>,
                Holds: holdings(each, topicsHidden),
                Free: `${size(each.usableBytes)} of ${size(each.totalBytes)}`,
              }}
            />
          ))
        }
      </Loaded>
    </Card>
  );
}

function holdings(
  { replicas, sizeBytes }: LogDirs["logDirs"][number],
  topicsHidden: boolean,
): string {
  const visible = `${size(sizeBytes)} in ${count(replicas, "replica")}`;
  if (!topicsHidden) return visible;
  const hidden = "Topics that you may not describe are hidden.";
  return replicas === 0 ? hidden : `At least ${visible}. ${hidden}`;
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
