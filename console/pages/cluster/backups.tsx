/** The last backup and the schedule, and the action that starts a backup. */

import type { VNode } from "preact";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { ClusterState } from "../../lib/cluster-state.ts";
import type { BackupStart, BackupStatus } from "../../lib/contract.ts";
import { count, dateTime, duration, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { useRights } from "../../lib/rights.ts";
import { param, setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Card, Facts } from "../../ui/layout.tsx";
import { Failure, Withheld } from "../../ui/states.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import { useWhyNotAlter } from "./alter.ts";
import { AsOf } from "./stale.tsx";

const timeOf = (ms: number): string => dateTime(ms).slice(0, 19);

export function Backups({ cluster }: { cluster: ClusterState }): VNode | null {
  const { isKnown, may } = useRights("cluster");
  if (may("describe")) return <Status cluster={cluster} />;
  return isKnown ? (
    <Card title="Backups">
      <Withheld what="the backups" />
    </Card>
  ) : null;
}

function Status({ cluster }: { cluster: ClusterState }): VNode | null {
  const { value: status, error, stale, reload } = useApi<BackupStatus>("/backups");
  const whyNot = useWhyNotAlter();
  if (status === undefined) {
    return error ? (
      <Card title="Backups">
        <Failure error={error} retry={reload} />
      </Card>
    ) : null;
  }
  if (status.storeUrl === null) {
    return (
      <Card title="Backups" padded>
        <p class="soft">
          This cluster makes no backups. Set <code>remote.log.storage.url</code> on every broker to
          an S3 bucket or a shared directory.
        </p>
      </Card>
    );
  }
  const { storeUrl, intervalMs, retentionMs, running, last, failure, late } = status;
  const aside = (
    <>
      <AsOf cluster={cluster} />
      {running !== null && <Badge>Running since {timeOf(running.startedMs).slice(11)}</Badge>}
      <Button
        label="Back up now"
        compact
        unavailable={whyNot ?? (running === null ? undefined : "A backup is running.")}
        onClick={() => setParams({ dialog: "backup" })}
      />
    </>
  );
  return (
    <Card title="Backups" aside={aside} padded>
      {stale && <Notice tone="warn">These figures may be out of date: {error?.message}</Notice>}
      {late && (
        <Notice tone="warn">Backups are late: the schedule has made no complete one.</Notice>
      )}
      {failure !== null && (
        <Notice tone="bad">
          The backup of {timeOf(failure.atMs)} failed: {failure.message}
        </Notice>
      )}
      {last?.incomplete && (
        <Notice tone="warn">The last backup is incomplete: {last.incomplete}</Notice>
      )}
      <Facts
        facts={{
          "Last backup":
            last === null
              ? "None yet"
              : `${timeOf(last.createdMs)}, ${count(last.topicsCount, "topic")}, ${size(last.sizeBytes)}`,
          Schedule: intervalMs === 0 ? "None" : `Every ${duration(intervalMs)}`,
          "Kept for": retentionMs < 0 ? "Unlimited" : duration(retentionMs),
          Store: <span class="mono">{storeUrl}</span>,
        }}
      />
      {param("dialog") === "backup" && <BackupDialog />}
    </Card>
  );
}

function BackupDialog(): VNode {
  async function run(): Promise<Result> {
    const { started } = await send<BackupStart>("POST", "/backups", {});
    return started === false
      ? nothingToDo(
          "A backup was running already, so no other was started. It may lack the latest records.",
        )
      : done("Started a backup.");
  }
  return (
    <ActionDialog title="Back up now" action="Start" command={ottla("backup create")} run={run}>
      <p>The backup uploads what the store does not have yet. Clients keep running.</p>
    </ActionDialog>
  );
}
