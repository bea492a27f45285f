/** The Records tab of a topic: a page of records or the live tail, and the dialogs on them. */

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { named } from "../../../src/core/base/text.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Topic } from "../../lib/contract.ts";
import { count, number, printable } from "../../lib/format.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { hrefWith, param } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Card } from "../../ui/layout.tsx";
import { Needs } from "../../ui/needs.tsx";
import { Empty, Loading } from "../../ui/states.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import { takesWrites } from "../topics/mirror.tsx";
import { Export } from "./export.tsx";
import { Import } from "./import.tsx";
import { Omissions } from "./omissions.tsx";
import { Produce } from "./produce.tsx";
import { ReadFailure } from "./read-failure.tsx";
import { OpenRecord } from "./record-detail.tsx";
import { RecordTable } from "./record-table.tsx";
import { consumeOptions, currentSelection, isSearch, type Selection } from "./selection.ts";
import { Toolbar } from "./toolbar.tsx";
import { type RecordList, useRecords } from "./use-records.ts";
import { useTail } from "./use-tail.ts";

interface ViewProps {
  readonly topic: Topic;
  readonly selection: Selection;
  readonly reload: () => void;
}

const LISTED_COUNT = 10;
const listed = (partitions: readonly number[]): string =>
  named("partition", partitions.slice(0, LISTED_COUNT)) +
  (partitions.length > LISTED_COUNT ? " and more" : "");

export function Records({ topic }: { topic: Topic }): VNode {
  const selection = currentSelection(topic.partitions);
  const [version, setVersion] = useState(0);
  const reload = (): void => setVersion((old) => old + 1);
  // The tail shows new records by itself.
  const onWritten = selection.live ? () => {} : reload;
  const View = selection.live ? LiveView : PagedView;
  const { isKnown, may } = useRights("topic", topic.name);
  const dialog = param("dialog");
  const shown = JSON.stringify(selection);
  return (
    <>
      <Needs operation="read" type="topic" name={topic.name}>
        <Card>
          <Toolbar topic={topic} selection={selection} reload={reload} />
          <View key={`${version} ${shown}`} topic={topic} selection={selection} reload={reload} />
          {isKnown && takesWrites(topic) && !may("write") && (
            <p class="card-footer">
              You cannot produce or import. {needs("write", "topic", topic.name)}
            </p>
          )}
        </Card>
      </Needs>
      <Command line={ottla("consume", [topic.name], consumeOptions(selection))} />
      {dialog === "produce" && !topic.readOnly && (
        <Produce topic={topic.name} onWritten={onWritten} />
      )}
      {dialog === "import" && !topic.readOnly && <Import topic={topic} onWritten={onWritten} />}
      {dialog === "export" && <Export topic={topic} selection={selection} />}
    </>
  );
}

function PagedView({ topic, selection, reload }: ViewProps): VNode {
  const list = useRecords(topic.name, selection);
  const { records, loading, error, done, unavailablePartitions: unavailable } = list;
  const filtered = isSearch(selection);
  let content: VNode;
  if (records.length > 0) content = <RecordTable records={records} />;
  else if (error) content = <ReadFailure error={error} retry={list.more} />;
  else if (loading) content = <Loading />;
  else content = <NoRecords topic={topic} selection={selection} list={list} />;
  const further = filtered
    ? "Search further"
    : selection.from === "newest"
      ? "Load older"
      : "Load newer";
  return (
    <>
      {unavailable.length > 0 && (
        <Notice tone="warn">
          Records are missing, because there is no leader for {listed(unavailable)}.
        </Notice>
      )}
      <Omissions of={list} />
      {content}
      {error && records.length > 0 && (
        <Notice tone="bad" alert>
          {printable(error.message)}
        </Notice>
      )}
      <div class="card-footer">
        <span role="status">
          {records.length > 0 || (!error && !loading)
            ? count(records.length, "record")
            : "No records so far"}
          {filtered && ` of ${number(list.scanned)} scanned`}
          {filtered && list.remaining > 0 && `, up to ${number(list.remaining)} not searched yet`}
          {!done && param("sort") !== undefined && ", sorted among those loaded"}
        </span>
        {loading && filtered ? (
          <Button compact label="Stop" onClick={list.stop} />
        ) : (
          !done &&
          list.cursor !== undefined && (
            <Button compact label={further} disabled={loading} onClick={list.more} />
          )
        )}
      </div>
      <OpenRecord topic={topic} known={records} onWritten={reload} />
    </>
  );
}

function NoRecords(props: Omit<ViewProps, "reload"> & { list: RecordList }): VNode {
  const { topic, selection, list } = props;
  const { may } = useRights("topic", topic.name);
  const isWhole = list.done && list.heldBack.length === 0 && list.unchecked === null;
  if (!isWhole) {
    const title = isSearch(selection) ? "No match so far" : "No records so far";
    return (
      <Empty icon="search" tone="warn" title={title}>
        Some records have not been {isSearch(selection) ? "checked" : "read"}.
      </Empty>
    );
  }
  if (!isSearch(selection) && selection.partition === undefined && selection.at === undefined) {
    if ((topic.records ?? 0) > 0) {
      return (
        <Empty icon="records" tone="neutral" title="No committed records">
          Records of aborted transactions, and records that compaction removed, are not shown.
        </Empty>
      );
    }
    return (
      <Empty
        icon="records"
        title="No records yet"
        actions={
          takesWrites(topic) && (
            <Button
              label="Produce the first record"
              unavailable={may("write") ? undefined : needs("write", "topic", topic.name)}
              href={hrefWith({ dialog: "produce" })}
            />
          )
        }
      >
        {takesWrites(topic) && may("write") && "Write one here, or import a file."}
      </Empty>
    );
  }
  const all = hrefWith({
    filter: null,
    key: null,
    keyEncoding: null,
    until: null,
    partition: null,
    from: null,
    at: null,
  });
  return (
    <Empty
      icon="search"
      tone="neutral"
      title="No record matches"
      actions={<Button label="Show all" href={all} />}
    >
      Records that retention or compaction has removed cannot be found.
    </Empty>
  );
}

function LiveView({ topic, selection, reload }: ViewProps): VNode {
  const [held, setHeld] = useState(false);
  const paused = held || param("record") !== undefined;
  const tail = useTail(topic.name, selection, paused);
  const {
    records,
    received,
    perSecond,
    connected,
    setback,
    error,
    unavailablePartitions: unavailable,
  } = tail;
  if (error) return <ReadFailure error={error} retry={reload} />;
  return (
    <>
      <div class="toolbar">
        <Button
          compact
          icon={held ? "play" : "pause"}
          label={held ? "Resume" : "Pause"}
          onClick={() => setHeld(!held)}
        />
        {!connected || setback ? (
          <Badge tone="warn" dot>
            {setback ? "Retrying" : "Connecting"}
          </Badge>
        ) : paused ? (
          <Badge dot>Paused</Badge>
        ) : unavailable.length > 0 || tail.heldBack.length > 0 ? (
          <Badge tone="warn" dot>
            {unavailable.length > 0 ? "Incomplete" : "Held back"}
          </Badge>
        ) : (
          <Badge tone="good">
            <span class="dot pulse" />
            Live
          </Badge>
        )}
        <span class="soft small">
          {number(received)} received
          {isSearch(selection) && ` of ${number(tail.scanned)} scanned`} · {number(perSecond)}/s
          {received > records.length && ` · ${number(records.length)} shown`}
        </span>
      </div>
      {setback && <Notice tone="warn">The tail is waiting: {printable(setback.message)}</Notice>}
      {connected && unavailable.length > 0 && (
        <Notice tone="warn">Waiting for a leader of {listed(unavailable)}.</Notice>
      )}
      <Omissions of={tail} />
      {records.length > 0 ? (
        <RecordTable records={records} />
      ) : (
        <Empty icon="cluster" title="Waiting for records">
          New records appear here as they are committed.
        </Empty>
      )}
      <OpenRecord topic={topic} known={records} onWritten={() => {}} />
    </>
  );
}
