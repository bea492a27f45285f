/** The rules for topics and settings. */

import { DEAD_LETTER_TOPIC } from "../../../../core/config/group-config.ts";
import type { AlterConfigs, DeleteTopics, ItemError } from "../../../../core/metadata/commands.ts";
import type { ConfigResourceType } from "../../../../core/metadata/records.ts";
import { defaultLetterTopic } from "../../../../core/model/dead-letters.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../../../core/model/internal-topics.ts";
import type { AclOperation, ResourceType } from "../../../../core/security/acl/binding.ts";
import type { ConfigResourceName } from "../../../operations/admin/admin-api.ts";
import { SCHEMAS_TOPIC } from "../../../operations/schema-log.ts";
import { auditedSettings } from "../audited-settings.ts";
import type { Rights } from "../rights.ts";
import {
  type AdminRule,
  audited,
  type Call,
  errorsOf,
  perItem,
  type Rules,
  screen,
} from "./rule.ts";

/** The resource whose ACLs guard each kind of settings. */
const GUARDED_BY: Record<ConfigResourceType, ResourceType> = {
  topic: "topic",
  broker: "cluster",
  group: "group",
};

function configRefusal(
  rights: Rights,
  request: string,
  operation: AclOperation,
  { name, resource }: ConfigResourceName,
): ItemError | undefined {
  const type = GUARDED_BY[resource];
  return rights.refusal(request, operation, type, type === "cluster" ? undefined : name);
}

/** Create and Delete on the cluster cover every topic but those of schemas and schedules. */
function holdsForAll(rights: Rights, operation: "create" | "delete", topic: string): boolean {
  if ((topic === SCHEMAS_TOPIC || topic === SCHEDULED_TOPIC) && !rights.holds("alter", "cluster"))
    return false;
  return rights.holds(operation, "cluster");
}

function createRefusal(rights: Rights, request: string, topic: string): ItemError | undefined {
  if (holdsForAll(rights, "create", topic)) return undefined;
  return rights.refusal(request, "create", "topic", topic);
}

export const TOPIC_RULES = {
  /** A hold is part of the topic's retention, so the caller needs no right on the queue that it names. */
  async describeRetentionHolds({ broker, rights }, topics) {
    for (const topic of topics)
      rights.require("DescribeRetentionHolds", "describe-configs", "topic", topic);
    return await broker.describeRetentionHolds(topics);
  },

  /** Describe is checked first, so the answer is the same whether or not a hidden topic exists. */
  topics(call, names, allowAutoCreate, quota) {
    const { broker, rights } = call;
    const creates = (name: string): boolean =>
      allowAutoCreate &&
      call.autoCreatesTopics &&
      name !== SCHEDULED_TOPIC &&
      !broker.image().topicIds.has(name);
    return perItem(
      names,
      (name) =>
        rights.refusal("Metadata", "describe", "topic", name) ??
        (creates(name) ? createRefusal(rights, "Metadata", name) : undefined),
      async (allowed) => {
        const missing = new Set(allowed.filter(creates));
        const found = await broker.topics(allowed, allowAutoCreate, quota);
        const created = found.filter((topic) => missing.has(topic.name) && !("code" in topic));
        const resources = created.map(({ name }) => `topic ${name}`);
        return await audited(
          call,
          { request: "AutoCreateTopics", resources },
          Promise.resolve(found),
        );
      },
      (name, error) => ({ name, ...error }),
    );
  },

  describeConfigs({ broker, rights }, resources) {
    const { allowed, merge } = screen(resources, (one) =>
      configRefusal(rights, "DescribeConfigs", "describe-configs", one),
    );
    const described = broker.describeConfigs(allowed);
    return merge(described, ({ name, resource }, error) => ({
      resource,
      name,
      error,
      entries: [],
    }));
  },
} satisfies Partial<Rules>;

export const createTopics: AdminRule<"create-topics"> = async (
  call,
  { topics, validateOnly },
  send,
) => ({
  topics: await perItem(
    topics,
    ({ name }) => createRefusal(call.rights, "CreateTopics", name),
    (allowed) => {
      const resources = allowed.map(({ name }) => `topic ${name}`);
      const values = allowed.map(({ configs }) =>
        auditedSettings(
          "topic",
          Object.entries(configs).map(([key, value]) => ({ key, value, operation: "set" })),
        ),
      );
      const change = { request: "CreateTopics", resources, values, errors: errorsOf, validateOnly };
      return audited(
        call,
        change,
        send({ topics: allowed, validateOnly }).then((reply) => reply.topics),
      );
    },
    ({ name }, error) => ({
      name,
      error,
      topicId: "",
      partitionsCount: NONE,
      replicationFactor: NONE,
    }),
  ),
});

function deleteRefusal(
  { broker, rights }: Call,
  { name, topicId }: DeleteTopics["topics"][number],
): ItemError | undefined {
  const request = "DeleteTopics";
  const { topicIds, topics } = broker.image();
  if (topicId !== undefined) {
    const known = topics.get(topicId)?.name;
    // The controller may know an id that this broker does not, and then no ACL could be checked.
    if (known === undefined && rights.areEnforced) {
      return { code: "UNKNOWN_TOPIC_ID", message: `no topic has the id ${topicId}` };
    }
    const error =
      known === undefined || holdsForAll(rights, "delete", known)
        ? undefined
        : rights.refusal(request, "delete", "topic", known);
    if (error)
      return { code: error.code, message: `the topic with the id ${topicId} may not be deleted` };
  }
  if (name === undefined || holdsForAll(rights, "delete", name)) return undefined;
  const isVisible = rights.holds("describe", "topic", name);
  if (isVisible && !topicIds.has(name) && !rights.allows("delete", "topic", name)) {
    return { code: "UNKNOWN_TOPIC_OR_PARTITION", message: `topic ${name} is not known` };
  }
  return (
    rights.refusal(request, "delete", "topic", name) ??
    rights.refusal(request, "describe", "topic", name)
  );
}

export const deleteTopics: AdminRule<"delete-topics"> = async (call, asked, send) => {
  const { topics } = asked;
  const nameOf = (topicId = ""): string => call.broker.image().topics.get(topicId)?.name ?? "";
  const results = await perItem(
    topics,
    (topic) => deleteRefusal(call, topic),
    (allowed) => {
      const resources = allowed.map(
        ({ name, topicId }) => `topic ${name ?? (nameOf(topicId) || topicId)}`,
      );
      const deleted = send({ ...asked, topics: allowed }).then((reply) => reply.topics);
      return audited(call, { request: "DeleteTopics", resources, errors: errorsOf }, deleted);
    },
    ({ name, topicId = "" }, error) => {
      const known = nameOf(topicId);
      const shown = call.rights.allows("describe", "topic", known) ? known : "";
      return { name: name ?? shown, topicId, error };
    },
  );
  return { topics: results };
};

export const createPartitions: AdminRule<"create-partitions"> = async (call, asked, send) => {
  const { partitionsCount, topic, validateOnly } = asked;
  const request = "CreatePartitions";
  call.rights.require(request, "alter", "topic", topic);
  const resources = [`topic ${topic} to ${partitionsCount} partitions`];
  return await audited(call, { request, resources, validateOnly }, send(asked));
};

/** The broker writes dead letters with its own rights, so the caller that names the topic needs Write. */
function deadLetterRefusal(
  rights: Rights,
  { name, operations, resource }: AlterConfigs["resources"][number],
): ItemError | undefined {
  if (resource !== "group") return undefined;
  for (const { key, operation, value } of operations) {
    const topic = key === DEAD_LETTER_TOPIC && operation !== "delete" ? (value?.trim() ?? "") : "";
    const error =
      topic === "" || topic === defaultLetterTopic(name)
        ? undefined
        : rights.refusal("AlterConfigs", "write", "topic", topic);
    if (error !== undefined) return error;
  }
  return undefined;
}

export const alterConfigs: AdminRule<"alter-configs"> = async (call, asked, send) => ({
  resources: await perItem(
    asked.resources,
    (one) =>
      configRefusal(call.rights, "AlterConfigs", "alter-configs", one) ??
      deadLetterRefusal(call.rights, one),
    (allowed) => {
      const { validateOnly } = asked;
      const resources = allowed.map(
        ({ name, operations, resource }) =>
          `${resource} ${name}: ${operations.map(({ key }) => key).join(", ")}`,
      );
      const values = allowed.map(({ operations, resource }) =>
        auditedSettings(resource, operations),
      );
      const altered = send({ ...asked, resources: allowed }).then((reply) => reply.resources);
      return audited(
        call,
        { request: "AlterConfigs", resources, values, errors: errorsOf, validateOnly },
        altered,
      );
    },
    ({ name, resource }, error) => ({ resource, name, error }),
  ),
});
