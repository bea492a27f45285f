/** The dialogs that change a group. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ask, get, idPath, type RequestError, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Group, OffsetReset, ResetPlan } from "../../lib/contract.ts";
import { count, NONE, number, printable, shownId } from "../../lib/format.ts";
import { useResource } from "../../lib/resource.ts";
import { done, type Result, refused } from "../../lib/results.ts";
import { href, navigate } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Select, TextField } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { Loaded, Loading } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { asSentence, confirmPreview } from "./confirm-preview.ts";

const TARGETS = [
  ["earliest", "The earliest offset"],
  ["latest", "The latest offset"],
  ["timestamp", "A time"],
  ["offset", "An offset"],
  ["shift", "A shift from the current offset"],
] as const;

type Target = (typeof TARGETS)[number][0];

/** The broker's errors name the fields of its API. These say the same in the form's terms. */
const FIELD_ERRORS: Readonly<Record<string, string>> = {
  "to.timestampMs": "Choose a time from 1970 on.",
  "to.offset": "Enter an offset of 0 or more.",
};

/** Undefined while the amount is missing. */
function positionOf(type: Target, amount: string): OffsetReset["to"] {
  if (type === "earliest" || type === "latest") return { type };
  const value = type === "timestamp" ? Date.parse(amount) : Number(amount);
  if (amount === "" || !Number.isSafeInteger(value)) return undefined;
  if (type === "offset") return { type, offset: value };
  return type === "shift" ? { type, by: value } : { type, timestampMs: value };
}

function HasMembers({ group }: { group: Group }): VNode | null {
  if (group.members.length === 0) return null;
  return (
    <Notice tone="warn">
      The group has {count(group.members.length, "member")}. Stop its consumers first.
    </Notice>
  );
}

export function ResetOffsets({ group }: { group: Group }): VNode {
  const [topic, setTopic] = useState("");
  const [type, setType] = useState<Target>("earliest");
  const [amount, setAmount] = useState("");
  const to = positionOf(type, amount);
  const target = idPath("groups", group.groupId, "/reset-offsets");
  const reset =
    to && ({ to, topics: topic === "" ? undefined : [{ topic }] } satisfies OffsetReset);
  const active = group.members.length > 0;
  const preview = useResource(
    JSON.stringify([reset, active]),
    async () => (reset && !active ? await ask<ResetPlan>(target, reset) : null),
    { everyMs: Infinity },
  );
  const previewed = preview.error === undefined ? preview.value?.preview : undefined;
  const command =
    previewed && ottla("group reset-offsets", [group.groupId], { previewed, execute: true });
  return (
    <ActionDialog
      kind="wide"
      title="Reset offsets"
      action="Reset offsets"
      disabled={previewed === undefined}
      command={command}
      run={() => confirmPreview<ResetPlan>(target, { previewed, execute: true })}
    >
      <HasMembers group={group} />
      <div class="fields">
        <Select
          label="Topic"
          options={[["", "All topics"], ...group.topics.map((name) => [name, name] as const)]}
          value={topic}
          onChange={setTopic}
        />
        <Select
          label="Move to"
          options={TARGETS}
          value={type}
          onChange={(chosen) => {
            setType(chosen);
            setAmount("");
          }}
        />
        {type === "timestamp" && (
          <TextField label="Local time" dateTime required value={amount} onChange={setAmount} />
        )}
        {type === "offset" && (
          <TextField label="Offset" min={0} required value={amount} onChange={setAmount} />
        )}
        {type === "shift" && (
          <TextField
            label="Records"
            min={Number.MIN_SAFE_INTEGER}
            placeholder="-100 rewinds"
            required
            value={amount}
            onChange={setAmount}
          />
        )}
      </div>
      {previewed !== undefined && preview.value?.hasHiddenTopics && (
        <Notice tone="warn">
          The group keeps its offsets in topics that you may not describe.
        </Notice>
      )}
      {preview.error ? (
        <Notice tone="bad" alert>
          {FIELD_ERRORS[(preview.error as RequestError).field ?? ""] ??
            printable(asSentence(preview.error.message))}
        </Notice>
      ) : preview.value === undefined ? (
        <Loading />
      ) : (
        preview.value && <Preview plan={preview.value} />
      )}
    </ActionDialog>
  );
}

function Preview({ plan: { offsets } }: { plan: ResetPlan }): VNode {
  const total = (field: "repeated" | "skipped"): number =>
    offsets.reduce((sum, each) => sum + each[field], 0);
  return (
    <Card
      title="Preview"
      aside={`${count(total("repeated"), "record")} read again · ${number(total("skipped"))} skipped`}
    >
      <Table
        label="New offsets"
        rows={offsets}
        rowKey={({ topic, partition }) => `${topic} ${partition}`}
        columns={[
          {
            title: "Partition",
            cell: ({ topic, partition, note }) => (
              <span title={note}>
                {topic} {partition} <span class="soft small">{note}</span>
              </span>
            ),
          },
          {
            title: "Committed",
            number: true,
            cell: ({ currentOffset }) => (currentOffset === null ? NONE : number(currentOffset)),
          },
          {
            title: "New offset",
            number: true,
            cell: ({ newOffset }) => <strong>{number(newOffset)}</strong>,
          },
          {
            title: "New lag",
            number: true,
            wideOnly: true,
            cell: ({ newLag }) => number(newLag),
          },
        ]}
      />
    </Card>
  );
}

export function DeleteGroup({ group }: { group: Group }): VNode {
  const { groupId } = group;
  const [typed, setTyped] = useState("");
  // The page goes on refreshing, and must not change what the user is about to confirm.
  const target = idPath("groups", groupId);
  const resource = useResource(target, (signal) => get<Group>(target, {}, signal), {
    everyMs: Infinity,
  });
  const shown = resource.value;
  async function run(): Promise<Result> {
    try {
      await send(
        "DELETE",
        `${target}${target.includes("?") ? "&" : "?"}revision=${shown?.revision}`,
      );
    } catch (thrown) {
      if ((thrown as RequestError).code !== "PREVIEW_OUTDATED") throw thrown;
      return refused("The group has changed, so it was not deleted. Check what it loses now.");
    }
    return done(`Deleted group ${shownId(groupId)}.`);
  }
  return (
    <ActionDialog
      title={`Delete ${shownId(groupId)}`}
      action="Delete group"
      danger
      disabled={shown === undefined || typed !== shownId(groupId) || group.members.length > 0}
      command={ottla("group delete", [groupId])}
      run={run}
      onDone={() => navigate(href(["groups"]), { replace: true })}
    >
      <HasMembers group={group} />
      <Loaded resource={resource}>
        {({ deletionLoss }) => (
          <Notice tone="bad">{printable(deletionLoss)} This cannot be undone.</Notice>
        )}
      </Loaded>
      <TextField label="Type the group's id to confirm" value={typed} onChange={setTyped} />
    </ActionDialog>
  );
}
