/** One queue: its jobs by state, and pausing it. */

import type { VNode } from "preact";
import { pauseResult } from "../../../src/client/queue/admin/results.ts";
import { idPath, isNotFound, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Paused, Queue } from "../../lib/contract.ts";
import { count, number, shownId } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import type { Result } from "../../lib/results.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { groupHref, href, hrefWith, param, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Card, Page, Stats } from "../../ui/layout.tsx";
import { Needs } from "../../ui/needs.tsx";
import { Empty, Loaded, NotFound } from "../../ui/states.tsx";
import { Outdated, Unknown } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { DeadLetters, deadCount } from "./dead-letters.tsx";
import { Problems, QueueState } from "./problems.tsx";

type Partition = Queue["partitions"][number];

const BACK = { label: "Queues", href: href(["queues"]) };

const UNREAD = <Unknown why="The notice on this page has the cause" />;
const figure = (value: number | null) => (value === null ? UNREAD : number(value));

const JOB_STATES: readonly {
  readonly label: string;
  readonly hint: string;
  readonly of: (jobs: Queue["jobs"]) => number | null;
}[] = [
  { label: "Waiting", hint: "Jobs that wait for a worker", of: ({ waiting }) => waiting },
  { label: "Active", hint: "Jobs that a worker holds", of: ({ active }) => active },
  { label: "Delayed", hint: "Jobs that wait for a retry", of: ({ delayed }) => delayed },
];

const LOST = {
  label: "Lost",
  hint: "Unfinished jobs that retention, compaction or a deletion has removed",
  tone: "bad",
} as const;

const COLUMNS: readonly Column<Partition>[] = [
  {
    title: "Topic",
    sort: (row) => row.topic,
    cell: ({ topic, partition }) => (
      <a href={topicHref(topic, undefined, { partition })}>{topic}</a>
    ),
  },
  {
    title: "Partition",
    narrowTitle: "Part.",
    sort: (row) => row.partition,
    number: true,
    cell: ({ partition }) => partition,
  },
  ...JOB_STATES.map(({ label, of }) => ({
    title: label,
    sort: of,
    number: true,
    cell: (row: Partition) => figure(of(row)),
  })),
];

export function QueueView({ id }: { id: string }): VNode {
  if (useRights("group", id).may("describe-configs")) return <DescribedQueue id={id} />;
  return (
    <Page title={shownId(id)} back={BACK}>
      <Needs operation="describe-configs" type="group" name={id} />
    </Page>
  );
}

function DescribedQueue({ id }: { id: string }): VNode {
  const resource = useApi<Queue>(idPath("queues", id), {}, 2000);
  const queue = resource.value;
  const dialog = param("dialog");
  const { isKnown, may } = useRights("group", id);
  const unavailable =
    isKnown && !may("alter-configs") ? needs("alter-configs", "group", id) : undefined;
  if (isNotFound(resource.error)) {
    return (
      <NotFound title="Queue not found" back={BACK}>
        {resource.error?.message}
      </NotFound>
    );
  }
  return (
    <Page
      title={shownId(id)}
      back={BACK}
      badges={
        queue && (
          <Outdated value={resource.error !== undefined}>
            <QueueState queue={queue} />
          </Outdated>
        )
      }
      summary={
        queue && (
          <>
            {queue.workers === null ? "The workers are unknown" : count(queue.workers, "worker")}
            <span class="related">
              <a href={groupHref(id)}>Members and offsets</a>
            </span>
          </>
        )
      }
      actions={
        queue &&
        (queue.paused ? (
          <Button
            icon="play"
            kind="primary"
            label="Resume"
            unavailable={unavailable}
            href={hrefWith({ dialog: "resume" })}
          />
        ) : (
          <Button
            icon="pause"
            label="Pause"
            unavailable={unavailable}
            href={hrefWith({ dialog: "pause" })}
          />
        ))
      }
    >
      <Loaded resource={resource}>
        {(value) => (
          <>
            <Problems problems={value.problems} />
            <Stats
              stats={[
                ...JOB_STATES.map(({ label, hint, of }) => ({
                  label,
                  hint,
                  value: figure(of(value.jobs)),
                })),
                {
                  label: "Dead",
                  hint: "Dead letters that were neither sent back nor discarded",
                  value: value.dead === null ? UNREAD : deadCount(value),
                  tone: value.dead ? "bad" : undefined,
                },
                ...(value.lost ? [{ ...LOST, value: number(value.lost) }] : []),
              ]}
            />
            <DeadLetters key={value.deadLetterTopic} queue={value} />
            <Partitions queue={value} />
            <Command line={ottla("queue describe", [id])} />
          </>
        )}
      </Loaded>
      {(dialog === "pause" || dialog === "resume") && <PauseDialog id={id} action={dialog} />}
    </Page>
  );
}

function Partitions({ queue: { jobs, partitions } }: { queue: Queue }): VNode {
  const isUnknown = jobs.waiting === null;
  return (
    <Card title="Partitions">
      {partitions.length === 0 ? (
        <Empty
          icon="records"
          tone="neutral"
          title={isUnknown ? "The partitions are unknown" : "No partitions"}
        >
          {isUnknown
            ? "The notice above has the cause."
            : "A partition appears when a worker first fetches from it."}
        </Empty>
      ) : (
        <Table
          label="List of partitions"
          rows={partitions}
          rowKey={({ topic, partition }) => `${topic} ${partition}`}
          columns={COLUMNS}
        />
      )}
    </Card>
  );
}

function PauseDialog({ id, action }: { id: string; action: "pause" | "resume" }): VNode {
  const verb = action === "pause" ? "Pause" : "Resume";
  async function run(): Promise<Result> {
    const { outcome } = await send<Paused>("POST", idPath("queues", id, `/${action}`));
    return pauseResult(action, shownId(id), outcome);
  }
  return (
    <ActionDialog
      title={`${verb} the queue`}
      action={verb}
      command={ottla(`queue ${action}`, [id])}
      run={run}
    >
      <p>
        {action === "pause"
          ? "Workers finish the jobs that they hold, and get no more. Producers can still add jobs."
          : "Workers get jobs again."}
      </p>
    </ActionDialog>
  );
}
