/** The scheduled records that have not been delivered. */

import type { VNode } from "preact";
import { path, send } from "../lib/api.ts";
import { ottla } from "../lib/cluster.ts";
import type { CancelResult, Schedule, SchedulePage, TopicPage } from "../lib/contract.ts";
import { count, dateTime, duration, printable, size } from "../lib/format.ts";
import { type Resource, useApi } from "../lib/resource.ts";
import { done, nothingToDo, type Result } from "../lib/results.ts";
import { needs, useRights } from "../lib/rights.ts";
import { hrefWith, param, queryString, setParams, topicHref } from "../lib/router.ts";
import { noneVisible } from "../lib/session.ts";
import { Button } from "../ui/button.tsx";
import { Command } from "../ui/code.tsx";
import { ActionDialog } from "../ui/dialog.tsx";
import { Select } from "../ui/fields.tsx";
import { Card, Page } from "../ui/layout.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { Badge, Notice, Unknown } from "../ui/status.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Produce } from "./records/produce.tsx";

const PAGE_SIZE = 50;
const LISTED_TOPICS = 100;
const SUMMARY = "A scheduled record waits in the cluster, and appears in its topic when it is due.";

/** A topic's name has no slash and no @. With the revision, a dialog stays with the row that opened it. */
const itemOf = ({ revision, scheduleId, topic }: Schedule): string =>
  `${topic}${revision === null ? "" : `@${revision}`}/${scheduleId}`;
const ITEM = /^([^/@]+)(?:@([^/]+))?\/(.+)$/s;

/** The reasons that are no fault. */
const WAITS: Readonly<Record<string, string>> = { throttled: "Throttled", standby: "Standby" };
const toneOf = ({ reason }: { reason: string }) => (reason in WAITS ? "warn" : "bad");

function dueIn({ deliverAt, stopped }: Schedule): VNode | string {
  if (stopped !== null) {
    return (
      <span title={stopped.message}>
        <Badge tone={toneOf(stopped)}>{WAITS[stopped.reason] ?? "Stopped"}</Badge>
      </span>
    );
  }
  const leftMs = deliverAt - Date.now();
  return leftMs < 1000 ? "Due" : duration(leftMs);
}

const COLUMNS: readonly Column<Schedule>[] = [
  {
    title: "Id",
    wrap: true,
    cell: ({ scheduleId }) => (
      <span class={scheduleId.startsWith("@") ? "soft" : undefined} title={scheduleId}>
        {printable(scheduleId)}
      </span>
    ),
  },
  {
    title: "Topic",
    wrap: true,
    cell: ({ topic, partition }) => (
      <a href={topicHref(topic)} title={`Partition ${partition} of ${topic}`}>
        {topic}
      </a>
    ),
  },
  { title: "Due in", whole: true, cell: dueIn },
  {
    title: "Due at",
    whole: true,
    wideOnly: true,
    cell: ({ deliverAt }) => dateTime(deliverAt).slice(0, 19),
  },
  {
    title: "Repeats",
    wideOnly: true,
    cell: ({ cron, timeZone }) =>
      cron === null ? (
        <span class="soft">No</span>
      ) : (
        <span title={`${cron} in ${timeZone ?? "UTC"}`}>
          <span class="mono">{printable(cron)}</span> <span class="soft">{timeZone}</span>
        </span>
      ),
  },
  {
    title: "Owner",
    wideOnly: true,
    cell: ({ owner }) =>
      owner === null ? (
        <Unknown why="It was stored before owners were recorded" />
      ) : (
        printable(owner)
      ),
  },
  { title: "Size", number: true, wideOnly: true, cell: ({ sizeBytes }) => size(sizeBytes) },
  {
    title: "Actions",
    hideTitle: true,
    cell: (row) => (
      <Button
        compact
        iconOnly
        kind="quiet"
        icon="trash"
        label={`Cancel ${printable(row.scheduleId)}`}
        href={hrefWith({ dialog: "cancel", item: itemOf(row) })}
      />
    ),
  },
];

export function SchedulesPage(): VNode {
  const [topic, dialog] = [param("topic"), param("dialog")];
  const [, itemTopic, revision, itemId] = ITEM.exec(param("item") ?? "") ?? [];
  const create = hrefWith({ dialog: "schedule" });
  return (
    <Page
      title="Schedules"
      summary={SUMMARY}
      actions={<Button kind="primary" icon="plus" label="Schedule a record" href={create} />}
    >
      <Schedules topic={topic} />
      <Command line={ottla("schedule list", topic === undefined ? [] : [topic])} />
      {dialog === "schedule" && <Produce topic={topic ?? ""} scheduled />}
      {dialog === "cancel" && itemTopic && itemId && (
        <Cancel topic={itemTopic} scheduleId={itemId} revision={revision} />
      )}
    </Page>
  );
}

function TopicFilter({ topic = "" }: { topic: string | undefined }): VNode {
  const listed = useApi<TopicPage>("/topics", { limit: LISTED_TOPICS }, Infinity).value;
  const names = new Set(["", ...(listed?.topics ?? []).map(({ name }) => name), topic]);
  return (
    <div class="toolbar">
      <Select
        bare
        label="Topic"
        options={[...names].map((name) => [name, name || "All topics"] as const)}
        value={topic}
        onChange={(chosen) => setParams({ topic: chosen || null, cursor: null })}
      />
    </div>
  );
}

function Schedules({ topic }: { topic: string | undefined }): VNode {
  const cursor = param("cursor");
  const resource = useApi<SchedulePage>("/schedules", { topic, cursor, limit: PAGE_SIZE });
  return (
    <>
      {resource.value && <Stops page={resource.value} />}
      <Card>
        <TopicFilter topic={topic} />
        <List resource={resource} cursor={cursor} />
      </Card>
    </>
  );
}

/** The sums cover deliveries that are blocked. A listed record may have another reason, or not be due yet. */
function Stops({ page }: { page: SchedulePage }): VNode | null {
  const lines = page.stopped.map(({ count: records, message, topic }) => ({
    topic,
    message,
    what: count(records, "record"),
  }));
  for (const { scheduleId, stopped, topic } of page.schedules) {
    const isSaid = lines.some((line) => line.topic === topic && line.message === stopped?.message);
    if (stopped && !isSaid) lines.push({ topic, message: stopped.message, what: scheduleId });
  }
  if (lines.length === 0) return null;
  return (
    <Notice tone="warn">
      {lines.map(({ message, topic, what }) => (
        <div key={`${topic} ${message}`}>
          <strong>{printable(`${what} for ${topic}`)}</strong> cannot be delivered:{" "}
          {printable(message)}.
        </div>
      ))}
    </Notice>
  );
}

function List({
  resource,
  cursor,
}: {
  resource: Resource<SchedulePage>;
  cursor: string | undefined;
}): VNode {
  return (
    <Loaded resource={resource}>
      {(page) =>
        page.schedules.length === 0 && cursor === undefined ? (
          <Empty icon="schedules" title={noneVisible("scheduled records", "No scheduled records")}>
            A record that is sent with a delay, a time or a cron expression is listed here until it
            is delivered.
          </Empty>
        ) : (
          <>
            <Table
              label="List of schedules"
              rows={page.schedules}
              rowKey={(row) => `${row.topic}/${row.scheduleId}`}
              columns={COLUMNS}
            />
            <div class="card-footer">
              <span>{count(page.total, "scheduled record")}, the earliest first</span>
              {(cursor ?? page.cursor) !== null && (
                <span class="row">
                  <Button
                    compact
                    label="First page"
                    href={hrefWith({ cursor: null })}
                    disabled={cursor === undefined}
                  />
                  <Button
                    compact
                    label="Next page"
                    href={hrefWith({ cursor: page.cursor })}
                    disabled={page.cursor === null}
                  />
                </span>
              )}
            </div>
          </>
        )
      }
    </Loaded>
  );
}

function Cancel(props: { topic: string; scheduleId: string; revision: string | undefined }): VNode {
  const { revision, scheduleId, topic } = props;
  const name = printable(scheduleId);
  const { isKnown, may } = useRights("topic", topic);
  async function run(): Promise<Result> {
    const target = path`/topics/${topic}/schedules` + queryString({ scheduleId, revision });
    const { cancelled } = await send<CancelResult>("DELETE", target);
    if (cancelled) return done(`Cancelled ${name}.`);
    return nothingToDo(`${name} is not pending. It was delivered, or cancelled before.`);
  }
  return (
    <ActionDialog
      title="Cancel the scheduled record"
      action="Cancel the record"
      danger
      disabled={!may("write")}
      command={ottla("schedule cancel", [topic, scheduleId], { revision })}
      run={run}
    >
      <p>
        <strong>{name}</strong> will not be delivered to <strong>{printable(topic)}</strong>. A
        recurring record ends.
        {revision === undefined && " This applies to whichever record has the id when you confirm."}
      </p>
      {isKnown && !may("write") && <Notice tone="warn">{needs("write", "topic", topic)}</Notice>}
    </ActionDialog>
  );
}
