/** A queue's state in one word, for the command and the console alike. */
import type { QueueProblem } from "../model/queue-problems.ts";

export type QueueState =
  "paused" | "stuck" | "failing" | "lost-jobs" | "unknown" | "warning" | "no-workers" | "running";

export interface QueueHealth {
  readonly workers: number | null;
  readonly problems: readonly QueueProblem[] | null;
}

/** "running" needs a worker, and a diagnosis that has found nothing. */
export function queueState({ problems, workers }: QueueHealth): QueueState {
  if (problems === null) return "unknown";
  const has = (wanted: string): boolean => problems.some(({ reason }) => reason === wanted);
  if (has("paused")) return "paused";
  if (problems.some(({ stuck }) => stuck)) return "stuck";
  if (has("jobs-failing")) return "failing";
  if (has("jobs-lost")) return "lost-jobs";
  if (workers === null || has("topics-hidden")) return "unknown";
  if (problems.some(({ reason }) => reason !== "dead-letters-hidden")) return "warning";
  return workers === 0 ? "no-workers" : "running";
}
