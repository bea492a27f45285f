/** The format of a resource file. The JSON Schema for editors is generated from it. */
import { z } from "zod";
import { COMPATIBILITY_LEVELS } from "../../client/schema/types.ts";
import { checkBinding } from "../../core/metadata/decide/security/acls.ts";
import { checkTopicName } from "../../core/metadata/decide/topics/topic-names.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { SCHEMA_TYPES } from "../../core/model/schema-types.ts";
import { checkTopicLimit } from "../../core/model/topic-limits.ts";
import {
  ACL_OPERATIONS,
  ACL_PERMISSIONS,
  CLUSTER_RESOURCE_NAME,
  PATTERN_TYPES,
  RESOURCE_TYPES,
  WILDCARD,
  WILDCARD_PRINCIPAL,
} from "../../core/security/acl/binding.ts";
import { checkName } from "../../core/security/limits.ts";
import {
  anyText,
  checked,
  choice,
  choices,
  fields,
  flag,
  list,
  passing,
  quantity,
  rate,
  refuse,
  settings,
  text,
} from "./fields.ts";

/** As Kafka's tools print the entity that stands for all without a quota of their own. */
export const DEFAULT_ENTITY = "<default>";
const INT_MAX = 2 ** 31 - 1;

const name = passing(text, (value) => checkName("the name", value, "INVALID_ARGUMENT"));
const absent = flag.optional().describe("Deletes it. This needs --allow-delete.");

const topic = fields({
  name: passing(text, checkTopicName),
  partitions: quantity("count", 1, LIMITS.partitionsPerTopicCount).optional(),
  replicationFactor: quantity("count", 1, 2 ** 15 - 1).optional(),
  configs: settings("topic")
    .optional()
    .describe("All of the topic's own settings. Others are removed."),
  absent,
});

const group = fields({
  name,
  configs: settings("group")
    .optional()
    .describe("All settings of the consumer group or queue. Others are removed."),
});

const user = fields({
  name,
  passwordFile: text
    .optional()
    .describe("Relative to this file. It is read only to set the password."),
  absent,
});

const rule = fields({
  operation: choices(ACL_OPERATIONS),
  resourceType: choice(RESOURCE_TYPES),
  resourceName: text.optional().describe('A name, a prefix, or "*". The cluster needs none.'),
  patternType: choice(PATTERN_TYPES).optional(),
  host: text.optional(),
  permission: choice(ACL_PERMISSIONS).optional(),
  addedByHand: flag.optional().describe("The file lists this Deny, but does not take it over."),
}).transform(
  checked((given) => {
    const { host = WILDCARD, patternType = "literal", permission = "allow", resourceType } = given;
    const resourceName =
      given.resourceName ??
      (resourceType === "cluster"
        ? CLUSTER_RESOURCE_NAME
        : refuse('resourceName is missing; expected a name, a prefix or "*"'));
    const shared = { resourceType, resourceName, patternType, host, permission };
    checkBinding({ ...shared, operation: "all", principal: WILDCARD_PRINCIPAL });
    return {
      operations: given.operation,
      shared: { ...shared, ...(given.addedByHand && { isManual: true }) },
    };
  }),
);

const principal = fields({
  principal: name.describe("User:NAME or Group:NAME."),
  rules: list(rule).describe("All ACLs of the principal. Others are removed."),
});

const entityName = name
  .transform((value) => (value === DEFAULT_ENTITY ? null : value))
  .optional()
  .describe(`A name, or ${DEFAULT_ENTITY} for each one without a quota of its own.`);

const quota = passing(
  fields({
    user: entityName,
    clientId: entityName,
    ip: entityName,
    producer_byte_rate: quantity("bytes", 1, 2 ** 63).optional(),
    consumer_byte_rate: quantity("bytes", 1, 2 ** 63).optional(),
    controller_mutation_rate: rate.optional(),
    request_percentage: rate.optional(),
    connection_creation_rate: quantity("count", 1, INT_MAX).optional(),
  }),
  ({ clientId, ip, user }) => {
    const isOfClient = user !== undefined || clientId !== undefined;
    if (isOfClient === (ip !== undefined))
      refuse("a quota needs a user, a clientId or both, or else an ip");
  },
);

const limit = passing(
  fields({
    prefix: anyText.describe('The start of the topics\' names, or "" for all topics.'),
    maxPartitions: quantity("count", 0, INT_MAX)
      .optional()
      .describe("For all topics with the prefix together."),
    minReplicationFactor: quantity("count", 1, INT_MAX).optional(),
    maxRetentionMs: quantity("ms", 1, Number.MAX_SAFE_INTEGER).optional(),
    deletionProtection: flag.optional(),
  }),
  checkTopicLimit,
);

const reference = fields({
  name: text.describe(
    "Avro: the type's full name. JSON Schema: the $ref. Protobuf: the import's path.",
  ),
  subject: text,
  version: quantity("count", 1, INT_MAX)
    .optional()
    .describe("Default: the schema in these files, or else the latest."),
  fingerprint: z.string().optional().describe("From an export. The version must hold that schema."),
});

const subject = passing(
  fields({
    name: text,
    schemaFile: text.optional().describe("Relative to this file."),
    schema: anyText.optional().describe("The schema as text, instead of schemaFile."),
    schemaType: choice(SCHEMA_TYPES)
      .optional()
      .describe("Default: by the ending of schemaFile, or else AVRO."),
    references: list(reference).optional(),
    compatibility: choice(COMPATIBILITY_LEVELS).optional(),
    absent,
  }),
  ({ absent, compatibility, schema, schemaFile }) => {
    if (schema !== undefined && schemaFile !== undefined)
      refuse("give schema or schemaFile, not both");
    if (!absent && (schema ?? schemaFile ?? compatibility) === undefined) {
      refuse("a subject needs schemaFile, schema or compatibility");
    }
  },
);

export const DOCUMENT = fields({
  topics: list(topic).optional(),
  groups: list(group).optional(),
  users: list(user).optional(),
  acls: list(principal).optional(),
  quotas: list(quota).optional(),
  limits: list(limit).optional(),
  subjects: list(subject).optional(),
  $schema: text.optional(),
});
export type Content = z.output<typeof DOCUMENT>;

export function jsonSchema(): object {
  const schema = z.toJSONSchema(DOCUMENT, { io: "input", target: "draft-7" });
  return { title: "Ottla resource file", ...schema, patternProperties: { "^x-": {} } };
}
