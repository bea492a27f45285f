import { type Progress, progressStamp } from "../core/time/stamps.ts";
import type { OutputRecord } from "../plan.ts";

/** The last records of a transaction: one for each partition, which all its writing tasks share. */
export function progressRecords(
  all: readonly Progress[],
  tasksOf: (topic: string) => number,
  wallMs: number,
): OutputRecord[] {
  return [...new Set(all.map(({ topic }) => topic))].flatMap((topic) => {
    const headers = [progressStamp(all.filter((each) => each.topic === topic))];
    const record = { topic, key: null, value: null, timestamp: Math.floor(wallMs), headers };
    return Array.from({ length: tasksOf(topic) }, (_, partition) => ({ partition, ...record }));
  });
}
