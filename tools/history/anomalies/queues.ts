/**
 * Checks share groups (KIP-932). A replaced leader may still deliver a record, and a frozen worker
 * reports a delivery late. Order is therefore judged only between deliveries whose outcome was confirmed.
 */
import type { AnomalyName, Findings } from "../findings.ts";
import { FAIL, OK } from "../outcome.ts";
import type { DrainedLine, Job, Settlement } from "../queue-tables.ts";
import { ACKNOWLEDGES, type HistoryTables } from "../tables.ts";

export interface QueueCheck {
  readonly tables: HistoryTables;
  readonly findings: Findings;
  readonly skewedClocks: boolean;
}

type Report = (name: AnomalyName, text: string, lines: readonly number[]) => void;

const NS_PER_MS = 1_000_000;

export function checkQueues(check: QueueCheck): void {
  const { tables, findings, skewedClocks } = check;
  const { drains, jobs } = tables.queues;
  for (const job of jobs.values()) {
    const report: Report = (name, text, lines) =>
      findings.add(name, () => ({
        key: job.key,
        text: `offset ${job.offset} of ${job.group} ${text}`,
        lines,
      }));
    checkValue(tables, job, report);
    checkConfirmed(job, skewedClocks, report);
    const limit = drains.findLast(({ group }) => group === job.group)?.limit;
    if (limit !== undefined) checkLimit(job, limit, report);
  }
  for (const drain of drains) checkDrained(check, drain);
}

function checkValue(tables: HistoryTables, job: Job, report: Report): void {
  const sent = tables.keys.get(job.key)?.sent;
  for (const { i, value } of job.deliveries) {
    const id = sent?.idOf.get(value) ?? -1;
    const invokedAt = sent?.invokedAt[id] ?? -1;
    const offset = sent?.offset[id] ?? -1;
    if (invokedAt === -1 || invokedAt > i || sent?.outcome[id] === FAIL) {
      report("wrong-job", `is ${value}, which was not sent`, [invokedAt, i]);
    } else if (offset !== -1 && offset !== job.offset) {
      report("wrong-job", `is ${value}, which was acknowledged at ${offset}`, [invokedAt, i]);
    }
  }
}

/** Each confirmed outcome is stored, so they form one sequence of rising delivery counts. */
function checkConfirmed(job: Job, skewedClocks: boolean, report: Report): void {
  const confirmed = job.settlements
    .filter(({ outcome }) => outcome === OK)
    .sort((left, right) => left.delivery.count - right.delivery.count);
  for (const [index, later] of confirmed.entries()) {
    const earlier = confirmed[index - 1];
    if (earlier === undefined) continue;
    const lines = [earlier, later].flatMap(linesOf);
    const { delayMs = 0, outcome, t } = earlier.invoke;
    const { count } = later.delivery;
    const waitedMs = (later.delivery.t - t) / NS_PER_MS;
    if (outcome !== "release") {
      report("finished-twice", `has a confirmed ${outcome}, and then another outcome`, lines);
    } else if (count === earlier.delivery.count || later.completedAt < earlier.invoke.i) {
      report("repeated-attempt", `has delivery ${count} twice or out of order`, lines);
    } else if (waitedMs < delayMs && !skewedClocks) {
      report("early-retry", `came back after ${waitedMs} of ${delayMs} ms`, lines);
    }
  }
  const accepted = confirmed.find(({ invoke }) => invoke.outcome === "accept");
  const [letter] = job.letters;
  if (accepted !== undefined && letter !== undefined) {
    report("accepted-and-dead", "was accepted, and has a dead letter", [
      ...linesOf(accepted),
      letter.i,
    ]);
  }
}

function checkLimit(job: Job, limit: number, report: Report): void {
  for (const { count, i } of job.deliveries) {
    if (count > limit) report("over-limit", `has delivery ${count} of ${limit}`, [i]);
  }
  if (mayHave(job, "reject")) return;
  for (const { count, i } of job.letters) {
    if (count >= limit) continue;
    report("early-dead-letter", `was given up after ${count} of ${limit} deliveries`, [i]);
  }
}

function checkDrained({ tables, findings }: QueueCheck, { group, i, keys }: DrainedLine): void {
  for (const key of keys) {
    const sent = tables.keys.get(key)?.sent;
    if (sent === undefined) continue;
    for (const [id, offset] of sent.offset.entries()) {
      const completedAt = sent.completedAt[id] as number;
      if (offset === -1 || sent.acks[id] !== ACKNOWLEDGES || completedAt > i) continue;
      const job = tables.queues.find(group, key, offset);
      if (job !== undefined && (job.letters.length > 0 || mayHave(job, "accept"))) continue;
      findings.add("lost-job", () => ({
        key,
        text: `${group} neither accepted nor dead-lettered ${sent.names[id]} at offset ${offset}`,
        lines: [completedAt, i],
      }));
    }
  }
}

function mayHave({ settlements }: Job, wanted: "accept" | "reject"): boolean {
  return settlements.some(({ invoke, outcome }) => invoke.outcome === wanted && outcome !== FAIL);
}

function linesOf({ completedAt, delivery, invoke }: Settlement): number[] {
  return [delivery.i, invoke.i, completedAt];
}
