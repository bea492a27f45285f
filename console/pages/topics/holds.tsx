/** The queues that keep a topic's records beyond its retention. */
import type { VNode } from "preact";
import type { RetentionHold, Topic } from "../../lib/contract.ts";
import { duration, number, shownId } from "../../lib/format.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { hrefWith, param } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Card } from "../../ui/layout.tsx";
import { Unknown } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { EndHold } from "./removal.tsx";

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
  {
    title: "Records",
    number: true,
    wideOnly: true,
    cell: ({ records }) =>
      records === null ? <Unknown why="A leader did not answer" /> : number(records),
  },
];

const actionColumn = (unavailable: string | undefined): Column<RetentionHold> => ({
  title: "Action",
  hideTitle: true,
  number: true,
  cell: ({ groupId }) =>
    groupId !== null && (
      <Button
        compact
        label="End hold"
        href={hrefWith({ dialog: "end-hold", item: groupId })}
        unavailable={unavailable}
      />
    ),
});

export function Holds({ topic }: { topic: Topic }): VNode | null {
  const { name, retentionHolds = [] } = topic;
  const { isKnown, may } = useRights("topic", name);
  if (isKnown && !may("describe-configs"))
    return (
      <p class="soft small">
        The list of retention holds is hidden. {needs("describe-configs", "topic", name)}
      </p>
    );
  const unavailable = may("alter-configs") ? undefined : needs("alter-configs", "topic", name);
  if (retentionHolds.length === 0) return null;
  const ended = retentionHolds.find(({ groupId }) => groupId === param("item"))?.groupId;
  return (
    <Card title="Retention holds">
      <Table
        label="List of retention holds"
        columns={isKnown ? [...COLUMNS, actionColumn(unavailable)] : COLUMNS}
        rows={retentionHolds}
        rowKey={({ groupId }) => groupId ?? ""}
      />
      <p class="card-footer">
        From a queue's oldest unfinished job on, records stay this much longer than the retention.
      </p>
      {ended && param("dialog") === "end-hold" && <EndHold topic={topic} groupId={ended} />}
    </Card>
  );
}
