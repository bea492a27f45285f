/** An application's kept records, and sending them back or discarding them. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { changeResult } from "../../../src/client/queue/admin/results.ts";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Application, KeptChange, KeptPage, KeptRedrive } from "../../lib/contract.ts";
import { count, dateTime, NONE, number, printable } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { type Result, warn } from "../../lib/results.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { param, setParams, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { CursorPager } from "../../ui/paging.tsx";
import { Empty, Loaded } from "../../ui/states.tsx";
import { Badge } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { recordKey, recordValue } from "../records/payload.ts";
import { Preview } from "../records/record-table.tsx";

type Kept = NonNullable<Application["kept"]>;
type KeptRecord = KeptPage["records"][number];
type Reason = Exclude<KeptRecord["reason"], "other">;

/** It is fixed when the dialog opens, so that the action applies to the records that the dialog names. */
interface Choice extends Pick<KeptRedrive, "records" | "before" | "topicId"> {
  readonly action: "redrive" | "discard";
  readonly title: string;
}

const time = (ms: number): string => dateTime(ms).replace(/\.\d+$/, "");
const pathOf = (id: string, action: string): string =>
  `/streams/${encodeURIComponent(id)}/${action}`;

export const keptCount = (kept: Kept, amount = kept.count): string =>
  number(amount) + (kept.complete ? "" : "+");

export function KeptRecords({ id, kept }: { id: string; kept: Kept }): VNode {
  const [choice, setChoice] = useState<Choice>();
  /** From all pages and reasons. */
  const [selected, setSelected] = useState<readonly number[]>([]);
  // After a reset, the same offsets belong to other records.
  useEffect(() => setSelected([]), [kept.topicId]);
  const close = (): void => setChoice(undefined);
  const finish = (): void => {
    setSelected([]);
    close();
  };
  const reasons = Object.keys(kept.byReason).filter((each) => each !== "other") as Reason[];
  const reason = reasons.find((each) => each === param("reason"));
  return (
    <>
      {kept.count === 0 && kept.complete ? (
        <Card>
          <Empty icon="streams" tone="neutral" title="No kept records">
            The application keeps the records that it cannot use, such as late ones.
          </Empty>
        </Card>
      ) : (
        <List
          key={reason}
          id={id}
          kept={kept}
          reasons={reasons}
          reason={reason}
          selected={selected}
          onSelect={setSelected}
          onChoice={setChoice}
        />
      )}
      {choice && <Change id={id} choice={choice} onClose={close} onDone={finish} />}
    </>
  );
}

/** Why the user can neither send records back nor discard them. The brokers check the records' topics. */
function useObstacle(id: string): string | undefined {
  const [group, producer] = [`${id}.redrive`, `${id}-streams.redrive`];
  const onGroup = useRights("group", group);
  const onProducer = useRights("transactional-id", producer);
  if (onGroup.isKnown && !onGroup.may("read")) return needs("read", "group", group);
  if (onProducer.isKnown && !onProducer.may("write"))
    return needs("write", "transactional-id", producer);
  return undefined;
}

function List(props: {
  id: string;
  kept: Kept;
  reasons: readonly Reason[];
  reason: Reason | undefined;
  selected: readonly number[];
  onSelect: (selected: readonly number[]) => void;
  onChoice: (choice: Choice) => void;
}): VNode {
  const { id, kept, reasons, reason, selected, onSelect, onChoice } = props;
  const unavailable = useObstacle(id);
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const resource = useApi<KeptPage>(pathOf(id, "kept"), { reason, cursor: cursors.at(-1) }, 5000);
  const { cursor: next = null, records = [] } = resource.value ?? {};
  const amount = reason === undefined ? kept.count : (kept.byReason[reason] ?? 0);
  const counted = `${kept.complete ? "" : "at least "}${count(amount, "kept record")}`;
  const chosen =
    selected.length > 0
      ? { records: [...selected], title: count(selected.length, "kept record") }
      : {
          records: reason ?? ("all" as const),
          before: kept.endOffset,
          title: reason ? `${counted} (${reason})` : counted,
        };
  const which = selected.length > 0 ? "selected" : "all";
  const select: Column<KeptRecord> = {
    title: "Select",
    hideTitle: true,
    cell: ({ offset }) => (
      <Checkbox
        bare
        label={`Select ${offset}`}
        value={selected.includes(offset)}
        onChange={(on) =>
          onSelect(on ? [...selected, offset] : selected.filter((each) => each !== offset))
        }
      />
    ),
  };
  const { oldest } = kept;
  const expiry =
    oldest?.expiresAtMs == null ? "" : `, and expires after ${time(oldest.expiresAtMs)}`;
  return (
    <Card
      title="Oldest first"
      aside={oldest && `The oldest was kept at ${time(oldest.keptAtMs)}${expiry}`}
    >
      <div class="toolbar">
        <Button
          compact
          label="Any reason"
          pressed={reason === undefined}
          onClick={() => setParams({ reason: null })}
        />
        {reasons.map((each) => (
          <Button
            key={each}
            compact
            label={`${each}: ${keptCount(kept, kept.byReason[each])}`}
            pressed={each === reason}
            onClick={() => setParams({ reason: each })}
          />
        ))}
        <span class="grow" />
        {selected.length > 0 && (
          <Button compact kind="quiet" label="Clear" onClick={() => onSelect([])} />
        )}
        <Button
          compact
          label={`Discard ${which}`}
          unavailable={unavailable}
          onClick={() => onChoice({ ...chosen, topicId: kept.topicId, action: "discard" })}
        />
        <Button
          compact
          label={`Send ${which} back`}
          unavailable={unavailable}
          onClick={() => onChoice({ ...chosen, topicId: kept.topicId, action: "redrive" })}
        />
      </div>
      <Loaded resource={resource}>
        {() =>
          records.length > 0 && (
            <Table
              label="List of kept records"
              rows={records}
              rowKey={({ offset }) => String(offset)}
              columns={[select, ...columnsOf(kept.topic)]}
            />
          )
        }
      </Loaded>
      <div class="card-footer">
        <span>
          {counted}
          {selected.length > 0 && `, ${number(selected.length)} selected`}
        </span>
        <CursorPager
          cursors={cursors}
          next={next}
          onChange={setCursors}
          labels={["Older records", "Newer records"]}
        />
      </div>
    </Card>
  );
}

function columnsOf(topic: string): readonly Column<KeptRecord>[] {
  return [
    {
      title: "Record",
      whole: true,
      cell: ({ offset }) => (
        <a
          href={topicHref(topic, undefined, { record: `0-${offset}` })}
          title="Show the whole record"
        >
          {offset}
        </a>
      ),
    },
    {
      title: "Reason",
      whole: true,
      cell: ({ reason, partlyProcessed }) => (
        <>
          {reason}{" "}
          {partlyProcessed && (
            <span title="Other steps have processed it">
              <Badge tone="warn">
                <span>
                  Partly<span class="wide-only"> processed</span>
                </span>
              </Badge>
            </span>
          )}
        </>
      ),
    },
    {
      title: "Origin",
      wideOnly: true,
      cell: ({ source }) =>
        source === null
          ? "A timer or window"
          : `${printable(source.topic)}-${source.partition}@${source.offset}`,
    },
    {
      title: "Timestamp",
      whole: true,
      wideOnly: true,
      cell: ({ timestamp }) => (timestamp === null ? NONE : time(timestamp)),
    },
    { title: "Key", wideOnly: true, cell: (record) => <Preview payload={recordKey(record)} /> },
    { title: "Value", cell: (record) => <Preview payload={recordValue(record)} /> },
    {
      title: "Detail",
      wideOnly: true,
      cell: ({ message }) => <span title={printable(message)}>{printable(message)}</span>,
    },
  ];
}

function Change({
  id,
  choice,
  onClose,
  onDone,
}: {
  id: string;
  choice: Choice;
  onClose: () => void;
  onDone: () => void;
}): VNode {
  const { action, before, records, title, topicId } = choice;
  const [partly, setPartly] = useState(false);
  const isRedrive = action === "redrive";
  async function run(): Promise<Result> {
    const request = { records, before, topicId, ...(partly && { partlyProcessed: true }) };
    const change = await send<KeptChange>("POST", pathOf(id, action), request);
    const result = changeResult(action, "kept record", change.count, change);
    for (const warning of result.warnings) warn(warning);
    return result;
  }
  return (
    <ActionDialog
      title={isRedrive ? `Send ${title} back` : `Discard ${title}`}
      action={isRedrive ? "Send back" : "Discard"}
      danger={!isRedrive}
      command={ottla(`streams ${action}`, [id], {
        all: records === "all",
        reason: typeof records === "string" && records !== "all" && records,
        record: typeof records !== "string" && records.map(String),
        before,
        "topic-id": topicId,
        "partly-processed": partly,
      })}
      run={run}
      onClose={onClose}
      onDone={onDone}
    >
      {isRedrive ? (
        <>
          <p>
            Each record is written once to the topic that it came from. Fix the cause first, or the
            application keeps it again. Other streams applications skip the record, but plain
            consumers of that topic get it a second time.
          </p>
          <Checkbox
            label="Include partly processed records, which some steps then count twice"
            value={partly}
            onChange={setPartly}
          />
        </>
      ) : (
        <p>
          The application will never process these records. They are deleted as soon as no older
          kept record is left.
        </p>
      )}
    </ActionDialog>
  );
}
