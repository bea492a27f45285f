/** The current or last reassignment job, with the dialogs that throttle and cancel it. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Job, JobChange, JobStatus } from "../../lib/contract.ts";
import { duration, number, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { param, setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Card } from "../../ui/layout.tsx";
import { Badge, Notice, Outdated, type Tone } from "../../ui/status.tsx";
import { useWhyNotAlter } from "./alter.ts";
import { MIB, ThrottleField } from "./plan-dialog.tsx";

const REFRESH_MS = 1000;
const STATES: Readonly<Record<Job["state"], readonly [string, Tone]>> = {
  running: ["Running", "info"],
  cancelling: ["Cancelling", "warn"],
  drained: ["Drained", "good"],
  completed: ["Completed", "good"],
  cancelled: ["Cancelled", "neutral"],
  failed: ["Failed", "bad"],
};

export function JobCard(): VNode | null {
  const { value, error, stale } = useApi<JobStatus>("/reassignment", {}, REFRESH_MS);
  const job = value?.job;
  const unavailable = useWhyNotAlter();
  if (value === undefined && stale) {
    return (
      <Notice tone="warn">It is unknown whether partitions are moving: {error?.message}</Notice>
    );
  }
  if (job == null) return null;
  const { bytesMoved, bytesTotal, movesDone, movesTotal, state } = job;
  const isPartial = state === "completed" && job.kind !== "decommission" && job.movesSkipped > 0;
  const [label, tone] = isPartial ? (["Partly done", "warn"] as const) : STATES[state];
  const running = state === "running";
  const title = {
    rebalance: "Rebalance",
    repair: "Automatic repair",
    reassign: "Reassignment",
    decommission: `Decommission of ${job.leaving ? `machine ${job.leaving.machine}` : `broker ${job.brokerId}`}`,
  }[job.kind];
  const timeLeft = job.timeLeftMs ? `${duration(Math.max(1000, job.timeLeftMs))} left` : false;
  const figures = [
    `${number(movesDone)} of ${number(movesTotal)} moves`,
    job.movesSkipped > 0 && `${number(job.movesSkipped)} skipped`,
    `${size(bytesMoved)} of ${size(bytesTotal)}`,
    running ? timeLeft : `took ${duration(job.elapsedMs)}`,
    running && job.throttleBytesPerSecond && `throttle ${size(job.throttleBytesPerSecond)}/s`,
  ];
  return (
    <Card
      title={title}
      aside={
        <Outdated value={error !== undefined}>
          <Badge tone={tone}>{label}</Badge>
        </Outdated>
      }
      padded
    >
      {running && (
        <progress
          aria-label="Progress"
          value={bytesTotal > 0 ? bytesMoved / bytesTotal : movesDone / Math.max(1, movesTotal)}
        />
      )}
      <div class="row">
        <p class="grow soft">{figures.filter(Boolean).join(" · ")}</p>
        {running && (
          <Button
            label="Change throttle"
            unavailable={unavailable}
            onClick={() => setParams({ dialog: "throttle" })}
          />
        )}
        {(running || state === "drained") && (
          <Button
            label="Cancel job"
            unavailable={unavailable}
            onClick={() => setParams({ dialog: "cancel" })}
          />
        )}
      </div>
      {job.message !== "" && (
        <Notice tone={state === "drained" ? "info" : "warn"}>{job.message}</Notice>
      )}
      {stale && <Notice tone="warn">These figures may be out of date: {error?.message}</Notice>}
      {param("dialog") === "throttle" && <ChangeThrottle job={job} />}
      {param("dialog") === "cancel" && <CancelJob job={job} />}
    </Card>
  );
}

/** The job for which a dialog was opened. The broker refuses the change if another has replaced it. */
function useShownJob(latest: Job): { job: Job; target: string } {
  const [job] = useState(latest);
  return { job, target: path`/reassignment?id=${job.id}` };
}

function ChangeThrottle(props: { job: Job }): VNode {
  const { job, target } = useShownJob(props.job);
  const current = job.throttleBytesPerSecond;
  const [throttle, setThrottle] = useState(current === null ? "" : `${Math.ceil(current / MIB)}`);
  async function run(): Promise<Result> {
    const throttleBytesPerSecond = throttle === "" ? null : Number(throttle) * MIB;
    const { changed } = await send<JobChange>("PATCH", target, { throttleBytesPerSecond });
    if (changed === false) return nothingToDo("The throttle is as it was.");
    return done(throttle === "" ? "Removed the throttle." : "Changed the throttle.");
  }
  return (
    <ActionDialog
      title="Change the throttle"
      action="Save"
      command={ottla("partition reassign throttle", [throttle === "" ? "none" : `${throttle}MiB`])}
      run={run}
    >
      <ThrottleField value={throttle} onChange={setThrottle} />
    </ActionDialog>
  );
}

function CancelJob(props: { job: Job }): VNode {
  const { job, target } = useShownJob(props.job);
  async function run(): Promise<Result> {
    const { changed } = await send<JobChange>("DELETE", target);
    return changed === false
      ? nothingToDo("The job was cancelled already.")
      : done("The job is stopping.");
  }
  return (
    <ActionDialog
      title="Cancel the job"
      action="Stop the job"
      danger
      command={ottla("partition reassign cancel")}
      run={run}
    >
      <p>Partitions that are moving return to their old replicas. Finished moves stay.</p>
      {job.kind === "decommission" && (
        <p>If the decommission has given a vote to another node, that node keeps it.</p>
      )}
    </ActionDialog>
  );
}
