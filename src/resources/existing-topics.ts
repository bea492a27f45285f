/** A topic that exists when it is to be created comes from an earlier attempt, or from another client. */
import { setTimeout } from "node:timers/promises";
import { OttlaError } from "../core/model/errors.ts";
import type { Topic } from "./core/model.ts";
import { planOf } from "./core/plan.ts";
import { readCurrent } from "./read-current.ts";
import { Subjects } from "./subjects.ts";
import type { Target } from "./target.ts";

const RETRY_MS = 250;
const ATTEMPTS_COUNT = 20;

/** Throws unless the topics match their entries. */
export async function requireMatching(target: Target, topics: Topic[]): Promise<void> {
  const wanted = { topics, groups: [], users: [], acls: [], quotas: [], limits: [], subjects: [] };
  for (let attempt = 1; ; attempt++) {
    const current = await readCurrent(target, new Subjects(target, []), wanted);
    const { conflicts, steps, warnings } = planOf(wanted, current);
    const left = [...conflicts, ...warnings, ...steps.map(({ text }) => text)];
    if (left.length === 0) return;
    const isBrokerBehind = steps.some(({ action }) => action === "create-topic");
    if (!isBrokerBehind || attempt === ATTEMPTS_COUNT) {
      const message = `another client created a topic meanwhile, and it differs from its entry (${left.join("; ")})`;
      throw new OttlaError("TOPIC_ALREADY_EXISTS", message);
    }
    await setTimeout(RETRY_MS);
  }
}
