/** The Admin service's methods for ACLs, users and client quotas. */

import { checkBinding } from "../../../core/metadata/decide/security/acls.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import {
  ACL_OPERATIONS,
  ACL_PERMISSIONS,
  type AclBinding,
  type AclFilter,
  type AclOperation,
  aclKey,
  PATTERN_TYPES,
  RESOURCE_TYPES,
  type StoredAcl,
} from "../../../core/security/acl/binding.ts";
import { questionMistake } from "../../../core/security/ineffective.ts";
import { SECURITY_LIMITS } from "../../../core/security/limits.ts";
import { QUOTA_ENTITY_FIELDS, type QuotaEntity } from "../../../core/security/quota/entity.ts";
import {
  aclVerdict,
  deletionVerdict,
  quotaVerdict,
  userVerdict,
  type Verdict,
} from "../../../core/security/verdicts.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import { credentialsOfPassword } from "../../../server/operations/admin/scram-credentials.ts";
import { checkCount } from "../calls/checks.ts";
import type { AdminCall } from "../calls/method.ts";
import { errorMessage, invalid } from "../calls/status.ts";
import { accepted, resultsOf } from "./access-results.ts";

export const SECURITY_HANDLERS = {
  CreateAcls: createAcls,
  DescribeAcls: describeAcls,
  DeleteAcls: deleteAcls,
  CheckAccess: checkAccess,
  ExplainAcl: explainAcl,
  WhoAmI: whoAmI,
  SetUserPassword: setUserPassword,
  DeleteUsers: deleteUsers,
  ListUsers: listUsers,
  AlterClientQuotas: alterClientQuotas,
  DescribeClientQuotas: describeClientQuotas,
} as const;

async function createAcls(
  request: In.CreateAclsRequest,
  { broker, confirmsMetadata, timeoutMs }: AdminCall,
): Promise<Out.CreateAclsResponse> {
  const isManual = !confirmsMetadata;
  const acls = items("acls", request.acls).map((acl) => ({ isManual, ...bindingOf(acl) }));
  const origin = request.origin || undefined;
  requireRight(broker, "CreateAcls", "alter");
  // A mirror copies whatever its source stores.
  const isCopy = origin !== undefined || broker.isMirror;
  const verdicts = isCopy ? [] : accepted("acls", aclVerdicts(broker, acls));
  const reply = await broker.controller("create-acls", { acls, origin }, timeoutMs);
  return { results: resultsOf(reply, verdicts) };
}

async function checkAccess(
  request: In.CheckAccessRequest,
  { broker }: AdminCall,
): Promise<Out.CheckAccessResponse> {
  const acls = items("acls", request.acls).map(bindingOf);
  const users = items("users", request.users);
  const quotas = items("quotas", request.quotas);
  // The answers reveal what is stored, so they need the rights that list it.
  if (quotas.length > 0) broker.require("CheckAccess", "describe-configs", "cluster");
  if (quotas.length === 0 || acls.length + users.length > 0)
    broker.require("CheckAccess", "describe", "cluster");
  const [image, facts] = [broker.image(), broker.accessFacts()];
  const resultOf = ({ refusal, warnings }: Verdict): Out.ItemResult => ({
    error: errorMessage(refusal && { code: "INVALID_REQUEST", ...refusal }),
    warnings,
  });
  return {
    acls: acls.length === 0 ? [] : aclVerdicts(broker, acls).map(resultOf),
    users: users.map((name) => resultOf(userVerdict(name, image, facts))),
    quotas: quotaVerdicts(broker, quotas).map(resultOf),
  };
}

function aclVerdicts(broker: CallerApi, acls: readonly AclBinding[]): Verdict[] {
  broker.requireAuthorizer();
  const [image, facts] = [broker.image(), broker.accessFacts()];
  return acls.map((acl) => {
    const verdict = aclVerdict(acl, image, facts);
    try {
      if (verdict.refusal === undefined && !image.acls.has(aclKey(acl))) checkBinding(acl);
      return verdict;
    } catch (thrown) {
      const { field = "acls", message } = toOttlaError(thrown);
      return { refusal: { field, message }, warnings: [] };
    }
  });
}

function quotaVerdicts(broker: CallerApi, changes: readonly In.QuotaChange[]): Verdict[] {
  const [image, facts] = [broker.image(), broker.accessFacts()];
  return changes.map(({ entity, set }) => {
    const keys = set.map(({ key }) => key);
    return quotaVerdict(entityOf(entity), keys, image, facts);
  });
}

/**
 * Refuses a caller before a verdict reveals the brokers' settings, and before a password is hashed. The
 * request's own rule audits the denial that `authorizer.mode=audit` lets pass.
 */
function requireRight(broker: CallerApi, request: string, operation: AclOperation): void {
  if (!broker.allows(operation, "cluster")) broker.require(request, operation, "cluster");
}

async function describeAcls(
  request: In.DescribeAclsRequest,
  { broker }: AdminCall,
): Promise<Out.DescribeAclsResponse> {
  const acls: readonly StoredAcl[] = broker.describeAcls(filterOf(request.filter ?? {}));
  return {
    acls,
    origins: acls.map(({ origin = "" }) => origin),
    manual: acls.map(({ isManual = false }) => isManual),
  };
}

async function deleteAcls(
  request: In.DeleteAclsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.DeleteAclsResponse> {
  const filters = items("filters", request.filters).map(filterOf);
  const reply = await broker.controller("delete-acls", { filters }, timeoutMs);
  return {
    results: reply.filters.map(({ deleted, error }) => ({ error: errorMessage(error), deleted })),
  };
}

async function explainAcl(
  request: In.ExplainAclRequest,
  { broker }: AdminCall,
): Promise<Out.ExplainAclResponse> {
  const { host, principal, resourceName } = request;
  if (!principal.includes(":"))
    throw invalid("principal", principal, "it must be a type and a name, such as User:alice");
  const given = items("groups", request.groups);
  const { length } = JSON.stringify(given);
  const most = SECURITY_LIMITS.groupsCharacters;
  if (length > most) throw invalid("groups", `${length} characters long`, `the limit is ${most}`);
  const question = {
    principal,
    host,
    operation: oneOf("operation", request.operation, ACL_OPERATIONS),
    resourceType: oneOf("resource_type", request.resourceType, RESOURCE_TYPES),
    resourceName,
  };
  const groups = given.length > 0 || request.withoutGroups ? given : undefined;
  const explanation = broker.explainAcl({ ...question, groups });
  const found = questionMistake(question);
  if (found) throw new OttlaError("INVALID_REQUEST", found.message, { field: found.field });
  return explanation;
}

async function whoAmI(_request: object, { broker }: AdminCall): Promise<Out.WhoAmIResponse> {
  return broker.whoAmI();
}

async function setUserPassword(
  { create, name, password }: In.SetUserPasswordRequest,
  { broker, ports, timeoutMs }: AdminCall,
): Promise<Out.SetUserPasswordResponse> {
  requireRight(broker, "AlterUserScramCredentials", "alter");
  const verdicts = accepted("name", [userVerdict(name, broker.image(), broker.accessFacts())]);
  const most = SECURITY_LIMITS.passwordCharacters;
  if (password === "" || password.length > most || password.includes("\u0000")) {
    const message = `password must have 1 to ${most} characters, and no NUL`;
    throw new OttlaError("UNACCEPTABLE_CREDENTIAL", message, { field: "password" });
  }
  const credentials = await credentialsOfPassword(ports, password);
  const user = { name, credentials, mode: create ? "create" : "alter" } as const;
  const reply = await broker.controller(
    "alter-user-scram-credentials",
    { users: [user] },
    timeoutMs,
  );
  const [error] = reply.errors;
  if (error) throw new OttlaError(error.code, error.message);
  return { result: resultsOf(reply, verdicts)[0] };
}

async function deleteUsers(
  request: In.DeleteUsersRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.DeleteUsersResponse> {
  const users = items("names", request.names).map((name) => ({
    name,
    credentials: [],
    mode: "delete" as const,
  }));
  requireRight(broker, "AlterUserScramCredentials", "alter");
  const [image, facts] = [broker.image(), broker.accessFacts()];
  const verdicts = users.map(({ name }) => deletionVerdict(name, image, facts));
  accepted("names", verdicts);
  const reply = await broker.controller("alter-user-scram-credentials", { users }, timeoutMs);
  return { results: resultsOf(reply, verdicts) };
}

async function listUsers(_request: object, { broker }: AdminCall): Promise<Out.ListUsersResponse> {
  return { users: broker.describeUsers() };
}

async function alterClientQuotas(
  request: In.AlterClientQuotasRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.AlterClientQuotasResponse> {
  const entries = items("changes", request.changes).map(({ entity, remove, set }) => ({
    entity: entityOf(entity),
    operations: [
      ...set.map(({ key, value }) => {
        // JSON would turn these into null, which removes the quota.
        if (!Number.isFinite(value)) throw invalid("value", value, "it must be finite");
        return { key, value };
      }),
      ...remove.map((key) => ({ key, value: null })),
    ],
  }));
  const { validateOnly } = request;
  requireRight(broker, "AlterClientQuotas", "alter-configs");
  const verdicts = accepted("changes", quotaVerdicts(broker, request.changes));
  const reply = await broker.controller(
    "alter-client-quotas",
    { entries, validateOnly },
    timeoutMs,
  );
  return { results: resultsOf(reply, verdicts) };
}

async function describeClientQuotas(
  request: In.DescribeClientQuotasRequest,
  { broker }: AdminCall,
): Promise<Out.DescribeClientQuotasResponse> {
  return {
    quotas: broker
      .describeClientQuotas({ ...entityOf(request.filter), strict: request.strict })
      .map(({ entity, values }) => ({
        entity: Object.fromEntries(
          Object.entries(entity).map(([field, name]) => [field, name ?? ""]),
        ),
        values: Object.entries(values).map(([key, value]) => ({ key, value })),
      })),
  };
}

function items<Item>(field: string, list: readonly Item[]): readonly Item[] {
  return checkCount(field, list, SECURITY_LIMITS.itemsPerRequestCount);
}

function oneOf<Choice extends string>(
  field: string,
  value: string,
  choices: readonly Choice[],
): Choice {
  const choice = choices.find((each) => each === value);
  if (choice === undefined) throw invalid(field, value, `it must be one of ${choices.join(", ")}`);
  return choice;
}

function bindingOf(acl: In.Acl): AclBinding {
  return {
    resourceType: oneOf("resource_type", acl.resourceType, RESOURCE_TYPES),
    resourceName: acl.resourceName,
    patternType: oneOf("pattern_type", acl.patternType, PATTERN_TYPES),
    principal: acl.principal,
    host: acl.host,
    operation: oneOf("operation", acl.operation, ACL_OPERATIONS),
    permission: oneOf("permission", acl.permission, ACL_PERMISSIONS),
  };
}

function filterOf(filter: Partial<In.AclFilter>): AclFilter {
  const optional = <Choice extends string>(
    field: string,
    value: string | undefined,
    choices: readonly Choice[],
  ): Choice | undefined => (value === undefined ? undefined : oneOf(field, value, choices));
  return {
    resourceType: optional("resource_type", filter.resourceType, RESOURCE_TYPES),
    resourceName: filter.resourceName,
    patternType: optional("pattern_type", filter.patternType, [...PATTERN_TYPES, "match"] as const),
    principal: filter.principal,
    host: filter.host,
    operation: optional("operation", filter.operation, ACL_OPERATIONS),
    permission: optional("permission", filter.permission, ACL_PERMISSIONS),
  };
}

/** An empty name is the default entity. */
function entityOf(message: In.QuotaEntity | undefined): QuotaEntity {
  return Object.fromEntries(
    QUOTA_ENTITY_FIELDS.flatMap((field) => {
      const name = message?.[field];
      return name === undefined ? [] : [[field, name === "" ? null : name]];
    }),
  );
}
