/** A queue's state in a word, and its problems in full. */
import type { VNode } from "preact";
import type { QueueProblem } from "../../lib/contract.ts";
import { printable } from "../../lib/format.ts";
import { Badge, Notice, type Tone } from "../../ui/status.tsx";

interface Health {
  readonly workers: number;
  readonly problems: readonly QueueProblem[] | null;
}

export function stateOf({ problems, workers }: Health): readonly [string, Tone] {
  if (problems === null) return ["Unknown", "neutral"];
  const has = (wanted: string): boolean => problems.some(({ reason }) => reason === wanted);
  if (has("paused")) return ["Paused", "warn"];
  if (problems.some(({ stuck }) => stuck)) return ["Stuck", "bad"];
  if (has("jobs-lost")) return ["Lost jobs", "bad"];
  if (problems.length > 0) return ["Warning", "warn"];
  return workers === 0 ? ["No workers", "neutral"] : ["Running", "good"];
}

export function QueueState({ queue }: { queue: Health }): VNode {
  const [label, tone] = stateOf(queue);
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
        <Notice key={`${reason} ${topic}`} tone={stuck && reason !== "paused" ? "bad" : "warn"}>
          <strong>{printable(message)}</strong> {remedy}
        </Notice>
      ))}
    </>
  );
}
