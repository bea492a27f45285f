/** The dialogs that change a topic. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { EXPECTED, measureOf, parseQuantity, withUnit } from "../../../src/core/base/quantities.ts";
import { path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type {
  ChangedSettings,
  NewPartitions,
  Setting,
  SettingsChange,
  Topic,
} from "../../lib/contract.ts";
import { count } from "../../lib/format.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { readable } from "../settings.tsx";

export function AddPartitions({ topic: { id, name, partitions } }: { topic: Topic }): VNode {
  const [total, setTotal] = useState(String(partitions + 1));
  async function run(confirm: boolean): Promise<Result> {
    await send("POST", path`/topics/${name}/partitions`, {
      id,
      confirm,
      partitions: Number(total),
    } satisfies NewPartitions);
    return done(`${name} has ${count(Number(total), "partition")}.`);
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

/** What the broker will make of a value, or else what it expects. */
function meaningOf(key: string, value: string): string {
  const measure = measureOf(key);
  if (measure === "count") return "\u00a0";
  if (parseQuantity(value, measure) === undefined) return `Write ${EXPECTED[measure]}.`;
  const example = measure === "ms" ? "7d or 1h30m" : "1GiB or 500MB";
  const meaning = readable(key, value)?.replace(/.+/, "This is $&. ") ?? "";
  return `${meaning}You can write units, such as ${example}.`;
}

export function EditSetting({ topic, setting }: { topic: Topic; setting: Setting }): VNode {
  const { key, overridden } = setting;
  const [value, setValue] = useState(withUnit(key, setting.value));
  const [reset, setReset] = useState(false);
  const [pins, setPins] = useState(false);
  const plain = String(parseQuantity(value, measureOf(key)) ?? value.trim());
  // Storing an inherited value is a change: a retention that was set no longer waits for unread records.
  const repeatsDefault = !overridden && plain === setting.value;
  async function run(confirm: boolean): Promise<Result> {
    const now = readable(key, value) ?? JSON.stringify(value);
    if (repeatsDefault && !pins) return nothingToDo(`${key} is already ${now}.`);
    const change: SettingsChange = {
      id: topic.id,
      configs: { [key]: reset ? null : value },
      confirm,
    };
    const { outcome } = await send<ChangedSettings>(
      "PATCH",
      path`/topics/${topic.name}/configs`,
      change,
    );
    if (outcome === "nothing")
      return nothingToDo(reset ? `${key} already has its default.` : `${key} is already ${now}.`);
    return done(reset ? `Restored the default of ${key}.` : `Changed ${key} to ${now}.`);
  }
  const command = ottla(
    "topic alter",
    [topic.name],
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
        hint={reset ? "\u00a0" : meaningOf(key, value)}
      />
      {overridden && <Checkbox label="Restore the default" value={reset} onChange={setReset} />}
      {repeatsDefault && (
        <Checkbox
          label="Store it on this topic, in place of the default"
          value={pins}
          onChange={setPins}
        />
      )}
    </ActionDialog>
  );
}
