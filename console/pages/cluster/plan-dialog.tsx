/** The dialog that shows the plan of a rebalance or a decommission, and starts it. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { countMoves, whyNoMoves } from "../../../src/api/services/inspect/plan-wording.ts";
import { ask, path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { BrokerState } from "../../lib/cluster-state.ts";
import type { Plan, PlanResult } from "../../lib/contract.ts";
import { number, size } from "../../lib/format.ts";
import { useResource } from "../../lib/resource.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { href, navigate } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { useWhyNotAlter } from "./alter.ts";

export const MIB = 2 ** 20;

export function ThrottleField(props: { value: string; onChange: (value: string) => void }): VNode {
  return (
    <TextField
      {...props}
      label="Throttle (MiB/s)"
      min={1}
      placeholder="No limit"
      hint="For each broker. It must exceed the write rate of the moving partitions."
    />
  );
}

/** Without `broker` it is a rebalance. */
export function PlanDialog({ broker }: { broker?: BrokerState }): VNode {
  const [throttle, setThrottle] = useState("");
  const [allowFewerRacks, setAllowFewerRacks] = useState(false);
  const [isWhole, setIsWhole] = useState(false);
  const drains = broker !== undefined;
  const [kind, name] = isWhole ? ["machine", broker?.machine] : ["broker", broker?.id];
  const target =
    name === undefined ? "/cluster/rebalance" : path`/${`${kind}s`}/${name}/decommission`;
  const request = drains ? { allowFewerRacks } : {};
  const preview = useResource(
    `${target} ${allowFewerRacks}`,
    () => ask<PlanResult>(target, request),
    { everyMs: Infinity },
  );
  const plan = preview.value?.plan;
  const whyNot = useWhyNotAlter();
  async function run(): Promise<Result> {
    const throttleBytesPerSecond = throttle === "" ? undefined : Number(throttle) * MIB;
    const body = { ...request, plan, execute: true, throttleBytesPerSecond };
    const { job } = await send<PlanResult>("POST", target, body);
    if (drains) return done(`Started to decommission ${kind} ${name}.`);
    if (!job?.movesTotal) return nothingToDo("The planned changes have been made in the meantime.");
    return done("Started the rebalance.");
  }
  return (
    <ActionDialog
      kind="wide"
      title={drains ? `Decommission ${kind} ${name}` : "Rebalance the cluster"}
      action={drains ? "Decommission" : "Rebalance"}
      danger={drains}
      disabled={
        whyNot !== undefined ||
        !plan ||
        plan.refusals.length > 0 ||
        (!drains && plan.moves.length === 0)
      }
      command={ottla(drains ? "cluster decommission" : "cluster rebalance", [], {
        [isWhole ? "machine" : "id"]: name,
        "allow-fewer-racks": allowFewerRacks,
        throttle: throttle !== "" && `${throttle}MiB`,
        execute: true,
      })}
      run={run}
      onDone={() => navigate(href(["brokers"]), { replace: true })}
    >
      {drains && (
        <Checkbox
          label={`All nodes of machine ${broker.machine}`}
          value={isWhole}
          onChange={setIsWhole}
        />
      )}
      <Loaded resource={preview}>{(result) => <Preview plan={result.plan} />}</Loaded>
      {whyNot && <Notice tone="info">You cannot start this plan. {whyNot}</Notice>}
      <ThrottleField value={throttle} onChange={setThrottle} />
      {drains && plan?.brokers.some(({ rack }) => rack !== null) !== false && (
        <Checkbox
          label="Accept partitions on fewer racks"
          value={allowFewerRacks}
          onChange={setAllowFewerRacks}
        />
      )}
    </ActionDialog>
  );
}

function Preview({ plan }: { plan: Plan }): VNode {
  const { brokers, bytes, leaving, moves, refusals, voters, warnings } = plan;
  if (refusals.length > 0) {
    return (
      <Notice tone="bad">
        <strong>The plan is refused.</strong>
        <ul>
          {refusals.map((sentence) => (
            <li key={sentence}>{sentence}</li>
          ))}
        </ul>
      </Notice>
    );
  }
  const column = (title: string, key: "replicas" | "leaders" | "bytes", format = number) => ({
    title,
    number: true,
    wideOnly: key === "bytes",
    cell: (broker: Plan["brokers"][number]) => {
      const [before, after] = [format(broker.before[key]), format(broker.after[key])];
      return before === after ? before : `${before} → ${after}`;
    },
  });
  return (
    <>
      <p>
        {moves.length === 0 ? whyNoMoves(plan) : `${countMoves(moves)}, ${size(bytes)} to copy.`}
      </p>
      {leaving && <p>{`Leaving nodes: ${leaving.brokerIds.join(", ")}`}</p>}
      {voters && <p>{`Voters: ${voters.from.join(", ")} → ${voters.to.join(", ")}`}</p>}
      {voters && (
        <p class="soft">The voters change at the start, and cancelling does not undo that.</p>
      )}
      {warnings.map((sentence) => (
        <Notice key={sentence} tone="warn">
          {sentence}
        </Notice>
      ))}
      <Table
        label="Brokers before and after"
        rows={brokers}
        rowKey={({ id }) => id}
        columns={[
          { title: "Broker", whole: true, cell: ({ id }) => id },
          column("Replicas", "replicas"),
          column("Leaders", "leaders"),
          column("Size", "bytes", size),
        ]}
      />
    </>
  );
}
