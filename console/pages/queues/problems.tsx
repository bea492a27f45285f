/** A queue's state in a word, and its problems in full. */
import type { VNode } from "preact";
import { type QueueHealth, queueState } from "../../../src/core/queue/queue-state.ts";
import type { QueueProblem } from "../../lib/contract.ts";
import { printable } from "../../lib/format.ts";
import { Badge, Notice, type Tone } from "../../ui/status.tsx";

const STATES: Readonly<Record<ReturnType<typeof queueState>, readonly [string, Tone]>> = {
  paused: ["Paused", "warn"],
  stuck: ["Stuck", "bad"],
  failing: ["Failing", "bad"],
  "lost-jobs": ["Lost jobs", "bad"],
  unknown: ["Unknown", "neutral"],
  warning: ["Warning", "warn"],
  "no-workers": ["No workers", "neutral"],
  running: ["Running", "good"],
};

export function QueueState({ queue }: { queue: QueueHealth }): VNode {
  const [label, tone] = STATES[queueState(queue)];
  return (
    <Badge tone={tone} dot>
      {label}
    </Badge>
  );
}

export function Problems({ problems }: { problems: readonly QueueProblem[] }): VNode {
  return (
    <>
      {problems.map(({ message, reason, remedy, stuck, topic }) => (
        <Notice
          key={`${reason} ${topic}`}
          tone={(stuck && reason !== "paused") || reason === "jobs-failing" ? "bad" : "warn"}
        >
          <strong>{printable(message)}</strong> {remedy}
        </Notice>
      ))}
    </>
  );
}
