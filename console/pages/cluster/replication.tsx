/** The live picture of one topic's partitions. */
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { isForbidden } from "../../lib/api.ts";
import type { ClusterState, SampledBrokers } from "../../lib/cluster-state.ts";
import { servedBy } from "../../lib/connection.ts";
import type { GroupPage, TopicPage } from "../../lib/contract.ts";
import { number, shownId } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { href, param, setParams } from "../../lib/router.ts";
import { noneVisible } from "../../lib/session.ts";
import { LiveBadge, Picture } from "../../picture/picture.tsx";
import { useFrame } from "../../picture/use-frame.ts";
import { Button } from "../../ui/button.tsx";
import { Select } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { Empty, Loading } from "../../ui/states.tsx";
import { Badge, Unknown } from "../../ui/status.tsx";
import { AsOf } from "./stale.tsx";

const PARTITIONS_COUNT = 6;
const LISTS_EVERY_MS = 5000;

/** The lists offer the first page of topics and groups. The URL may name any other. */
export function Replication(props: {
  cluster: ClusterState;
  /** Receives the brokers as the picture sees them, while it is live. */
  onSample: (brokers: SampledBrokers | undefined) => void;
}): VNode {
  const { cluster, onSample } = props;
  const [paused, setPaused] = useState(false);
  const topics = useApi<TopicPage>("/topics", {}, LISTS_EVERY_MS);
  const groupPage = useApi<GroupPage>("/groups", {}, LISTS_EVERY_MS).value;
  const groups = groupPage?.groups ?? [];
  const listed = topics.value?.topics ?? [];
  const largest = listed.toSorted((left, right) => right.partitions - left.partitions);
  const read = largest.find(({ name }) => groups.some(({ topics }) => topics.includes(name)));
  const topic = param("topic") || (read ?? largest[0])?.name;
  const readers = groups.filter((each) => each.topics.includes(topic ?? ""));
  const group = param("group") || readers[0]?.groupId || undefined;
  const offset = Math.max(0, Math.trunc(Number(param("from"))) || 0);
  const live = useFrame(topic, { offset, limit: PARTITIONS_COUNT, group }, paused);
  const { frame } = live;
  const sampled = live.isLive ? frame?.brokers : undefined;
  useLayoutEffect(() => onSample(sampled), [JSON.stringify(sampled)]);
  if (topic === undefined) {
    const waiting = topics.error ? <NoPicture error={topics.error} /> : <Loading />;
    return <Card title="Replication">{topics.value ? <NoTopic /> : waiting}</Card>;
  }
  const topicNames = new Set([...listed.map(({ name }) => name), topic]);
  const choose = (changes: Parameters<typeof setParams>[0]): void => {
    setPaused(false);
    setParams({ topic, ...changes });
  };
  const controls = (
    <div class="picture-controls">
      <AsOf cluster={cluster} />
      {frame &&
        !cluster.stale &&
        (paused ? <Badge>Paused</Badge> : <LiveBadge isLive={live.isLive} />)}
      <Select
        bare
        label="Topic"
        value={topic}
        options={[...topicNames].map((name) => [name, name] as const)}
        onChange={(name) => choose({ topic: name, from: null, group: null })}
      />
      {readers.length > 1 && (
        <Select
          bare
          label="Group"
          value={group ?? ""}
          options={readers.map(({ groupId }) => [groupId, shownId(groupId)] as const)}
          onChange={(id) => choose({ group: id })}
        />
      )}
      <Button
        iconOnly
        icon={paused ? "play" : "pause"}
        label={paused ? "Resume the picture" : "Pause the picture"}
        onClick={() => setPaused(!paused)}
      />
    </div>
  );
  if (frame === undefined) {
    return (
      <Card title="Replication" aside={controls}>
        {live.error ? <NoPicture error={live.error} /> : <Loading />}
      </Card>
    );
  }
  const isGroupKnown =
    group === undefined
      ? groupPage !== undefined && !cluster.topicsHidden && cluster.counts.offlinePartitions === 0
      : frame.group !== null;
  const end = Math.min(offset + PARTITIONS_COUNT, frame.total);
  return (
    <Card title="Replication" aside={controls}>
      <Picture
        frame={frame}
        controllerId={cluster.controllerId}
        nodes={[
          ...cluster.brokers,
          ...cluster.controllers.map((node) => ({ ...node, isControllerOnly: true })),
        ]}
        isPaused={paused}
        noConsumer={
          isGroupKnown ? undefined : (
            <Unknown why="The groups could not be read, or your rights may hide some." />
          )
        }
      />
      {(frame.total > PARTITIONS_COUNT || offset > 0) && (
        <div class="card-footer">
          {offset < end ? `Partitions ${offset} to ${end - 1}` : "No partitions"} of{" "}
          {number(frame.total)}
          <div class="row">
            <Button
              compact
              iconOnly
              icon="left"
              label="Previous partitions"
              disabled={offset === 0}
              onClick={() =>
                choose({ from: Math.max(0, Math.min(offset, end) - PARTITIONS_COUNT) || null })
              }
            />
            <Button
              compact
              iconOnly
              icon="right"
              label="Next partitions"
              disabled={end >= frame.total}
              onClick={() => choose({ from: end })}
            />
          </div>
        </div>
      )}
    </Card>
  );
}

function NoPicture({ error }: { error: Error }): VNode {
  return isForbidden(error) ? (
    <Empty icon="access" tone="neutral" title="You have no access to this topic">
      {error.message}
    </Empty>
  ) : (
    <Empty icon="warn" tone="warn" title="No picture">
      {error.message}
    </Empty>
  );
}

function NoTopic(): VNode {
  const actions = servedBy.value?.apis.includes("tour") ? (
    <Button kind="primary" icon="tour" label="Take the tour" href={href(["tour"])} />
  ) : (
    <Button label="Go to topics" href={href(["topics"])} />
  );
  return (
    <Empty
      icon="topics"
      title={noneVisible("topics", "Nothing to replicate yet")}
      actions={actions}
    >
      Once there is a topic, this shows its records reaching each broker.
    </Empty>
  );
}
