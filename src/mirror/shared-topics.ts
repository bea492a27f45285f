/**
 * Brokers create `__scheduled` and `_schemas` on demand, so the target may have them before the mirror
 * does. An empty one is demoted, and the next survey attaches it like any other demoted topic.
 */
import { SCHEDULED_TOPIC } from "../core/model/internal-topics.ts";
import { SHARED_TOPICS } from "./core/options.ts";
import type { Step, TopicPair } from "./core/plan.ts";
import { mirrorLogs, type TargetContext } from "./requests.ts";

const LOGS_MS = 10_000;

/** The step for a shared topic that has no mirror yet. Changes nothing. */
export async function firstStep(
  { target }: TargetContext,
  { name, source }: TopicPair,
): Promise<Step> {
  const refused = (problem: string): Step => ({
    action: "refused",
    reason: `${problem}, or leave out ${SHARED_TOPICS.get(name)}`,
  });
  if (name === SCHEDULED_TOPIC && !source!.isInternal)
    return refused(
      "the source's is an ordinary topic, without scheduled records; use an Ottla source",
    );
  const own = (await target.listTopics()).find((topic) => topic.name === name);
  if (own === undefined) return { action: "create" };
  const ends = await target.endOffsets(name);
  const deletion = `delete it with \`ottla topic delete ${name} --internal\``;
  if (ends.some((end) => end > 0)) {
    const noun = name === SCHEDULED_TOPIC ? "schedule" : "schema";
    return refused(
      `this cluster has used its own; if \`ottla ${noun} list\` shows nothing that you need, ${deletion}`,
    );
  }
  const { length } = source!.partitions;
  if (ends.length === length) return { action: "reuse", topicId: own.topicId };
  return refused(
    `it is empty here, but its partition count is ${ends.length} and the source's is ${length}; ${deletion}`,
  );
}

/** A topic that got a record after the check is made writable again. */
export async function demoteUnused(context: TargetContext, steps: readonly Step[]): Promise<void> {
  const { target } = context;
  for (const step of steps) {
    if (step.action !== "reuse") continue;
    const topicIds = [step.topicId];
    await target.ask("switch-mirrors", { action: "demote", topicIds });
    const { mirrors } = await target.ask("describe-mirrors", {});
    const demoted = mirrors.filter(
      ({ state, topicId }) => topicId === step.topicId && state === "demoted",
    );
    const [logs = []] = (await mirrorLogs(context, demoted, LOGS_MS)).values();
    if (logs.every(({ endOffset }) => endOffset === 0)) continue;
    // The records may be those of another copier, which has attached the topic meanwhile.
    const latest = (await target.ask("describe-mirrors", {})).mirrors.find(
      ({ topicId }) => topicId === step.topicId,
    );
    if (latest?.state === "demoted")
      await target.ask("switch-mirrors", { action: "failover", topicIds });
  }
}
