/** Refuses changes that would delete records although the request is about something else. */
import { splitList } from "../../../config/definitions.ts";
import { removalOf } from "../../../config/keeps-less.ts";
import { isStateTopic } from "../../../config/state-topics.ts";
import type { ConfigSources } from "../../../config/values.ts";
import { OttlaError } from "../../../model/errors.ts";
import type { MetadataImage } from "../../image.ts";
import { type ConfigOperation, configResource, topicSources } from "../../image-configs.ts";
import type { ConfigRecord } from "../../records.ts";

type Named = Pick<ConfigRecord, "name" | "resource"> & {
  readonly operations: readonly ConfigOperation[];
};

/** Kafka's AlterConfigs resets every setting that it omits, which few of its callers know. */
export function checkOmitted(
  image: MetadataImage,
  { name, operations, resource }: Named,
  changes: readonly ConfigRecord[],
  properties: ReadonlyMap<string, string>,
): void {
  if (resource === "group") return;
  const stored = image.configs.get(configResource(resource, name));
  const sourcesAfter = (some: readonly ConfigRecord[]): ConfigSources => {
    const own = new Map(stored);
    for (const { key, value } of some) value === null ? own.delete(key) : own.set(key, value);
    if (resource === "topic") return { ...topicSources(image, name, properties), topic: own };
    if (name === "") return { allBrokers: own, properties };
    return { broker: own, allBrokers: image.configs.get(configResource("broker", "")), properties };
  };
  const omitted = changes.filter(({ key }) => !operations.some((one) => one.key === key));
  const named = changes.filter((one) => !omitted.includes(one));
  const after = sourcesAfter(changes);
  if (removalOf(sourcesAfter(named), after) === undefined) return;
  const matters = (one: ConfigRecord): boolean =>
    removalOf(sourcesAfter(changes.filter((other) => other !== one)), after) !== undefined;
  const keys = (omitted.some(matters) ? omitted.filter(matters) : omitted).map(({ key }) => key);
  const settings = keys.map((key) => `${key}=${stored?.get(key)}`).join(", ");
  throw new OttlaError(
    "POLICY_VIOLATION",
    `the request omits ${settings}, and AlterConfigs resets what it omits, which would delete records; list every setting with the value that you want, or use IncrementalAlterConfigs`,
    { field: keys[0]! },
  );
}

export function checkStateTopic(name: string, key: string, value: string | null): void {
  if (key !== "cleanup.policy" || !isStateTopic(name)) return;
  if (splitList(value ?? "").join() === "compact") return;
  const message = `${key} of topic ${name} must stay compact, because the brokers keep their state in it`;
  throw new OttlaError("POLICY_VIOLATION", message, { field: key });
}

export function checkDeletable(name: string): void {
  if (!isStateTopic(name)) return;
  const message = `the brokers keep their state in topic ${name}; to discard all of it, run: ottla topic delete ${name} --internal`;
  throw new OttlaError("POLICY_VIOLATION", message, { field: "topics" });
}
