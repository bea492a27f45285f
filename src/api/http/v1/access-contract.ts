/** The requests and responses of the routes for users, ACLs, quotas and limits. The console imports their types. */
import { z } from "zod";
import {
  ACL_OPERATIONS,
  ACL_PERMISSIONS,
  PATTERN_TYPES,
  RESOURCE_TYPES,
} from "../../../core/security/acl/binding.ts";
import { CLIENT_QUOTA_KEYS, IP_QUOTA_KEYS } from "../../../core/security/quota/entity.ts";
import { PageQuery } from "./contract.ts";

const name = z.string().min(1);
const principal = name.describe("Such as User:alice or Group:shop");
const operation = z.enum(ACL_OPERATIONS);
const resourceType = z.enum(RESOURCE_TYPES);
const resourceName = name.describe("kafka-cluster for the cluster");
const page = {
  total: z.int().describe("Matching items on all pages"),
  offset: z.int(),
  limit: z.int(),
};
const ACLS_PER_REQUEST_COUNT = 1_000;

export const SearchQuery = z.strictObject({
  ...PageQuery.shape,
  search: z.string().max(255).default("").describe("Part of a name, in any case"),
});

export const User = z.object({
  name,
  credentials: z.array(z.object({ mechanism: z.string(), iterations: z.int() })),
});
export type User = z.infer<typeof User>;

export const UserPage = z.object({ users: z.array(User), ...page });
export type UserPage = z.infer<typeof UserPage>;

export const NewPassword = z.strictObject({ password: z.string().min(1) });
export const NewUser = NewPassword.extend({ name });

export const Acl = z.strictObject({
  principal,
  permission: z.enum(ACL_PERMISSIONS).default("allow"),
  operation,
  resourceType,
  resourceName,
  patternType: z.enum(PATTERN_TYPES).default("literal"),
  host: name.default("*"),
});
export type Acl = z.infer<typeof Acl>;

export const AclList = z.strictObject({ acls: z.array(Acl).max(ACLS_PER_REQUEST_COUNT) });
export type AclList = z.infer<typeof AclList>;

export const Changed = z.object({
  changed: z.boolean().describe("False if the cluster was already as requested"),
});
export type Changed = z.infer<typeof Changed>;

export const AclsQuery = SearchQuery.extend({
  principal: principal.optional(),
  resourceType: resourceType.optional(),
  resourceName: name.optional().describe("Selects all ACLs that apply to this name"),
});

export const AclPage = z.object({ acls: z.array(Acl), ...page });
export type AclPage = z.infer<typeof AclPage>;

export const AclQuestion = z.strictObject({
  principal,
  groups: z
    .string()
    .optional()
    .describe(
      "Its token's groups, separated by semicolons. Default: the caller's for its own principal",
    ),
  operation,
  resourceType,
  resourceName,
  host: name.optional().describe("The client's IP address"),
});

export const AclExplanation = z.object({
  allowed: z.boolean(),
  reason: z.enum([
    "acl",
    "super-user",
    "no-acl",
    "no-match",
    "protected",
    "dead-letters",
    "no-authorizer",
  ]),
  rule: z.string().describe("The deciding ACL, or the reason why none decided"),
  acl: Acl.nullable(),
  groups: z.array(z.string()).optional().describe("The groups that the decision counted, if any"),
});
export type AclExplanation = z.infer<typeof AclExplanation>;

export const RightsQuery = z.strictObject({ resourceType, resourceName });
export type RightsQuery = z.infer<typeof RightsQuery>;

export const Rights = z.object({
  operations: z.array(operation).describe("Those that the broker would not refuse the caller"),
});
export type Rights = z.infer<typeof Rights>;

const entityName = z.string().nullable().optional().describe("Null is the default entity");
const entity = z.strictObject({ user: entityName, clientId: entityName, ip: entityName });
const quotaKey = z.enum([...CLIENT_QUOTA_KEYS, ...IP_QUOTA_KEYS]);

export const Quota = z.object({ entity, values: z.partialRecord(quotaKey, z.number()) });
export type Quota = z.infer<typeof Quota>;

export const QuotaPage = z.object({ quotas: z.array(Quota), ...page });
export type QuotaPage = z.infer<typeof QuotaPage>;

export const QuotaChange = z.strictObject({
  entity,
  values: z
    .partialRecord(quotaKey, z.number().nullable())
    .describe(
      "Null removes a quota. request_percentage and connection_creation_rate are not enforced",
    ),
});

const prefix = z.string().describe("The start of the topic names. Empty for all topics");

export const Limit = z.object({
  prefix,
  maxPartitions: z.int().optional().describe("For all topics with the prefix together"),
  minReplicationFactor: z.int().optional(),
  maxRetentionMs: z.int().optional(),
  deletionProtection: z.boolean().optional(),
  partitionsCount: z.int(),
  violationsCount: z.int(),
  violations: z.array(z.object({ topic: z.string().nullable(), message: z.string() })).readonly(),
});
export type Limit = z.infer<typeof Limit>;

export const LimitPage = z.object({ limits: z.array(Limit), ...page });
export type LimitPage = z.infer<typeof LimitPage>;

export const LimitChange = z
  .strictObject({
    prefix,
    maxPartitions: z.int32().nullish(),
    minReplicationFactor: z.int32().nullish(),
    maxRetentionMs: z.int().nullish(),
    deletionProtection: z.boolean().nullish(),
  })
  .describe("Null removes a rule, and an absent rule stays");
