/** One topic: its totals, and tabs for records, partitions, consumers and settings. */

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { isNotFound, path } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Settings, Topic } from "../../lib/contract.ts";
import { count, number, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { needs, type Operation, useRights } from "../../lib/rights.ts";
import { href, hrefWith, param, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Card, Page, Tabs } from "../../ui/layout.tsx";
import { Needs } from "../../ui/needs.tsx";
import { Loaded, NotFound } from "../../ui/states.tsx";
import { Badge, Outdated } from "../../ui/status.tsx";
import { Records } from "../records/records.tsx";
import { SettingsList } from "../settings.tsx";
import { Consumers } from "./consumers.tsx";
import { EditSetting } from "./dialogs.tsx";
import { MirrorNotice } from "./mirror.tsx";
import { Partitions } from "./partitions.tsx";
import { Related } from "./related.tsx";
import { DeleteTopic, EmptyTopic } from "./removal.tsx";

const BACK = { label: "Topics", href: href(["topics"]) };
const TABS = [
  { segment: undefined, label: "Records", View: Records },
  { segment: "partitions", label: "Partitions", View: Partitions },
  { segment: "consumers", label: "Consumers", View: Consumers },
  { segment: "settings", label: "Settings", View: TopicSettings },
] as const;

export function TopicHealth({ topic }: { topic: Topic }): VNode {
  const { offlinePartitions: offline, underReplicatedPartitions: behind } = topic;
  if (offline > 0)
    return (
      <Badge tone="bad" dot>
        {number(offline)} offline
      </Badge>
    );
  if (topic.unansweredPartitions > 0)
    return (
      <Badge tone="warn" dot>
        {number(topic.unansweredPartitions)} not answering
      </Badge>
    );
  if (behind > 0)
    return (
      <Badge tone="warn" dot>
        {number(behind)} under-replicated
      </Badge>
    );
  return (
    <Badge tone="good" dot>
      {topic.readOnly ? "Replicas in sync" : "In sync"}
    </Badge>
  );
}

interface TopicProps {
  readonly name: string;
  readonly tab: string | undefined;
}

/** Dead letters and old links can name a topic that the user may no longer describe. */
export function TopicView({ name, tab }: TopicProps): VNode {
  if (useRights("topic", name).may("describe")) return <DescribedTopic name={name} tab={tab} />;
  return (
    <Page title={name} back={BACK}>
      <Needs operation="describe" type="topic" name={name} />
    </Page>
  );
}

function DescribedTopic({ name, tab }: TopicProps): VNode {
  const resource = useApi<Topic>(path`/topics/${name}`);
  const topic = resource.value;
  const { isKnown, may } = useRights("topic", name);
  const lacks = (right: Operation) => (may(right) ? undefined : needs(right, "topic", name));
  const mayDeleteAll = useRights("cluster").may("delete");
  // The Records tab does not refresh by itself, so it is mounted again.
  const [emptiedCount, setEmptiedCount] = useState(0);
  const current = TABS.find(({ segment }) => segment === tab) ?? TABS[0];
  if (isNotFound(resource.error)) {
    return (
      <NotFound title="Topic not found" back={BACK}>
        No topic is named {name}.
      </NotFound>
    );
  }
  const facts = topic && [
    count(topic.partitions, "partition"),
    count(topic.replicationFactor, "replica"),
    topic.records === null ? "records unknown" : count(topic.records, "record"),
    topic.sizeBytes === null ? "size unknown" : size(topic.sizeBytes),
    ...(topic.remoteSizeBytes === 0 ? [] : [`${size(topic.remoteSizeBytes)} in the object store`]),
  ];
  return (
    <Page
      title={name}
      back={BACK}
      badges={
        topic && (
          <Outdated value={resource.error !== undefined}>
            <TopicHealth topic={topic} />
          </Outdated>
        )
      }
      summary={
        topic && (
          <>
            {facts?.join(" · ")}
            <Related topic={topic} />
          </>
        )
      }
      actions={
        topic?.internal === false &&
        isKnown && (
          <>
            {!topic.readOnly && (
              <Button
                icon="erase"
                iconOnly
                label="Empty topic"
                href={hrefWith({ dialog: "empty" })}
                unavailable={lacks("delete")}
              />
            )}
            <Button
              icon="trash"
              iconOnly
              label="Delete topic"
              href={hrefWith({ dialog: "delete" })}
              unavailable={mayDeleteAll ? undefined : lacks("delete")}
            />
            {!topic.readOnly && (
              <Button
                kind="primary"
                icon="send"
                label="Produce"
                unavailable={lacks("write")}
                href={
                  tab === undefined
                    ? hrefWith({ dialog: "produce" })
                    : topicHref(name, undefined, { dialog: "produce" })
                }
              />
            )}
          </>
        )
      }
    >
      {topic?.readOnly && <MirrorNotice topic={topic} />}
      <Tabs
        label="Topic"
        current={current.label}
        tabs={TABS.map(({ segment, label }) => ({ label, href: topicHref(name, segment) }))}
      />
      <Loaded resource={resource}>
        {(value) => <current.View key={`${value.id} ${emptiedCount}`} topic={value} />}
      </Loaded>
      {topic && param("dialog") === "delete" && <DeleteTopic topic={topic} />}
      {topic && !topic.readOnly && param("dialog") === "empty" && (
        <EmptyTopic topic={topic} onEmptied={() => setEmptiedCount(emptiedCount + 1)} />
      )}
    </Page>
  );
}

function TopicSettings({ topic }: { topic: Topic }): VNode {
  return (
    <Needs operation="describe-configs" type="topic" name={topic.name}>
      <SettingsOf topic={topic} />
    </Needs>
  );
}

function SettingsOf({ topic }: { topic: Topic }): VNode {
  const { name } = topic;
  const { isKnown, may } = useRights("topic", name);
  const editable = may("alter-configs");
  const resource = useApi<Settings>(path`/topics/${name}/configs`);
  const edited = resource.value?.configs.find(({ key }) => key === param("item"));
  return (
    <>
      {isKnown && !editable && (
        <p class="soft small">
          You cannot change these settings. {needs("alter-configs", "topic", name)}
        </p>
      )}
      <Card>
        <Loaded resource={resource}>
          {({ configs }) => <SettingsList settings={configs} editable={editable} />}
        </Loaded>
      </Card>
      <Command line={ottla("config describe", [], { topic: name })} />
      {edited && param("dialog") === "setting" && <EditSetting topic={topic} setting={edited} />}
    </>
  );
}
