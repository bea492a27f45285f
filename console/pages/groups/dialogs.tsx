/** The dialogs that change a group. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { idPath, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Options } from "../../lib/command-line.ts";
import type { Group, OffsetReset, ResetPlan } from "../../lib/contract.ts";
import { count, number, shownId } from "../../lib/format.ts";
import { useResource } from "../../lib/resource.ts";
import { href, navigate } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Select, TextField } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { Loading } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";

const TARGETS = [
  ["earliest", "The earliest offset"],
  ["latest", "The latest offset"],
  ["timestamp", "A time"],
  ["offset", "An offset"],
  ["shift", "A shift from the current offset"],
] as const;

type Target = (typeof TARGETS)[number][0];

/** The request's position and the command's option, or undefined while the amount is missing. */
function positionOf(
  type: Target,
  amount: string,
): readonly [OffsetReset["to"], Options] | undefined {
  if (type === "earliest" || type === "latest") return [{ type }, { [`to-${type}`]: true }];
  const value = type === "timestamp" ? Date.parse(amount) : Number(amount);
  if (amount === "" || !Number.isSafeInteger(value)) return undefined;
  if (type === "offset") return [{ type, offset: value }, { "to-offset": value }];
  if (type === "shift") return [{ type, by: value }, { "shift-by": value }];
  return [{ type, timestampMs: value }, { "to-datetime": new Date(value).toISOString() }];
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
  const [to, flag] = positionOf(type, amount) ?? [];
  const target = idPath("groups", group.groupId, "/reset-offsets");
  const reset =
    to && ({ to, topics: topic === "" ? undefined : [{ topic }] } satisfies OffsetReset);
  const active = group.members.length > 0;
  const preview = useResource(
    JSON.stringify([reset, active]),
    async () => (reset && !active ? await send<ResetPlan>("POST", target, reset) : null),
    { everyMs: Infinity },
  );
  async function run(): Promise<string> {
    const { offsets } = await send<ResetPlan>("POST", target, { ...reset, execute: true });
    return `Reset the offsets of ${count(offsets.length, "partition")}.`;
  }
  const topics = [...new Set(group.partitions.map((each) => each.topic))];
  const command =
    flag &&
    ottla("group reset-offsets", [group.groupId], {
      ...(topic === "" ? { "all-topics": true } : { topic }),
      ...flag,
      execute: true,
    });
  return (
    <ActionDialog
      kind="wide"
      title="Reset offsets"
      action="Reset offsets"
      disabled={!preview.value || preview.error !== undefined}
      command={command}
      run={run}
    >
      <HasMembers group={group} />
      <div class="fields">
        <Select
          label="Topic"
          options={[["", "All topics"], ...topics.map((name) => [name, name] as const)]}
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
      {preview.error ? (
        <Notice tone="bad" alert>
          {preview.error.message}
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
  const moves = offsets.map(
    ({ currentOffset, newOffset }) => newOffset - (currentOffset ?? newOffset),
  );
  const total = (sign: number): number =>
    moves.reduce((sum, move) => sum + Math.max(0, sign * move), 0);
  return (
    <Card
      title="Preview"
      aside={`${count(total(-1), "record")} read again · ${number(total(1))} skipped`}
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
            cell: ({ currentOffset }) => number(currentOffset),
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
  async function run(): Promise<string> {
    await send("DELETE", idPath("groups", groupId));
    return `Deleted group ${shownId(groupId)}.`;
  }
  return (
    <ActionDialog
      title={`Delete ${shownId(groupId)}`}
      action="Delete group"
      danger
      disabled={typed !== shownId(groupId) || group.members.length > 0}
      command={ottla("group delete", [groupId])}
      run={run}
      onDone={() => navigate(href(["groups"]), { replace: true })}
    >
      <HasMembers group={group} />
      <Notice tone="bad">This deletes the group's committed offsets. It cannot be undone.</Notice>
      <TextField label="Type the group's id to confirm" value={typed} onChange={setTyped} />
    </ActionDialog>
  );
}
