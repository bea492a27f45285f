/** The current or last reassignment job, with the dialogs that throttle and cancel it. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Job, JobStatus } from "../../lib/contract.ts";
import { duration, number, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { param, setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Card } from "../../ui/layout.tsx";
import { Badge, Notice, type Tone } from "../../ui/status.tsx";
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
  if (job == null) return null;
  const { bytesMoved, bytesTotal, movesDone, movesTotal, state } = job;
  const [label, tone] = STATES[state];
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
    <Card title={title} aside={<Badge tone={tone}>{label}</Badge>} padded>
      {running && (
        <progress
          aria-label="Progress"
          value={bytesTotal > 0 ? bytesMoved / bytesTotal : movesDone / Math.max(1, movesTotal)}
        />
      )}
      <div class="row">
        <p class="grow soft">{figures.filter(Boolean).join(" · ")}</p>
        {running && (
          <Button label="Change throttle" onClick={() => setParams({ dialog: "throttle" })} />
        )}
        {(running || state === "drained") && (
          <Button label="Cancel job" onClick={() => setParams({ dialog: "cancel" })} />
        )}
      </div>
      {job.message !== "" && (
        <Notice tone={state === "drained" ? "info" : "warn"}>{job.message}</Notice>
      )}
      {stale && <Notice tone="warn">These figures may be out of date: {error?.message}</Notice>}
      {param("dialog") === "throttle" && <ChangeThrottle job={job} />}
      {param("dialog") === "cancel" && <CancelJob />}
    </Card>
  );
}

function ChangeThrottle({ job: { throttleBytesPerSecond: current } }: { job: Job }): VNode {
  const [throttle, setThrottle] = useState(current === null ? "" : `${Math.ceil(current / MIB)}`);
  async function run(): Promise<string> {
    const throttleBytesPerSecond = throttle === "" ? null : Number(throttle) * MIB;
    await send("PATCH", "/reassignment", { throttleBytesPerSecond });
    return throttle === "" ? "Removed the throttle." : "Changed the throttle.";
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

function CancelJob(): VNode {
  async function run(): Promise<string> {
    await send("DELETE", "/reassignment");
    return "The job is stopping.";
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
    </ActionDialog>
  );
}
