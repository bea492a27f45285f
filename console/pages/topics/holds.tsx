/** The queues that keep a topic's records beyond its retention, and the dialog that ends a hold. */
import type { VNode } from "preact";
import { path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { RetentionHold, Topic } from "../../lib/contract.ts";
import { duration, number, shownId } from "../../lib/format.ts";
import { useRights } from "../../lib/rights.ts";
import { hrefWith, param } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Card } from "../../ui/layout.tsx";
import { Notice } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";

const COLUMNS: readonly Column<RetentionHold>[] = [
  {
    title: "Queue",
    wrap: true,
    cell: ({ groupId }) => (groupId === null ? "Coordinator unavailable" : shownId(groupId)),
  },
  {
    title: "Hold",
    number: true,
    cell: ({ holdMs, isUnlimited }) => (isUnlimited ? "Until finished" : duration(holdMs)),
  },
  { title: "Records", number: true, wideOnly: true, cell: ({ records }) => number(records) },
];

const ACTION: Column<RetentionHold> = {
  title: "Action",
  hideTitle: true,
  number: true,
  cell: ({ groupId }) =>
    groupId !== null && (
      <Button compact label="End hold" href={hrefWith({ dialog: "end-hold", item: groupId })} />
    ),
};

export function Holds({ topic: { name, retentionHolds = [] } }: { topic: Topic }): VNode | null {
  const { may } = useRights("topic", name);
  if (retentionHolds.length === 0) return null;
  const ended = retentionHolds.find(({ groupId }) => groupId === param("item"))?.groupId;
  return (
    <Card title="Retention holds">
      <Table
        label="List of retention holds"
        columns={may("alter-configs") ? [...COLUMNS, ACTION] : COLUMNS}
        rows={retentionHolds}
        rowKey={({ groupId }) => groupId ?? ""}
      />
      <p class="card-footer">
        From a queue's oldest unfinished job on, records stay this much longer than the retention.
      </p>
      {ended && param("dialog") === "end-hold" && <EndHold topic={name} groupId={ended} />}
    </Card>
  );
}

function EndHold({ topic, groupId }: { topic: string; groupId: string }): VNode {
  async function run(): Promise<string> {
    await send("DELETE", path`/topics/${topic}/holds?groupId=${groupId}`);
    return `Ended the hold of ${shownId(groupId)}.`;
  }
  return (
    <ActionDialog
      title={`End the hold of ${shownId(groupId)}`}
      action="End hold"
      danger
      command={ottla("topic end-hold", [topic, groupId])}
      run={run}
    >
      <Notice tone="bad">
        Retention will remove records of {topic} even if this queue has not finished them.
      </Notice>
      <p>
        This adds the queue to the setting <code>share.retention.hold.excluded.groups</code>. If a
        resource file has this topic, add it there too.
      </p>
    </ActionDialog>
  );
}
