/** The members of the controller quorum, and the dialog that changes its voters. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ask, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { type ClusterState, isRestricted } from "../../lib/cluster-state.ts";
import type { VotersResult } from "../../lib/contract.ts";
import { duration, number } from "../../lib/format.ts";
import { useResource } from "../../lib/resource.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { href, param, setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { Empty } from "../../ui/states.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { useWhyNotAlter } from "./alter.ts";

export function Quorum({ cluster }: { cluster: ClusterState }): VNode {
  const { brokers, controllerId, quorum, metadataVersion } = cluster;
  const unavailable = useWhyNotAlter();
  if (isRestricted({ controllerId, quorum })) {
    return (
      <Card title="Controller quorum">
        <Empty icon="access" title={`The active controller is node ${controllerId}`}>
          To see the voters, you need Describe on the cluster.
        </Empty>
      </Card>
    );
  }
  if (quorum === null) {
    return (
      <Card title="Controller quorum">
        <Empty icon="warn" tone="bad" title="No active controller">
          Topics and partition leaders cannot change until a majority of the voters is up.
        </Empty>
      </Card>
    );
  }
  const rows = [
    ...quorum.voters.map((voter) => ({
      ...voter,
      role: voter.id === quorum.leaderId ? "Leader" : "Follower",
    })),
    ...quorum.observers.map((observer) => ({ ...observer, role: "Observer" })),
  ];
  return (
    <Card
      title="Controller quorum"
      aside={
        <>
          <span>{`Epoch ${number(quorum.term)} · High watermark ${number(quorum.commitIndex)} · metadata.version ${metadataVersion}`}</span>
          <Button
            label="Change voters"
            unavailable={unavailable}
            onClick={() => setParams({ dialog: "voters" })}
          />
        </>
      }
    >
      <Table
        label="Members of the quorum"
        rows={rows}
        rowKey={({ id, directoryId }) => `${id} ${directoryId}`}
        columns={[
          {
            title: "Node",
            sort: (row) => row.id,
            cell: ({ id }) =>
              brokers.some((each) => each.id === id) ? (
                <a href={href(["brokers", String(id)])}>Broker {id}</a>
              ) : (
                `Node ${id}`
              ),
          },
          {
            title: "Role",
            sort: (row) => row.role,
            whole: true,
            cell: ({ role }) => <Badge tone={role === "Leader" ? "info" : "neutral"}>{role}</Badge>,
          },
          {
            title: "Directory id",
            wideOnly: true,
            cell: ({ directoryId }) => <span class="mono soft">{directoryId}</span>,
          },
          {
            title: "Log end offset",
            sort: (row) => row.matchIndex,
            number: true,
            wideOnly: true,
            cell: ({ matchIndex }) => number(matchIndex),
          },
          {
            title: "Lag",
            sort: (row) => row.lag,
            number: true,
            wideOnly: true,
            cell: ({ lag }) => number(lag),
          },
          {
            title: "Last contact",
            sort: (row) => row.lastContactMs,
            number: true,
            cell: ({ lastContactMs: ms }) => (ms < 0 ? "Never" : `${duration(ms)} ago`),
          },
        ]}
      />
      {param("dialog") === "voters" && <VotersDialog cluster={cluster} />}
    </Card>
  );
}

function VotersDialog({ cluster }: { cluster: ClusterState }): VNode {
  const current = cluster.quorum?.voters.map(({ id }) => id) ?? [];
  const [voterIds, setVoterIds] = useState(current);
  const nodes = [...cluster.brokers, ...cluster.controllers];
  const ids = [...new Set([...current, ...nodes.map(({ id }) => id)])].sort((a, b) => a - b);
  const chosen = ids.filter((id) => voterIds.includes(id));
  const check = useResource(
    `voters ${chosen}`,
    () => ask<VotersResult>("/cluster/voters", { voterIds: chosen }),
    { everyMs: Infinity },
  );
  const plan = check.error === undefined ? check.value : undefined;
  async function run(confirm: boolean): Promise<Result> {
    const body = { voterIds: chosen, expectedIds: plan?.from, execute: true, confirm };
    const { from, to } = await send<VotersResult>("POST", "/cluster/voters", body);
    return from.join() === to.join()
      ? nothingToDo(`The voters are ${to.join(", ")} already.`)
      : done(`The voters are changing to ${to.join(", ")}.`);
  }
  return (
    <ActionDialog
      title="Change the voters"
      action="Change"
      disabled={plan?.to.join() !== chosen.join() || plan.from.join() === chosen.join()}
      command={ottla("cluster voters", [chosen.join()], { execute: true })}
      run={run}
    >
      <p>No node restarts. A new voter catches up before it votes.</p>
      {plan && <p>{`Voters: ${plan.from.join(", ")} → ${plan.to.join(", ")}`}</p>}
      <div class="row">
        {ids.map((id) => (
          <Checkbox
            key={id}
            label={`Node ${id}, ${nodes.find((node) => node.id === id)?.machine ?? "not registered"}`}
            value={chosen.includes(id)}
            onChange={(isOn) =>
              setVoterIds(isOn ? [...chosen, id] : chosen.filter((other) => other !== id))
            }
          />
        ))}
      </div>
      {check.error && (
        <Notice tone="bad">
          {chosen.length > 0 ? check.error.message : "Choose at least one voter."}
        </Notice>
      )}
      {plan?.warnings.map((sentence) => (
        <Notice key={sentence} tone="warn">
          {sentence}
        </Notice>
      ))}
    </ActionDialog>
  );
}
