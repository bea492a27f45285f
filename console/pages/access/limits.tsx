/** The limits of topics by prefix, and the topics that break them. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { duration, number } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { href, hrefWith, param } from "../../lib/router.ts";
import { ActionDialog, Dialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import type { Column } from "../../ui/table.tsx";
import { actionColumn, type Limit, type LimitPage, List } from "./list.tsx";

const HOUR_MS = 3_600_000;
/** Stands for the empty prefix in a URL. No topic name contains it. */
const ALL = "*";

const titleOf = (prefix: string): string => (prefix === "" ? "all topics" : `"${prefix}"`);
const itemOf = ({ prefix }: Limit): string => prefix || ALL;

const COLUMNS: readonly Column<Limit>[] = [
  { title: "Prefix", sort: (row) => row.prefix, cell: ({ prefix }) => prefix || "All topics" },
  {
    title: "Partitions",
    sort: (row) => row.partitionsCount,
    number: true,
    cell: ({ maxPartitions: most, partitionsCount }) =>
      `${number(partitionsCount)}${most === undefined ? "" : ` of ${number(most)}`}`,
  },
  { title: "Min. replicas", number: true, wideOnly: true, cell: (row) => row.minReplicationFactor },
  {
    title: "Max. retention",
    number: true,
    wideOnly: true,
    cell: ({ maxRetentionMs }) => maxRetentionMs && duration(maxRetentionMs),
  },
  { title: "Deletion", wideOnly: true, cell: (row) => (row.deletionProtection ? "Protected" : "") },
  {
    title: "Violations",
    sort: (row) => row.violationsCount,
    number: true,
    cell: (row) =>
      row.violationsCount === 0 ? (
        "None"
      ) : (
        <a href={hrefWith({ dialog: "violations", item: itemOf(row) })}>
          Show {number(row.violationsCount)}
        </a>
      ),
  },
  actionColumn<Limit>("edit", ({ prefix }) => `Edit the limit for ${titleOf(prefix)}`, itemOf),
  actionColumn<Limit>("delete", ({ prefix }) => `Remove the limit for ${titleOf(prefix)}`, itemOf),
];

export function Limits(): VNode {
  const item = param("item");
  return (
    <>
      <List name="limits" noun="limit" columns={COLUMNS}>
        A limit bounds the partitions, replication and retention of the topics with a prefix, and
        can protect them from deletion.
      </List>
      {param("dialog") === "create" && <SetLimit />}
      {item !== undefined && <LimitDialog key={item} item={item} />}
    </>
  );
}

function LimitDialog({ item }: { item: string }): VNode | null {
  const { value } = useApi<LimitPage>("/limits", { limit: "1000" });
  const limit = value?.limits.find((each) => itemOf(each) === item);
  const dialog = param("dialog");
  if (limit === undefined) return null;
  if (dialog === "edit") return <SetLimit old={limit} />;
  if (dialog === "delete") return <Remove prefix={limit.prefix} />;
  return dialog === "violations" ? <Violations {...limit} /> : null;
}

function SetLimit({ old }: { old?: Limit }): VNode {
  const oldHours =
    old?.maxRetentionMs === undefined ? "" : `${Math.ceil(old.maxRetentionMs / HOUR_MS)}`;
  const [typed, setTyped] = useState(old ? itemOf(old) : "");
  const [partitions, setPartitions] = useState(`${old?.maxPartitions ?? ""}`);
  const [replicas, setReplicas] = useState(`${old?.minReplicationFactor ?? ""}`);
  const [hours, setHours] = useState(oldHours);
  const [protects, setProtects] = useState(old?.deletionProtection ?? false);
  const prefix = typed.trim() === ALL ? "" : typed.trim();
  /** Only changed fields are sent, so a retention that is no whole number of hours stays exact. */
  const changed = (
    text: string,
    before: number | string = "",
    unit = 1,
  ): number | null | undefined => {
    if (text === `${before}`) return undefined;
    return text === "" ? null : Number(text) * unit;
  };
  const rules = {
    maxPartitions: changed(partitions, old?.maxPartitions),
    minReplicationFactor: changed(replicas, old?.minReplicationFactor),
    maxRetentionMs: changed(hours, oldHours, HOUR_MS),
    deletionProtection: protects === (old?.deletionProtection ?? false) ? undefined : protects,
  };
  async function run(): Promise<string> {
    await send("PATCH", "/limits", { prefix, ...rules });
    return `Set the limit for ${titleOf(prefix)}.`;
  }
  return (
    <ActionDialog
      title={old ? `Edit the limit for ${titleOf(prefix)}` : "Set a limit"}
      action="Set limit"
      disabled={typed.trim() === "" || Object.values(rules).every((rule) => rule === undefined)}
      command={ottla("limit set", [typed.trim() === "" ? "PREFIX" : prefix], {
        "max-partitions": rules.maxPartitions !== undefined && (partitions || "none"),
        "min-replication-factor": rules.minReplicationFactor !== undefined && (replicas || "none"),
        "max-retention": rules.maxRetentionMs !== undefined && (hours ? `${hours}h` : "none"),
        "deletion-protection": rules.deletionProtection,
        "no-deletion-protection": rules.deletionProtection === false,
      })}
      run={run}
    >
      <div class="field-grid">
        <TextField
          label="Topic prefix"
          disabled={old !== undefined}
          value={typed}
          onChange={setTyped}
        />
        <TextField
          label="Max. partitions in total"
          min={0}
          value={partitions}
          onChange={setPartitions}
        />
        <TextField
          label="Min. replication factor"
          min={1}
          value={replicas}
          onChange={setReplicas}
        />
        <TextField label="Max. retention in hours" min={1} value={hours} onChange={setHours} />
      </div>
      <Checkbox
        label="Protect these topics from deletion"
        value={protects}
        onChange={setProtects}
      />
      <p class="soft small">
        The prefix * covers all topics. Existing topics that break the limit are reported, and stay
        as they are. The retention does not apply to compacted topics.
      </p>
    </ActionDialog>
  );
}

function Violations({ prefix, violations, violationsCount }: Limit): VNode {
  const restCount = violationsCount - violations.length;
  return (
    <Dialog title={`Violations of the limit for ${titleOf(prefix)}`}>
      <div class="dialog-body stack">
        {violations.map(({ message, topic }) => (
          <p key={`${topic} ${message}`}>
            {topic === null ? "All topics together" : <a href={href(["topics", topic])}>{topic}</a>}
            : {message}.
          </p>
        ))}
        {restCount > 0 && <p>Not listed: {number(restCount)}.</p>}
        <p class="soft small">These topics keep working, but cannot move further from the limit.</p>
      </div>
    </Dialog>
  );
}

function Remove({ prefix }: { prefix: string }): VNode {
  async function run(): Promise<string> {
    await send("PATCH", "/limits", {
      prefix,
      maxPartitions: null,
      minReplicationFactor: null,
      maxRetentionMs: null,
      deletionProtection: null,
    });
    return `Removed the limit for ${titleOf(prefix)}.`;
  }
  return (
    <ActionDialog
      title={`Remove the limit for ${titleOf(prefix)}`}
      action="Remove limit"
      danger
      command={ottla("limit remove", [prefix])}
      run={run}
    >
      <p>Its topics stay as they are. The limits of other prefixes still apply to them.</p>
    </ActionDialog>
  );
}
