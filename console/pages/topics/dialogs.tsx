/** The dialogs that change a topic. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type {
  NewPartitions,
  NewTopic,
  Setting,
  SettingsChange,
  Topic,
} from "../../lib/contract.ts";
import { count } from "../../lib/format.ts";
import { parsePairs } from "../../lib/pairs.ts";
import { href, navigate, param, topicHref } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { readable } from "../settings.tsx";

export function CreateTopic(): VNode {
  const [name, setName] = useState(param("item") ?? "");
  const [partitions, setPartitions] = useState("");
  const [replicas, setReplicas] = useState("");
  const [settings, setSettings] = useState("");
  const pairs = parsePairs(settings);
  async function run(): Promise<string> {
    const bare = pairs.find(([, value]) => value === null);
    if (bare) throw new Error(`The setting "${bare[0]}" has no value. Write it as name=value.`);
    const topic: NewTopic = {
      name,
      partitions: partitions === "" ? undefined : Number(partitions),
      replicationFactor: replicas === "" ? undefined : Number(replicas),
      configs: Object.fromEntries(pairs.map(([key, value]) => [key, value?.trim() ?? ""])),
    };
    await send("POST", "/topics", topic);
    return `Created topic ${name}.`;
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
          placeholder="Default"
          value={partitions}
          onChange={setPartitions}
          hint="One consumer of a group reads each."
        />
        <TextField
          label="Replication factor"
          min={1}
          placeholder="Default"
          value={replicas}
          onChange={setReplicas}
          hint="Copies of each partition."
        />
      </div>
      <TextField
        label="Settings"
        mono
        rows={2}
        placeholder="retention.ms=86400000"
        value={settings}
        onChange={setSettings}
        hint="Optional. One name=value per line."
      />
    </ActionDialog>
  );
}

export function DeleteTopic({ topic: { name, records } }: { topic: Topic }): VNode {
  const [typed, setTyped] = useState("");
  async function run(): Promise<string> {
    await send("DELETE", path`/topics/${name}`);
    return `Deleted topic ${name}.`;
  }
  return (
    <ActionDialog
      title={`Delete ${name}`}
      action="Delete topic"
      danger
      disabled={typed !== name}
      command={ottla("topic delete", [name])}
      run={run}
      onDone={() => navigate(href(["topics"]), { replace: true })}
    >
      <Notice tone="bad">
        This deletes the topic and{" "}
        {records === null ? "all its records" : `its ${count(records, "record")}`} from every
        broker. It cannot be undone.
      </Notice>
      <TextField label="Type the topic's name to confirm" value={typed} onChange={setTyped} />
    </ActionDialog>
  );
}

export function AddPartitions({ topic: { name, partitions } }: { topic: Topic }): VNode {
  const [total, setTotal] = useState(String(partitions + 1));
  async function run(): Promise<string> {
    await send("POST", path`/topics/${name}/partitions`, {
      partitions: Number(total),
    } satisfies NewPartitions);
    return `${name} has ${count(Number(total), "partition")}.`;
  }
  return (
    <ActionDialog
      title="Add partitions"
      action="Add partitions"
      command={ottla("topic add-partitions", [name], { partitions: total })}
      run={run}
    >
      <TextField
        label="New total"
        required
        min={partitions + 1}
        value={total}
        onChange={setTotal}
        hint={`The topic has ${count(partitions, "partition")}.`}
      />
      <Notice tone="warn">
        Keys will map to other partitions, and existing records are not moved. Partitions cannot be
        removed.
      </Notice>
    </ActionDialog>
  );
}

export function EditSetting({ topic, setting }: { topic: string; setting: Setting }): VNode {
  const { key } = setting;
  const [value, setValue] = useState(setting.value);
  const [reset, setReset] = useState(false);
  async function run(): Promise<string> {
    const change: SettingsChange = { configs: { [key]: reset ? null : value } };
    await send("PATCH", path`/topics/${topic}/configs`, change);
    return reset ? `Restored the default of ${key}.` : `Changed ${key}.`;
  }
  const command = ottla(
    "topic alter",
    [topic],
    reset ? { "delete-config": key } : { config: `${key}=${value}` },
  );
  return (
    <ActionDialog title={key} action="Save" command={command} run={run}>
      <p class="soft">{setting.documentation}</p>
      <TextField
        label="Value"
        mono
        disabled={reset}
        value={value}
        onChange={setValue}
        hint={readable(key, value) ?? "\u00a0"}
      />
      {setting.overridden && (
        <Checkbox label="Restore the default" value={reset} onChange={setReset} />
      )}
    </ActionDialog>
  );
}
