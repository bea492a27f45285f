/** The offer to raise `metadata.version`, once a broker supports a higher level. */
import type { VNode } from "preact";
import { ask, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { ClusterState } from "../../lib/cluster-state.ts";
import type { UpgradeResult } from "../../lib/contract.ts";
import { useResource } from "../../lib/resource.ts";
import { done, nothingToDo, type Result, warn } from "../../lib/results.ts";
import { param, setParams, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import { useWhyNotAlter } from "./alter.ts";

export function Upgrade({
  cluster: { brokers, metadataVersion },
}: {
  cluster: ClusterState;
}): VNode {
  const unavailable = useWhyNotAlter();
  const highest = Math.max(...brokers.map(({ metadataVersions }) => metadataVersions?.max ?? 0));
  return (
    <>
      {highest > metadataVersion && (
        <Notice tone="info">
          <div class="row">
            <p class="grow">
              The cluster is at metadata.version {metadataVersion}. Level {highest} is available
              once every broker runs the new release.
            </p>
            <Button
              label="Upgrade"
              unavailable={unavailable}
              onClick={() => setParams({ dialog: "upgrade" })}
            />
          </div>
        </Notice>
      )}
      {param("dialog") === "upgrade" && <UpgradeDialog />}
    </>
  );
}

function UpgradeDialog(): VNode {
  const check = useResource("upgrade", () => ask<UpgradeResult>("/cluster/upgrade", {}), {
    everyMs: Infinity,
  });
  const { metadataVersion, previousMetadataVersion } = check.value ?? {};
  const { dormantTieringTopics, topicsWithoutSpareReplica } = check.value ?? {};
  async function run(): Promise<Result> {
    const body = { metadataVersion, execute: true };
    const result = await send<UpgradeResult>("POST", "/cluster/upgrade", body);
    const { metadataVersion: level, topicsWithoutSpareReplica: tight = [] } = result;
    const unseen = tight.filter((topic) => !topicsWithoutSpareReplica?.includes(topic));
    if (unseen.length > 0) {
      warn(
        `These topics now refuse writes while one of their brokers restarts: ${unseen.join(", ")}.`,
      );
    }
    return level === result.previousMetadataVersion
      ? nothingToDo(`metadata.version is ${level} already.`)
      : done(`Raised metadata.version to ${level}.`);
  }
  return (
    <ActionDialog
      title="Upgrade the cluster"
      action="Upgrade"
      danger
      disabled={metadataVersion === previousMetadataVersion}
      command={ottla("cluster upgrade", [], { to: metadataVersion })}
      run={run}
    >
      <Loaded resource={check}>
        {() =>
          metadataVersion === previousMetadataVersion ? (
            <p>metadata.version {metadataVersion} is the highest level that all brokers support.</p>
          ) : (
            <Notice tone="warn">
              This raises metadata.version from {previousMetadataVersion} to {metadataVersion}. The
              level cannot be lowered again, so the brokers can no longer be rolled back.
            </Notice>
          )
        }
      </Loaded>
      {topicsWithoutSpareReplica && <WithoutSpareReplica topics={topicsWithoutSpareReplica} />}
      {dormantTieringTopics && <DormantTopics topics={dormantTieringTopics} />}
    </ActionDialog>
  );
}

function TopicList({ topics }: { topics: readonly string[] }): VNode {
  return (
    <ul>
      {topics.map((topic) => (
        <li key={topic}>
          <a href={topicHref(topic, "settings")}>{topic}</a>
        </li>
      ))}
    </ul>
  );
}

function WithoutSpareReplica({ topics }: { topics: readonly string[] }): VNode {
  return (
    <Notice tone="warn">
      <p>
        At this level, <code>acks=1</code> means <code>acks=all</code>. These topics need every
        replica for that, so they refuse writes while one of their brokers restarts:
      </p>
      <TopicList topics={topics} />
      <p>
        Give each more replicas than its <code>min.insync.replicas</code>, or lower that setting. To
        keep Kafka's <code>acks=1</code>, which can lose records, set{" "}
        <code>leader.acks.enable=true</code> on the topic once the level is raised.
      </p>
    </Notice>
  );
}

function DormantTopics({ topics }: { topics: readonly string[] }): VNode {
  return (
    <Notice tone="info">
      <p>
        These topics got <code>remote.storage.enable=true</code> while it had no effect. They are
        not tiered, and keep their local data:
      </p>
      <TopicList topics={topics} />
      <p>
        To tier one, check its <code>local.retention.ms</code> and{" "}
        <code>local.retention.bytes</code>. Then set <code>remote.storage.enable=true</code> again,
        once the brokers have an object store.
      </p>
    </Notice>
  );
}
