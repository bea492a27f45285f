import { withUnit } from "../../core/base/quantities.ts";
import { count } from "../../core/base/text.ts";
import { valueWarnings } from "../../core/config/warnings.ts";
import { about, type Current, type Plan, type Policy, type Topic } from "./model.ts";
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
    const text = `delete ${id} with its records, its schedules and its groups' offsets`;
    plan.steps.push({ action: "delete-topic", entry, item: entry, text, needs: "delete" });
  } else {
    planPartitions(plan, entry, found.partitionsCount);
    compareReplicas(plan, entry, found.replicationFactor);
    plan.steps.push(...settingsSteps("topic", entry, settings, policy));
  }
}

/** For the values that the cluster stores, but cannot act on in full. */
export function settingsWarnings(topics: readonly Topic[]): string[] {
  return topics.flatMap((entry) =>
    valueWarnings("topic", Object.entries(entry.configs ?? {})).map((text) => about(entry, text)),
  );
}

/** For the topics that ask for tiering, where no step can start it. */
export function tieringWarnings(topics: readonly Topic[], current: Current): string[] {
  const key = "remote.storage.enable";
  const message =
    "it is not tiered, because the cluster could not tier when that was set; apply the file again once the cluster has an object store";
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

function compareReplicas(plan: Plan, entry: Topic, now: number): void {
  const { replicationFactor = now } = entry;
  if (replicationFactor === now) return;
  const message = `replicationFactor is ${replicationFactor}, but the topic has ${count(now, "replica")}; write ${now}, or change them with: ottla partition reassign`;
  plan.conflicts.push(about(entry, message, "replicationFactor"));
}
