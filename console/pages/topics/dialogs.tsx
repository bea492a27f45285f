/** The dialogs that change a topic. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { NewPartitions, Setting, SettingsChange, Topic } from "../../lib/contract.ts";
import { count } from "../../lib/format.ts";
import { href, navigate, topicHref } from "../../lib/router.ts";
import { ActionDialog, Dialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { readable } from "../settings.tsx";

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

export function EmptyTopic(props: { topic: Topic; onEmptied: () => void }): VNode {
  const { cleanupPolicy, name, partitions, records } = props.topic;
  const [typed, setTyped] = useState("");
  const title = `Empty ${name}`;
  if (!cleanupPolicy.includes("delete")) {
    return (
      <Dialog title={title}>
        <p class="dialog-body">
          Records cannot be deleted from a topic that is only compacted. First set{" "}
          <a href={topicHref(name, "settings", { dialog: "setting", item: "cleanup.policy" })}>
            cleanup.policy
          </a>{" "}
          to <code>compact,delete</code>, which also turns retention on.
        </p>
      </Dialog>
    );
  }
  async function run(): Promise<string> {
    await send("DELETE", path`/topics/${name}/records?before=end`);
    props.onEmptied();
    return `Emptied topic ${name}.`;
  }
  // The shell expands the braces to one option for each partition.
  const command = ottla("topic delete-records", [name], { before: "0:end" }).replace(
    "--before 0:end",
    (first) => (partitions === 1 ? first : `--before={0..${partitions - 1}}:end`),
  );
  return (
    <ActionDialog
      title={title}
      action="Empty topic"
      danger
      disabled={typed !== name}
      command={command}
      run={run}
    >
      <Notice tone="bad">
        This deletes {records === null ? "all records" : count(records, "record")}. It cannot be
        undone. The topic and its settings stay, and new records continue at the next offsets.
      </Notice>
      <TextField label="Type the topic's name to confirm" value={typed} onChange={setTyped} />
    </ActionDialog>
  );
}

export function AddPartitions({ topic: { name, partitions } }: { topic: Topic }): VNode {
  const [total, setTotal] = useState(String(partitions + 1));
  async function run(confirm: boolean): Promise<string> {
    await send("POST", path`/topics/${name}/partitions`, {
      confirm,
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
  async function run(confirm: boolean): Promise<string> {
    const change: SettingsChange = { configs: { [key]: reset ? null : value }, confirm };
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
