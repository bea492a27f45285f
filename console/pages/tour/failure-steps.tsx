/** The steps that kill a leader and restart it. */
import type { VNode } from "preact";
import type { Failover } from "../../../src/cli/dev/tour/contract.ts";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { SHELL } from "../../lib/command-line.ts";
import { count, number } from "../../lib/format.ts";
import { Button } from "../../ui/button.tsx";
import { Notice } from "../../ui/status.tsx";
import { TOUR } from "./lessons.ts";
import { Lines, Step, type StepProps, useAction } from "./step.tsx";

const BROKERS_MIN = 3;

export function FailoverStep(props: StepProps): VNode {
  const { tour, frame } = props;
  const action = useAction();
  const leader = tour.brokers.find(({ id }) => id === frame?.rows[0]?.leader);
  const down = tour.brokers.find(({ pid }) => pid === null);
  const isTooSmall = tour.brokers.length < BROKERS_MIN;
  let hint = "The election, the gap and the check appear here.";
  if (down) hint = `Broker ${down.id} is down. The next step restarts it.`;
  if (isTooSmall)
    hint = `This step needs ${BROKERS_MIN} brokers. Start ottla dev without --brokers.`;
  if (action.busy) hint = "A producer is writing to partition 0. Watch its leader below.";
  const pid = down ? undefined : leader?.pid;
  return (
    <Step
      {...props}
      lesson={TOUR.failover}
      controls={
        <Button
          kind="danger"
          icon="warn"
          label={action.busy ? "Writing and killing…" : "Kill the leader of partition 0"}
          disabled={!action.busy && (isTooSmall || down !== undefined)}
          onClick={() => action.run(() => send("POST", "/tour/kill-leader"))}
        />
      }
      command={`${SHELL === "posix" ? "kill -9" : "taskkill /F /PID"} ${pid ?? "PID"}`}
      action={action}
      hint={hint}
    >
      {tour.failover && !action.busy && <Outcome failover={tour.failover} />}
    </Step>
  );
}

function Outcome({ failover }: { failover: Failover }): VNode {
  const { acknowledgedAtMs: times, killed, elected, missingCount } = failover;
  const [first = 0, last = 0] = [times[0], times.at(-1)];
  const x = (atMs: number): string => `${(100 * (atMs - first)) / (last - first)}%`;
  const gap = `${number(failover.gapMs)} ms`;
  return (
    <>
      <svg
        class="tour-acks"
        role="img"
        aria-label={`Acknowledgements over time, with a gap of ${gap}`}
      >
        {times.map((atMs, index) => (
          <line key={index} x1={x(atMs)} x2={x(atMs)} y1="20" y2="42" />
        ))}
        <line class="tour-kill" x1={x(0)} x2={x(0)} y1="2" y2="46" />
        <text x={x(0)} dx="6" y="12">
          kill -9
        </text>
        <text y="60">
          One line per acknowledgement, over {((last - first) / 1000).toFixed(1)} s
        </text>
      </svg>
      <Lines
        lines={[
          ["Killed", `Broker ${killed.broker}, the leader in epoch ${killed.leaderEpoch}.`],
          ["Elected", `Broker ${elected.broker}, in epoch ${elected.leaderEpoch}.`],
          [gap, "The longest gap between two acknowledgements."],
        ]}
      />
      <Notice tone={missingCount === 0 ? "good" : "bad"}>
        <strong>{count(missingCount, "acknowledged record")} lost.</strong> Read back:{" "}
        {failover.foundCount} of {times.length}. Duplicates: {failover.duplicatesCount}.
      </Notice>
    </>
  );
}

export function RecoveryStep(props: StepProps): VNode {
  const { tour, frame } = props;
  const action = useAction();
  const down = tour.brokers.find(({ pid }) => pid === null);
  const id = down?.id ?? tour.failover?.killed.broker;
  const rows = frame?.rows.filter(({ replicas }) => replicas.some((each) => each.brokerId === id));
  const isBack = !down && rows?.every(({ isr }) => isr.includes(id ?? -1));
  return (
    <Step
      {...props}
      lesson={TOUR.recovery}
      controls={
        <Button
          kind="primary"
          icon="refresh"
          label={down ? `Restart broker ${down.id}` : "Every broker is running"}
          disabled={down === undefined}
          onClick={() => action.run(() => send("POST", "/tour/restart"))}
        />
      }
      command={ottla("topic describe", [tour.topic])}
      action={action}
      hint="No broker has been killed. The previous step kills one."
    >
      {id !== undefined && rows && (
        <>
          <Lines
            lines={rows.map(({ partition, isr, replicas }) => {
              const end = replicas.find(({ brokerId }) => brokerId === id)?.end ?? null;
              const progress = isr.includes(id) ? "is in sync" : "is catching up";
              const state = end === null ? "is offline" : `${progress}, at offset ${number(end)}`;
              return [`Partition ${partition}`, `Broker ${id} ${state}.`];
            })}
          />
          {isBack && (
            <Notice tone="good">
              <strong>Broker {id} is back in sync.</strong> That completes the tour.
            </Notice>
          )}
        </>
      )}
    </Step>
  );
}
