/** The routes that administer users, ACLs, quotas and topic limits. */
import type { z } from "zod";
import type { AccessChange, Admin } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { ACL_OPERATIONS } from "../../../../core/security/acl/binding.ts";
import { changeLimit } from "../../../services/inspect/limit-change.ts";
import { bodyText, JSON_TYPE, parseBody, validated } from "../../json-body.ts";
import {
  Acl,
  AclExplanation,
  AclList,
  AclPage,
  AclQuestion,
  AclsQuery,
  Changed,
  LimitChange,
  LimitPage,
  NewPassword,
  NewUser,
  QuotaChange,
  QuotaPage,
  Rights,
  RightsQuery,
  SearchQuery,
  UserPage,
} from "../access-contract.ts";
import { IdQuery } from "../contract.ts";
import { matches, pageOf } from "../paging.ts";
import { type Call, type Route, route } from "../route.ts";

/** Clients and proxies limit the size of the headers. */
const WARNINGS_COUNT = 5;

/** All calls go to this broker, so that a list shows the change before it. */
function withAdmin<Result>(
  { exchange, gateway }: Pick<Call, "exchange" | "gateway">,
  use: (admin: Admin) => Promise<Result>,
): Promise<Result> {
  return gateway.withLocalAdmin(exchange.caller, use);
}

/** Makes a change, and passes on the broker's warnings. */
async function change(
  call: Pick<Call, "exchange" | "gateway">,
  make: (admin: Admin) => Promise<AccessChange | readonly AccessChange[]>,
): Promise<Changed> {
  const changes = [await withAdmin(call, make)].flat();
  const warnings = [...new Set(changes.flatMap((each) => each.warnings))];
  for (const warning of warnings.slice(0, WARNINGS_COUNT)) call.exchange.warn(warning);
  if (warnings.length > WARNINGS_COUNT)
    call.exchange.warn(`the change has ${warnings.length - WARNINGS_COUNT} more warnings`);
  return { changed: changes.some(({ changed }) => changed) };
}

/** The usual errors quote the body, which here has a password. */
async function secretBody<Schema extends z.ZodObject>(
  { exchange }: Pick<Call, "exchange">,
  schema: Schema,
): Promise<z.output<Schema>> {
  const text = await bodyText(exchange, [JSON_TYPE]);
  try {
    return validated(schema, await parseBody(exchange, text));
  } catch (thrown) {
    const { code, field = "body" } = thrown as OttlaError;
    if (code !== "INVALID_REQUEST") throw thrown;
    const message = `${field} is invalid; expected a JSON object with the strings ${Object.keys(schema.shape).join(" and ")}`;
    throw new OttlaError("INVALID_REQUEST", message, { field });
  }
}

export const ACCESS_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/users",
    api: "admin",
    name: "listUsers",
    summary: "List the users in the cluster's metadata",
    query: SearchQuery,
    response: UserPage,
    handle: async (call) => {
      const all = await withAdmin(call, (admin) => admin.listUsers());
      const found = all.filter(({ name }) => matches(name, call.query.search));
      const [users, page] = pageOf(found, call.query);
      return { users, ...page };
    },
  }),
  route({
    method: "POST",
    path: "/users",
    api: "admin",
    name: "createUser",
    summary: "Create a user with a password",
    accepts: { [JSON_TYPE]: NewUser },
    handle: async (call) => {
      const { name, password } = await secretBody(call, NewUser);
      await change(call, (admin) => admin.createUser(name, password));
    },
  }),
  route({
    method: "PATCH",
    path: "/users/{user}",
    api: "admin",
    name: "changePassword",
    summary: "Change a user's password, and end the user's sessions",
    query: IdQuery,
    accepts: { [JSON_TYPE]: NewPassword },
    handle: async (call) => {
      const { password } = await secretBody(call, NewPassword);
      const name = call.query.id ?? call.params.user;
      await change(call, (admin) => admin.alterUser(name, password));
    },
  }),
  route({
    method: "DELETE",
    path: "/users/{user}",
    api: "admin",
    name: "deleteUser",
    summary: "Delete a user; the user's ACLs stay",
    query: IdQuery,
    handle: async (call) => {
      await change(call, (admin) => admin.deleteUsers([call.query.id ?? call.params.user]));
    },
  }),
  route({
    method: "GET",
    path: "/acls",
    api: "admin",
    name: "listAcls",
    summary: "List ACLs",
    query: AclsQuery,
    response: AclPage,
    handle: async (call) => {
      const { principal, resourceName, resourceType, search } = call.query;
      const all = await withAdmin(call, (admin) =>
        admin.describeAcls({ principal, resourceType, resourceName, patternType: "match" }),
      );
      const found = all.filter((acl) => matches(`${acl.principal} ${acl.resourceName}`, search));
      const [acls, page] = pageOf(found, call.query);
      return { acls, ...page };
    },
  }),
  route({
    method: "POST",
    path: "/acls",
    api: "admin",
    name: "createAcls",
    summary: "Add ACLs. If one can never match, none is added",
    body: AclList,
    response: Changed,
    handle: (call) => change(call, (admin) => admin.createAcls(call.body.acls)),
  }),
  route({
    method: "DELETE",
    path: "/acls",
    api: "admin",
    name: "deleteAcl",
    summary: "Remove one ACL; the response lists it if it existed",
    query: Acl,
    response: AclList,
    handle: async (call) => ({
      acls: await withAdmin(call, (admin) => admin.deleteAcls([call.query])),
    }),
  }),
  route({
    method: "GET",
    path: "/acls/explain",
    api: "admin",
    name: "explainAcl",
    summary: "Name the rule that allows or denies an operation",
    query: AclQuestion,
    response: AclExplanation,
    handle: async (call) => {
      const groups = call.query.groups
        ?.split(";")
        .map((name) => name.trim())
        .filter(Boolean);
      return await withAdmin(call, (admin) => admin.explainAcl({ ...call.query, groups }));
    },
  }),
  route({
    method: "GET",
    path: "/rights",
    api: "admin",
    name: "getRights",
    summary: "List what the caller may do with a resource. Nothing is audited",
    query: RightsQuery,
    response: Rights,
    handle: async ({ exchange: { broker }, query: { resourceName, resourceType } }) => ({
      operations: ACL_OPERATIONS.filter(
        (operation) => operation !== "all" && broker.allows(operation, resourceType, resourceName),
      ),
    }),
  }),
  route({
    method: "GET",
    path: "/quotas",
    api: "admin",
    name: "listQuotas",
    summary: "List client quotas",
    query: SearchQuery,
    response: QuotaPage,
    handle: async (call) => {
      const all = await withAdmin(call, (admin) => admin.describeClientQuotas({}));
      const found = all.filter(({ entity }) =>
        matches(Object.values(entity).join(" "), call.query.search),
      );
      const [quotas, page] = pageOf(found, call.query);
      return { quotas, ...page };
    },
  }),
  route({
    method: "PATCH",
    path: "/quotas",
    api: "admin",
    name: "changeQuotas",
    summary: "Set or remove the quotas of an entity",
    body: QuotaChange,
    response: Changed,
    handle: (call) => change(call, (admin) => admin.alterClientQuotas([call.body])),
  }),
  route({
    method: "GET",
    path: "/limits",
    api: "admin",
    name: "listLimits",
    summary: "List topic limits, and the topics that break them",
    query: SearchQuery,
    response: LimitPage,
    handle: async (call) => {
      const all = await withAdmin(call, (admin) => admin.describeTopicLimits());
      const found = all.filter(({ prefix }) => matches(prefix, call.query.search));
      const [limits, page] = pageOf(found, call.query);
      return { limits, ...page };
    },
  }),
  route({
    method: "PATCH",
    path: "/limits",
    api: "admin",
    name: "changeLimit",
    summary: "Set or remove the rules of a topic prefix",
    body: LimitChange,
    response: Changed,
    handle: (call) => change(call, (admin) => changeLimit(admin, call.body)),
  }),
];
