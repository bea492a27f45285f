import { count } from "../../core/base/text.ts";
import {
  about,
  type Current,
  type CurrentTopic,
  type Plan,
  type Policy,
  type Topic,
} from "./model.ts";
import { withUnit } from "./quantities.ts";
import { settingsSteps } from "./settings.ts";

export function planTopic(plan: Plan, entry: Topic, current: Current, policy: Policy): void {
  const { absent, id, name } = entry;
  const found = current.topics.get(name);
  const settings = current.settings.topic.get(name);
  if (found === undefined || settings === undefined) {
    if (!absent)
      plan.steps.push({ action: "create-topic", entry, item: entry, text: creation(entry) });
  } else if (found.isMirror) {
    plan.warnings.push(about(entry, "it is a mirror, so it is left as it is until it is promoted"));
  } else if (absent) {
    const text = `delete ${id} and its records`;
    plan.steps.push({ action: "delete-topic", entry, item: entry, text, needs: "delete" });
  } else {
    planPartitions(plan, entry, found.partitions.length);
    compareReplicas(plan, entry, found);
    plan.steps.push(...settingsSteps("topic", entry, settings, policy));
  }
}

/** For the topics that ask for tiering, where no step can start it. */
export function tieringWarnings(topics: readonly Topic[], current: Current): string[] {
  const key = "remote.storage.enable";
  const message =
    "it is not tiered, because the cluster could not tier when that was set; apply the file again once the cluster has an object store and runs 0.5.0 or later";
  return topics.flatMap((entry) => {
    const settings = current.settings.topic.get(entry.name);
    const staysDormant = settings?.isDormant && key in settings.own;
    return staysDormant && entry.configs?.[key] === "true" ? [about(entry, message)] : [];
  });
}

function creation({ configs, id, partitions, replicationFactor }: Topic): string {
  const values = Object.entries({ partitions, replicationFactor, ...configs }).flatMap(
    ([key, value]) => (value === undefined ? [] : [`${key} ${withUnit(key, value)}`]),
  );
  return values.length === 0 ? `create ${id}` : `create ${id}: ${values.join(", ")}`;
}

function planPartitions(plan: Plan, entry: Topic, now: number): void {
  const { id, name, partitions = now } = entry;
  if (partitions > now) {
    const text = `change ${id}: partitions ${now} -> ${partitions}`;
    const item = { topic: name, partitions };
    plan.steps.push({ action: "add-partitions", entry, item, text, needs: "more-partitions" });
  } else if (partitions < now) {
    const message = `partitions is ${partitions}, but the topic has ${now}, and partitions cannot be removed; write ${now}`;
    plan.conflicts.push(about(entry, message, "partitions"));
  }
}

/** A partition that is being moved has extra replicas. */
export function replicationFactorOf({ partitions }: CurrentTopic): number {
  return Math.min(...partitions.map(({ replicas }) => replicas.length));
}

function compareReplicas(plan: Plan, entry: Topic, found: CurrentTopic): void {
  const now = replicationFactorOf(found);
  const { replicationFactor = now } = entry;
  if (replicationFactor === now) return;
  // Listing reassignments needs a right on the cluster, but every move has a replica outside the ISR.
  const mayBeMoving = found.partitions.every(({ isr, replicas }) => isr.length < replicas.length);
  const fact = `replicationFactor is ${replicationFactor}, but the topic has ${count(now, "replica")}`;
  if (mayBeMoving && replicationFactor < now) {
    plan.warnings.push(about(entry, `${fact}, which may be moving`, "replicationFactor"));
  } else {
    const advice = `write ${now}, or change them with: ottla partition reassign`;
    plan.conflicts.push(about(entry, `${fact}; ${advice}`, "replicationFactor"));
  }
}
