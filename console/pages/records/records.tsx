/** The Records tab of a topic: a page of records or the live tail, and the dialogs on them. */

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ottla } from "../../lib/cluster.ts";
import type { Topic } from "../../lib/contract.ts";
import { count, number } from "../../lib/format.ts";
import { hrefWith, param } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Card } from "../../ui/layout.tsx";
import { Needs } from "../../ui/needs.tsx";
import { Empty, Loading } from "../../ui/states.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import { takesWrites } from "../topics/mirror.tsx";
import { Export } from "./export.tsx";
import { Gaps } from "./gaps.tsx";
import { Import } from "./import.tsx";
import { Produce } from "./produce.tsx";
import { ReadFailure } from "./read-failure.tsx";
import { OpenRecord } from "./record-detail.tsx";
import { RecordTable } from "./record-table.tsx";
import { consumeOptions, currentSelection, type Selection } from "./selection.ts";
import { Toolbar } from "./toolbar.tsx";
import { useRecords } from "./use-records.ts";
import { useTail } from "./use-tail.ts";

interface ViewProps {
  readonly topic: Topic;
  readonly selection: Selection;
  readonly reload: () => void;
}

export function Records({ topic }: { topic: Topic }): VNode {
  const selection = currentSelection(topic.partitions);
  const [version, setVersion] = useState(0);
  const reload = (): void => setVersion((old) => old + 1);
  // The tail shows new records by itself.
  const onWritten = selection.live ? () => {} : reload;
  const View = selection.live ? LiveView : PagedView;
  const dialog = param("dialog");
  const shown = JSON.stringify(selection);
  return (
    <>
      <Needs operation="read" type="topic" name={topic.name}>
        <Card>
          <Toolbar topic={topic} selection={selection} reload={reload} />
          <View key={`${version} ${shown}`} topic={topic} selection={selection} reload={reload} />
        </Card>
      </Needs>
      {selection.filter === undefined && (
        <Command line={ottla("consume", [topic.name], consumeOptions(selection))} />
      )}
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
  const filtered = selection.filter !== undefined;
  let content: VNode;
  if (records.length > 0) content = <RecordTable records={records} />;
  else if (error) content = <ReadFailure error={error} retry={list.more} />;
  else if (loading) content = <Loading />;
  else content = <NoRecords topic={topic} selection={selection} />;
  const further = filtered
    ? "Search further"
    : selection.from === "newest"
      ? "Load older"
      : "Load newer";
  return (
    <>
      {unavailable.length > 0 && (
        <Notice tone="warn">
          Records of {count(unavailable.length, "partition")} without a leader are missing:{" "}
          {unavailable.slice(0, 10).join(", ")}.
        </Notice>
      )}
      <Gaps gaps={list.gaps} />
      {content}
      {error && records.length > 0 && (
        <Notice tone="bad" alert>
          {error.message}
        </Notice>
      )}
      <div class="card-footer">
        <span role="status">
          {count(records.length, "record")}
          {filtered && ` of ${number(list.scanned)} scanned`}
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

function NoRecords({ topic, selection }: Omit<ViewProps, "reload">): VNode {
  if (
    selection.filter === undefined &&
    selection.partition === undefined &&
    selection.at === undefined
  ) {
    if ((topic.records ?? 0) > 0) {
      return (
        <Empty icon="records" tone="neutral" title="No committed records">
          Records of open or aborted transactions, and records that compaction removed, are not
          shown.
        </Empty>
      );
    }
    return (
      <Empty
        icon="records"
        title="No records yet"
        actions={
          takesWrites(topic) && (
            <Button label="Produce the first record" href={hrefWith({ dialog: "produce" })} />
          )
        }
      >
        {takesWrites(topic) && "Write one here, or import a file."}
      </Empty>
    );
  }
  const all = hrefWith({ filter: null, partition: null, from: null, at: null });
  return (
    <Empty
      icon="search"
      tone="neutral"
      title="No record matches"
      actions={<Button label="Show all" href={all} />}
    />
  );
}

function LiveView({ topic, selection, reload }: ViewProps): VNode {
  const [held, setHeld] = useState(false);
  const paused = held || param("record") !== undefined;
  const { records, gaps, received, perSecond, connected, error } = useTail(
    topic.name,
    selection,
    paused,
  );
  if (error) return <ReadFailure error={error} retry={reload} />;
  return (
    <>
      <Gaps gaps={gaps} />
      {records.length > 0 ? (
        <RecordTable records={records} />
      ) : (
        <Empty icon="cluster" title="Waiting for records">
          New records appear here as they are committed.
        </Empty>
      )}
      <div class="card-footer">
        <span class="row">
          {!connected ? (
            <Badge tone="warn" dot>
              Connecting
            </Badge>
          ) : paused ? (
            <Badge dot>Paused</Badge>
          ) : (
            <Badge tone="good">
              <span class="dot pulse" />
              Live
            </Badge>
          )}
          <span>
            {number(received)} received · {number(perSecond)}/s
            {received > records.length && ` · ${number(records.length)} shown`}
          </span>
        </span>
        <Button
          compact
          icon={held ? "play" : "pause"}
          label={held ? "Resume" : "Pause"}
          onClick={() => setHeld(!held)}
        />
      </div>
      <OpenRecord topic={topic} known={records} onWritten={() => {}} />
    </>
  );
}
