/** The limits of topics by prefix, and the topics that break them. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { durationMs, withUnit } from "../../../src/core/base/quantities.ts";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { duration, NONE, number } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { href, hrefWith, param } from "../../lib/router.ts";
import { ActionDialog, Dialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import type { Column } from "../../ui/table.tsx";
import {
  actionColumn,
  type Changed,
  Details,
  itemToDelete,
  type Limit,
  type LimitPage,
  List,
} from "./list.tsx";

/** Stands for the empty prefix in a URL. No topic name contains it. */
const ALL = "*";

const titleOf = (prefix: string): string => (prefix === "" ? "all topics" : `"${prefix}"`);
const itemOf = ({ prefix }: Limit): string => prefix || ALL;

type Rules = Pick<
  Limit,
  "prefix" | "maxPartitions" | "minReplicationFactor" | "maxRetentionMs" | "deletionProtection"
>;

/** What the dialog that removes a limit shows, and all that it removes. */
function rulesOf(limit: Rules): Rules {
  const { deletionProtection, maxPartitions, maxRetentionMs, minReplicationFactor, prefix } = limit;
  return { prefix, maxPartitions, minReplicationFactor, maxRetentionMs, deletionProtection };
}

function linesOf(limit: Rules): string[] {
  const { deletionProtection, maxPartitions, maxRetentionMs, minReplicationFactor } = limit;
  return [
    maxPartitions !== undefined && `Max. partitions ${number(maxPartitions)}`,
    minReplicationFactor !== undefined && `Min. replicas ${minReplicationFactor}`,
    maxRetentionMs !== undefined && `Max. retention ${duration(maxRetentionMs)}`,
    deletionProtection === true && "Protected from deletion",
  ].filter((line) => line !== false);
}

const COLUMNS: readonly Column<Limit>[] = [
  {
    title: "Prefix",
    sort: (row) => row.prefix,
    wrap: true,
    cell: (row) => (
      <>
        {row.prefix || "All topics"}
        <Details lines={[`Partitions ${number(row.partitionsCount)}`, ...linesOf(row)]} />
      </>
    ),
  },
  {
    title: "Partitions",
    sort: (row) => row.partitionsCount,
    number: true,
    wideOnly: true,
    cell: ({ maxPartitions: most, partitionsCount }) =>
      `${number(partitionsCount)}${most === undefined ? "" : ` of ${number(most)}`}`,
  },
  {
    title: "Min. replicas",
    number: true,
    wideOnly: true,
    cell: (row) => row.minReplicationFactor ?? NONE,
  },
  {
    title: "Max. retention",
    number: true,
    wideOnly: true,
    cell: ({ maxRetentionMs }) => (maxRetentionMs ? duration(maxRetentionMs) : NONE),
  },
  {
    title: "Deletion",
    wideOnly: true,
    cell: (row) => (row.deletionProtection ? "Protected" : NONE),
  },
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
  actionColumn<Limit>(
    "edit",
    "alter-configs",
    ({ prefix }) => `Edit the limit for ${titleOf(prefix)}`,
    itemOf,
  ),
  actionColumn<Limit>(
    "delete",
    "alter-configs",
    ({ prefix }) => `Remove the limit for ${titleOf(prefix)}`,
    (row) => JSON.stringify(rulesOf(row)),
  ),
];

export function Limits(): VNode {
  const item = param("item");
  const removed = itemToDelete<Rules>();
  const { isKnown, may } = useRights("cluster");
  const hidden =
    isKnown && !may("describe-configs")
      ? `You see only the limits of topics that you may describe. The full list is hidden. ${needs("describe-configs", "cluster")}`
      : undefined;
  return (
    <>
      <List name="limits" noun="limit" columns={COLUMNS} hidden={hidden}>
        A limit bounds the partitions, replication and retention of the topics with a prefix, and
        can protect them from deletion.
      </List>
      {param("dialog") === "create" && <SetLimit />}
      {typeof removed?.prefix === "string" && <Remove {...rulesOf(removed as Rules)} />}
      {item !== undefined && removed === undefined && <LimitDialog key={item} item={item} />}
    </>
  );
}

function LimitDialog({ item }: { item: string }): VNode | null {
  const { value } = useApi<LimitPage>("/limits", { limit: "1000" });
  const limit = value?.limits.find((each) => itemOf(each) === item);
  const dialog = param("dialog");
  if (limit === undefined) return null;
  if (dialog === "edit") return <SetLimit old={limit} />;
  return dialog === "violations" ? <Violations {...limit} /> : null;
}

function SetLimit({ old }: { old?: Limit }): VNode {
  const oldRetention = withUnit("maxRetentionMs", old?.maxRetentionMs ?? "").replace(/\d$/, "$&ms");
  const [typed, setTyped] = useState(old ? itemOf(old) : "");
  const [partitions, setPartitions] = useState(`${old?.maxPartitions ?? ""}`);
  const [replicas, setReplicas] = useState(`${old?.minReplicationFactor ?? ""}`);
  const [retention, setRetention] = useState(oldRetention);
  const [protects, setProtects] = useState(old?.deletionProtection ?? false);
  const prefix = typed.trim() === ALL ? "" : typed.trim();
  const isRetentionBad = retention.trim() !== "" && !durationMs(retention.trim());
  /** Only changed fields are sent. */
  const changed = (
    text: string,
    before: number | string = "",
    read: (text: string) => number | undefined = Number,
  ): number | null | undefined => {
    if (text === `${before}`) return undefined;
    return text === "" ? null : read(text);
  };
  const rules = {
    maxPartitions: changed(partitions, old?.maxPartitions),
    minReplicationFactor: changed(replicas, old?.minReplicationFactor),
    maxRetentionMs: changed(retention.trim(), oldRetention, durationMs),
    deletionProtection: protects === (old?.deletionProtection ?? false) ? undefined : protects,
  };
  async function run(): Promise<Result> {
    const answer = await send<Changed>("PATCH", "/limits", { prefix, ...rules });
    return answer.changed
      ? done(`Set the limit for ${titleOf(prefix)}.`)
      : nothingToDo(`The limit for ${titleOf(prefix)} already has these rules.`);
  }
  return (
    <ActionDialog
      title={old ? `Edit the limit for ${titleOf(prefix)}` : "Set a limit"}
      action="Set limit"
      disabled={
        typed.trim() === "" ||
        isRetentionBad ||
        Object.values(rules).every((rule) => rule === undefined)
      }
      command={ottla("limit set", [typed.trim() === "" ? "PREFIX" : prefix], {
        "max-partitions": rules.maxPartitions !== undefined && (partitions || "none"),
        "min-replication-factor": rules.minReplicationFactor !== undefined && (replicas || "none"),
        "max-retention": rules.maxRetentionMs !== undefined && (retention.trim() || "none"),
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
        <TextField
          label="Max. retention"
          placeholder="7d"
          hint={isRetentionBad && "Give a duration with its unit, such as 7d or 1h30m."}
          value={retention}
          onChange={setRetention}
        />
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

function Remove(limit: Rules): VNode {
  const { prefix, ...rules } = rulesOf(limit);
  async function run(): Promise<Result> {
    const shown = Object.entries(rules).filter(([, value]) => value !== undefined);
    const removed = Object.fromEntries(shown.map(([rule]) => [rule, null]));
    const { changed } = await send<Changed>("PATCH", "/limits", { prefix, ...removed });
    return changed
      ? done(`Removed these rules for ${titleOf(prefix)}: ${linesOf(limit).join("; ")}.`)
      : nothingToDo(`The limit for ${titleOf(prefix)} was already gone.`);
  }
  return (
    <ActionDialog
      title={`Remove the limit for ${titleOf(prefix)}`}
      action="Remove limit"
      danger
      command={ottla("limit remove", [prefix])}
      run={run}
    >
      <p>This removes: {linesOf(limit).join("; ")}.</p>
      <p>Its topics stay as they are. The limits of other prefixes still apply to them.</p>
    </ActionDialog>
  );
}
