/**
 * Dynamic configuration changes. Two keys have immediate effects on partitions:
 * - With a lower `min.insync.replicas` the high watermark may pass what the ELR holds, so the ELR
 *   is cleared *before* the key changes.
 * - When `unclean.leader.election.enable` is turned on, leaderless partitions get a leader.
 */

import { findConfig, isOpenKey, splitList, validateConfigValue } from "../../config/definitions.ts";
import { requireStorable } from "../../config/keys/levels.ts";
import { refuseDynamicSecurity } from "../../config/security/check-security.ts";
import { checkRemovedIds, REMOVED_IDS } from "../../config/security/removed-brokers.ts";
import { DORMANT_TIERING, resolveConfig } from "../../config/values.ts";
import { OttlaError } from "../../model/errors.ts";
import { NONE } from "../../model/ids.ts";
import { LIMITS } from "../../model/limits.ts";
import { repeatsDefault } from "../default-retention.ts";
import { MetadataDelta } from "../delta.ts";
import type { MetadataImage } from "../image.ts";
import {
  type ConfigOperation,
  configResource,
  MIN_INSYNC_REPLICAS,
  topicSources,
} from "../image-configs.ts";
import type { ItemError } from "../item-error.ts";
import { changePartitions, electableIn, type PartitionGoal } from "../partition-change.ts";
import type {
  ConfigRecord,
  ConfigResourceType,
  MetadataRecord,
  PartitionState,
} from "../records.ts";
import { REMOTE_STORAGE_ENABLE } from "../remote-settings.ts";
import { withoutSecrets } from "../secret-configs.ts";
import * as is from "../shapes.ts";
import { type DecideContext, type Decision, itemErrorOf } from "./decision.ts";
import { checkGroupChanges, checkGroupResource } from "./group-settings.ts";
import { checkOmitted, checkStateTopic } from "./topics/kept-records.ts";
import { isFixedSetting } from "./topics/letter-topics.ts";
import { LimitCheck } from "./topics/limit-check.ts";
import { checkTiering } from "./topics/tiering-checks.ts";

type Resource = AlterConfigs["resources"][number];
type ChangedKey = Pick<ConfigRecord, "key" | "name" | "resource">;
interface Context extends Pick<DecideContext, "limit" | "properties"> {
  /** A mirror takes its source's settings, including those that no operator may change. */
  readonly isCopy?: boolean;
}

const OPERATION: is.Shape<ConfigOperation> = is.object({
  key: is.name,
  operation: is.oneOf("set", "delete", "append", "subtract"),
  value: is.nullable(is.configValue),
});

export const ALTER_CONFIGS = is.object({
  resources: is.list(
    is.object({
      resource: is.oneOf("topic", "broker", "group"),
      name: is.kafkaString,
      operations: is.list(OPERATION, 1_000),
      /** Resets every key that no operation names to its default. Default false. */
      replace: is.optional(is.boolean),
    }),
    LIMITS.partitionsPerClusterCount,
  ),
  validateOnly: is.boolean,
  /** For the broker that forwards the request: see `confirmations.ts`. Default false. */
  isUnconfirmed: is.optional(is.boolean),
});
export type AlterConfigs = is.Of<typeof ALTER_CONFIGS>;

export interface AlterConfigResult {
  readonly resource: ConfigResourceType;
  readonly name: string;
  readonly error: ItemError | null;
  /** The named keys that were already stored like this. Absent if there are none, and up to release 0.6.0. */
  readonly unchangedKeys?: readonly string[];
}

export function decideAlterConfigs(
  image: MetadataImage,
  request: AlterConfigs,
  context: Context,
): Decision<{ readonly resources: readonly AlterConfigResult[] }> {
  const { asked, changes, resources } = configChanges(image, request, context);
  if (request.validateOnly) return { records: [], reply: { resources } };
  const decided = withConsequences(image, changes, asked, context);
  // An earlier part of the request has stored the keys, and this one finishes their elections.
  const isLaterPart = changes.length === 0 && decided.records.length > 0;
  const results = isLaterPart ? resources.map(({ unchangedKeys: _, ...rest }) => rest) : resources;
  return { ...decided, reply: { resources: results } };
}

/** The changes of the resources that are not refused. */
export function configChanges(
  image: MetadataImage,
  request: AlterConfigs,
  context: Context,
): { changes: ConfigRecord[]; asked: ChangedKey[]; resources: AlterConfigResult[] } {
  if (request.resources.length > LIMITS.topicsPerRequestCount) {
    throw new OttlaError(
      "LIMIT_EXCEEDED",
      `the request has ${request.resources.length} resources; the limit is ${LIMITS.topicsPerRequestCount}`,
      { field: "resources" },
    );
  }
  const changes: ConfigRecord[] = [];
  const asked: ChangedKey[] = [];
  const seen = new Set<string>();
  const limits = new LimitCheck(image);
  const resources = request.resources.map((resource) => {
    let unchangedKeys: string[] = [];
    const error = itemErrorOf(() => {
      const id = configResource(resource.resource, resource.name);
      if (seen.has(id))
        throw new OttlaError("DUPLICATE_RESOURCE", `${id} is listed more than once`);
      seen.add(id);
      checkResource(image, resource);
      const own = changesOf(image, resource, context);
      if (resource.replace) checkOmitted(image, resource, own, context.properties);
      limits.configure(own, context.properties);
      changes.push(...own);
      const { name, operations } = resource;
      asked.push(...operations.map(({ key }) => ({ resource: resource.resource, name, key })));
      const changed = new Set(own.map(({ key }) => key));
      // Setting this key again wakes a dormant tiering, which removes only the mark.
      if (changed.has(DORMANT_TIERING)) changed.add(REMOTE_STORAGE_ENABLE);
      unchangedKeys = operations.flatMap(({ key }) => (changed.has(key) ? [] : key));
    });
    const result = { resource: resource.resource, name: resource.name, error };
    return unchangedKeys.length === 0 ? result : { ...result, unchangedKeys };
  });
  return { changes, asked, resources };
}

function checkResource(image: MetadataImage, { resource, name }: Resource): void {
  if (resource === "group") {
    checkGroupResource(name);
    return;
  }
  if (resource === "topic") {
    if (!image.topicIds.has(name)) {
      throw new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${name} does not exist`);
    }
    return;
  }
  if (name !== "" && !image.brokers.has(Number(name))) {
    throw new OttlaError("BROKER_ID_NOT_REGISTERED", `broker ${name} is not registered`);
  }
  if (name !== "" && String(Number(name)) !== name) {
    throw new OttlaError(
      "INVALID_REQUEST",
      `a broker resource name must be a broker id, not ${name}`,
    );
  }
}

function changesOf(
  image: MetadataImage,
  { resource, name, operations: named, replace }: Resource,
  context: Context,
): readonly ConfigRecord[] {
  const now = image.configs.get(configResource(resource, name));
  const operations = replace === true ? [...named, ...others(now, named)] : named;
  const changes: ConfigRecord[] = [];
  const seen = new Set<string>();
  for (const operation of withoutSecrets(resource, operations)) {
    const { key } = operation;
    if (seen.has(key)) {
      throw new OttlaError("INVALID_REQUEST", `${key} is listed more than once`, { field: key });
    }
    seen.add(key);
    if (key === DORMANT_TIERING) {
      const message = `${key} is set by the controller; set ${REMOTE_STORAGE_ENABLE} instead`;
      throw new OttlaError("INVALID_CONFIG", message, { field: key });
    }
    const present = now?.get(key);
    // A stored key can always be deleted, even if it could no longer be set.
    if (present === undefined || operation.operation !== "delete")
      checkMutable(resource, name, key);
    const value = newValueOf(image, { resource, name }, operation, context);
    if (value !== null) validateConfigValue(resource, key, value);
    if (value !== null) requireStorable(image.metadataVersion, key);
    if (value !== null && resource === "broker") refuseDynamicSecurity(key, value);
    if (value !== null && key === REMOVED_IDS)
      checkRemovedIds(value, (id) => image.brokers.has(id));
    if (value === (present ?? null)) continue;
    if (replace === true && resource === "topic" && value !== null)
      if (repeatsDefault(topicSources(image, name, context.properties), key, value)) continue;
    if (resource === "topic" && context.isCopy !== true && isFixedSetting(name, key)) {
      // A tool that replaces all settings has not asked to remove this one.
      if (!named.some((one) => one.key === key)) continue;
      const message = `${key} of topic ${name} cannot be changed, because it protects dead letters`;
      throw new OttlaError("INVALID_CONFIG", message, { field: key });
    }
    if (resource === "topic" && context.isCopy !== true) checkStateTopic(name, key, value);
    changes.push({ type: "config", resource, name, key, value });
  }
  if (resource === "group") checkGroupChanges(image, name, changes, context.properties);
  if (resource !== "topic") return changes;
  // A tool that replaces all settings to change one of them has not asked for tiering.
  const confirms = replace !== true && seen.has(REMOTE_STORAGE_ENABLE);
  const { properties } = context;
  return checkTiering(image, { name, changes, confirms, properties });
}

/** Returns a delete operation for every key that is set but not named, except those that Kafka's tools cannot know. */
function others(
  now: ReadonlyMap<string, string> | undefined,
  named: readonly ConfigOperation[],
): ConfigOperation[] {
  const keys = new Set(named.map(({ key }) => key));
  return [...(now?.keys() ?? [])]
    .filter((key) => !keys.has(key) && key !== DORMANT_TIERING && key !== REMOVED_IDS)
    .map((key) => ({ key, operation: "delete", value: null }));
}

function checkMutable(resource: ConfigResourceType, name: string, key: string): void {
  if (isOpenKey(resource, key)) return;
  const { update } = findConfig(resource, key);
  if (resource !== "broker") return;
  const refuse = (why: string): never => {
    throw new OttlaError("INVALID_CONFIG", `${key} ${why}`, { field: key });
  };
  if (update === "read-only")
    refuse(
      "cannot be changed dynamically: set it in the broker's properties and restart the broker",
    );
  if (update === "per-broker" && name === "")
    refuse("must be set per broker, not as a cluster-wide default");
  if (key === MIN_INSYNC_REPLICAS && name !== "") {
    refuse("must be the same on all brokers: set it for all of them, or for a topic");
  }
}

/** Returns the key's new value, or null to reset it to the default. */
function newValueOf(
  image: MetadataImage,
  { resource, name }: Pick<Resource, "resource" | "name">,
  operation: ConfigOperation,
  { properties }: Context,
): string | null {
  const { key, value } = operation;
  if (operation.operation === "delete") {
    // This key is always stored, because it must be the same on every broker.
    return resource === "broker" && key === MIN_INSYNC_REPLICAS
      ? resolveConfig("broker", key, { properties }).value
      : null;
  }
  if (value === null) {
    throw new OttlaError("INVALID_CONFIG", `${key} has no value; give it a value or delete it`, {
      field: key,
    });
  }
  if (operation.operation === "set") return value;
  if (isOpenKey(resource, key) || findConfig(resource, key).type !== "list") {
    throw new OttlaError("INVALID_CONFIG", `${key} is not a list: it can only be set or deleted`, {
      field: key,
    });
  }
  const sources =
    resource === "topic"
      ? topicSources(image, name, properties)
      : {
          broker: image.configs.get(configResource("broker", name)),
          allBrokers: image.configs.get(configResource("broker", "")),
          properties,
        };
  const now = splitList(resolveConfig(resource, key, sources).value ?? "");
  const named = splitList(value);
  return operation.operation === "append"
    ? [...now, ...named.filter((part) => !now.includes(part))].join(",")
    : now.filter((part) => !named.includes(part)).join(",");
}

function withConsequences(
  image: MetadataImage,
  changes: readonly ConfigRecord[],
  asked: readonly ChangedKey[],
  { limit = Number.POSITIVE_INFINITY, properties }: Context,
): Pick<Decision<unknown>, "isPart" | "records"> {
  const delta = new MetadataDelta(image);
  delta.replayAll(changes);
  const changed = delta.apply(image.index, image.term);
  const consequences = (
    affected: Affected,
    goalOf: (state: PartitionState) => PartitionGoal | undefined,
  ): readonly MetadataRecord[] =>
    affected === "none"
      ? []
      : changePartitions(changed, {
          electable: electableIn(image),
          properties,
          limit,
          goalOf: (state, { name }) => (isAffected(affected, name) ? goalOf(state) : undefined),
        });
  const before = consequences(affectedTopics(changes, MIN_INSYNC_REPLICAS), ({ leader }) =>
    leader === NONE ? undefined : { unclean: false },
  );
  if (before.length >= limit) return { records: before, isPart: true };
  // Unchanged keys count too. If the request is decided in parts, the key is already set and the
  // remaining partitions still need their leaders.
  const waiting = affectedTopics([...changes, ...asked], "unclean.leader.election.enable");
  const after = consequences(waiting, ({ leader }) => (leader === NONE ? {} : undefined));
  return { records: [...before, ...changes, ...after], isPart: after.length >= limit };
}

type Affected = "all" | "none" | ReadonlySet<string>;

function isAffected(topics: Affected, name: string): boolean {
  return topics === "all" || (topics !== "none" && topics.has(name));
}

function affectedTopics(changes: readonly ChangedKey[], wanted: string): Affected {
  const relevant = changes.filter(({ key }) => key === wanted);
  if (relevant.length === 0) return "none";
  if (relevant.some(({ resource }) => resource === "broker")) return "all";
  return new Set(relevant.map(({ name }) => name));
}
