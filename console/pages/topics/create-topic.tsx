/** The dialog that creates a topic. */

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ask, get, path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { servedBy } from "../../lib/connection.ts";
import type { CreatedTopic, NewTopic, Settings } from "../../lib/contract.ts";
import { duration } from "../../lib/format.ts";
import { parsePairs } from "../../lib/pairs.ts";
import { useResource } from "../../lib/resource.ts";
import { done, type Result } from "../../lib/results.ts";
import { useRights } from "../../lib/rights.ts";
import { navigate, param, topicHref } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Select, TextField } from "../../ui/fields.tsx";
import { readable } from "../settings.tsx";

const HOUR_MS = 3_600_000;
const RETENTIONS_MS = [...[1, 6, 24, 72, 168, 720, 8760].map((hours) => hours * HOUR_MS), -1];
/** The broker settings behind `retention.ms`, in the order of their precedence. */
const RETENTION_UNITS = {
  "log.retention.ms": 1,
  "log.retention.minutes": 60_000,
  "log.retention.hours": HOUR_MS,
};

const retentionText = (ms: number): string => (ms < 0 ? "Forever" : duration(ms));
const asDefault = (value: string | number | undefined): string =>
  value === undefined ? "Default" : `${value} (default)`;

/** What a new topic gets from the cluster. A value is missing if the user lacks the right to ask. */
function useDefaults() {
  const trial: NewTopic = { name: "ottla-console-defaults", validateOnly: true };
  const once = { everyMs: Infinity };
  const [cluster, topic] = [useRights("cluster"), useRights("topic", trial.name)];
  const mayTry = cluster.may("create") || topic.may("create");
  const created = useResource(
    `trial ${mayTry}`,
    async () => (mayTry ? await ask<CreatedTopic>("/topics", trial) : undefined),
    once,
  );
  const id = cluster.may("describe-configs") ? servedBy.value?.brokerId : undefined;
  const settings = useResource(
    `settings ${id}`,
    async () => (id === undefined ? undefined : await get<Settings>(path`/brokers/${id}/configs`)),
    once,
  );
  const [retention] = Object.entries(RETENTION_UNITS).flatMap(([name, unitMs]) => {
    const value = settings.value?.configs.find(({ key }) => key === name)?.value;
    return value ? [retentionText(Number(value) * unitMs)] : [];
  });
  return { ...created.value, retention };
}

export function CreateTopic(): VNode {
  const [name, setName] = useState(param("item") ?? "");
  const [partitions, setPartitions] = useState("");
  const [replicas, setReplicas] = useState("");
  const [settings, setSettings] = useState("");
  const [retention, setRetention] = useState("");
  const defaults = useDefaults();
  const pairs = parsePairs(settings);
  const typedRetention = pairs.some(([key]) => key === "retention.ms");
  const meanings = pairs.flatMap(([key, value]) => {
    const meaning = readable(key, value ?? "");
    return meaning === undefined ? [] : `${key} is ${meaning}.`;
  });
  if (retention !== "" && !typedRetention) pairs.unshift(["retention.ms", retention]);
  async function run(): Promise<Result> {
    const bare = pairs.find(([, value]) => value === null);
    if (bare) throw new Error(`The setting "${bare[0]}" has no value. Write it as name=value.`);
    const topic: NewTopic = {
      name,
      partitions: partitions === "" ? undefined : Number(partitions),
      replicationFactor: replicas === "" ? undefined : Number(replicas),
      configs: Object.fromEntries(pairs.map(([key, value]) => [key, value?.trim() ?? ""])),
    };
    await send("POST", "/topics", topic);
    return done(`Created topic ${name}.`);
  }
  const command = ottla("topic create", [name || "NAME"], {
    partitions: partitions || undefined,
    "replication-factor": replicas || undefined,
    config: pairs.map(([key, value]) => `${key}=${value?.trim() ?? ""}`),
  });
  return (
    <ActionDialog
      title="Create a topic"
      action="Create topic"
      command={command}
      run={run}
      onDone={() => navigate(topicHref(name), { replace: true })}
    >
      <TextField
        label="Name"
        required
        value={name}
        onChange={setName}
        hint="Letters, digits, dots, underscores and dashes."
      />
      <div class="fields">
        <TextField
          label="Partitions"
          min={1}
          placeholder={asDefault(defaults.partitions)}
          value={partitions}
          onChange={setPartitions}
          hint="One consumer of a group reads each."
        />
        <TextField
          label="Replication factor"
          min={1}
          placeholder={asDefault(defaults.replicationFactor)}
          value={replicas}
          onChange={setReplicas}
          hint="Copies of each partition."
        />
      </div>
      <Select
        label="Retention"
        options={[
          ["", asDefault(defaults.retention)],
          ...RETENTIONS_MS.map((ms) => [String(ms), retentionText(ms)] as const),
        ]}
        value={retention}
        onChange={setRetention}
        hint={
          typedRetention
            ? "The retention.ms below replaces this."
            : "Older records are deleted, whether or not they were read."
        }
      />
      <TextField
        label="Settings"
        mono
        rows={2}
        placeholder="cleanup.policy=compact"
        value={settings}
        onChange={setSettings}
        hint={
          meanings.join(" ") || "Optional. One name=value per line, such as retention.bytes=1GiB."
        }
      />
    </ActionDialog>
  );
}
