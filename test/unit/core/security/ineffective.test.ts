import { expect, it } from "vitest";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";
import { type AclBinding, aclKey } from "../../../../src/core/security/acl/binding.ts";
import type { AccessFacts } from "../../../../src/core/security/ineffective.ts";
import type { QuotaEntity } from "../../../../src/core/security/quota/entity.ts";
import {
  aclVerdict,
  deletionVerdict,
  quotaVerdict,
  userVerdict,
} from "../../../../src/core/security/verdicts.ts";

const FACTS: AccessFacts = {
  fileUser: "admin",
  staticUsers: new Set(["legacy"]),
  takesTokens: false,
  superUsers: new Set(["User:admin"]),
  isAuditMode: false,
  groupsEnabled: true,
};
const DENY: AclBinding = {
  principal: "User:alice",
  permission: "deny",
  operation: "read",
  resourceType: "topic",
  resourceName: "orders",
  patternType: "literal",
  host: "*",
};
const ACCEPTED = { refusal: undefined, warnings: [] };

const ofAcl = (acl: Partial<AclBinding>, facts: Partial<AccessFacts> = {}) =>
  aclVerdict({ ...DENY, ...acl }, EMPTY_IMAGE, { ...FACTS, ...facts });

it("warns of a principal that differs from a user only in case", () => {
  expect(ofAcl({ principal: "User:Legacy" }).warnings).toEqual([
    "Legacy does not match the user legacy, because case matters",
  ]);
  expect(ofAcl({ principal: "User:legacy" })).toEqual(ACCEPTED);
  const image = { ...EMPTY_IMAGE, topicIds: new Map([["Orders", "id"]]) };
  expect(aclVerdict(DENY, image, FACTS).warnings).toEqual([
    expect.stringContaining("topic Orders"),
  ]);
  const quota = quotaVerdict({ user: "LEGACY" }, ["producer_byte_rate"], image, FACTS);
  expect(quota.warnings).toEqual([expect.stringContaining("user legacy")]);
});

it.each<[Partial<AclBinding>, string]>([
  [{ principal: "User:alice,User:bob" }, "which is a list"],
  [{ resourceName: "shop.*" }, 'did you mean the prefix "shop."?'],
  [{ resourceName: "shop.*", patternType: "prefixed" }, 'the prefix "shop."'],
  [{ resourceName: "*", patternType: "prefixed" }, "the literal name *, for every topic"],
  [{ resourceName: ".*" }, "the literal name *"],
  [{ resourceType: "group", resourceName: "app-*" }, 'the prefix "app-"'],
  [{ resourceName: "orders " }, 'did you mean "orders"?'],
  [{ resourceName: "a,b" }, "matches no topic"],
  [{ principal: "User:alice " }, 'a space at the edge of the name; did you mean "User:alice"?'],
  [{ principal: "User:al\u200bice" }, '"User:al\\u200bice", which has an invisible character'],
  [{ principal: "Group:a\u00a0b" }, 'did you mean "Group:a b"?'],
  [{ principal: "user:alice" }, 'did you mean "User:alice"?'],
  [{ principal: "alice" }, 'did you mean "User:alice"?'],
  [{ principal: "User:user:alice" }, 'did you mean "User:alice"?'],
  [{ principal: "User:Group:shop" }, 'did you mean "Group:shop"?'],
  [{ principal: "Role:x" }, "expected User:NAME or Group:NAME"],
  [{ principal: "User:" }, "expected User:NAME or Group:NAME"],
  [{ principal: "User:batch-*" }, "* is a wildcard only on its own"],
  [{ resourceType: "group", operation: "write" }, "no request checks on a group"],
  [{ resourceType: "delegation-token" }, "no request checks"],
  [{ host: "0.0.0.0" }, "did you mean *"],
])("refuses the ACL %j", (acl, message) => {
  expect(ofAcl(acl).refusal?.message).toContain(message);
});

it.each<Partial<AclBinding>>([
  { resourceName: "*", principal: "User:*", operation: "all" },
  { principal: "Group:/Sales Team" },
  { principal: "User:CN=a,O=Some Firm" },
  { principal: "User:system:serviceaccount:shop:ci" },
  { principal: "User:علی\u200cرضا" },
  { resourceType: "subject", resourceName: ":.shop:orders-value" },
  { principal: "User:admin", permission: "allow" },
])("accepts the ACL %j", (acl) => {
  expect(ofAcl(acl)).toEqual(ACCEPTED);
});

it("accepts a name like a principal where tokens can have it", () => {
  expect(ofAcl({ principal: "User:user:17" }, { takesTokens: true })).toEqual(ACCEPTED);
  expect(ofAcl({ principal: "User:User:a" }, { takesTokens: true }).refusal).toBeDefined();
});

it.each<[Partial<AclBinding>, Partial<AccessFacts>, string]>([
  [{ principal: "User:admin" }, {}, "is a super user"],
  [{}, { isAuditMode: true }, "authorizer.mode is audit"],
  [{ principal: "Group:a" }, { groupsEnabled: false }, "no ACLs of groups"],
  [{ principal: "User:CN=*.example.com" }, {}, "is no wildcard"],
  [{ resourceName: "__dead-letters.mailer" }, {}, "decides who reads it"],
])("warns of the ACL %j with %j", (acl, facts, text) => {
  expect(ofAcl(acl, facts)).toEqual({ warnings: [expect.stringContaining(text)] });
});

it("only warns of a mistake that is stored", () => {
  const acl = { ...DENY, resourceName: "shop.*" };
  const image = { ...EMPTY_IMAGE, acls: new Map([[aclKey(acl), acl]]) };
  expect(aclVerdict(acl, image, FACTS)).toEqual({ warnings: [expect.stringContaining("prefix")] });
});

it.each([
  ["admin", "admin.password.file"],
  ["User:carol", 'did you mean "carol"?'],
  ["a:b", "a colon ends the name"],
  ["bob ", 'did you mean "bob"?'],
  ["*", "every user"],
  ["ANONYMOUS", "without a login"],
])("refuses the user %j", (name, message) => {
  expect(userVerdict(name, EMPTY_IMAGE, FACTS).refusal?.message).toContain(message);
});

it("changes and deletes a stored user, and says which password still works", () => {
  const names = ["a:b", "admin", "legacy"];
  const image = { ...EMPTY_IMAGE, scramCredentials: new Map(names.map((n) => [n, new Map()])) };
  expect(userVerdict("a:b", image, FACTS).refusal).toBeUndefined();
  expect(userVerdict("admin", image, FACTS).refusal).toBeDefined();
  expect(userVerdict("legacy", image, FACTS).warnings.join()).toContain("sasl.jaas.config");
  expect(deletionVerdict("a:b", image, FACTS)).toEqual(ACCEPTED);
  expect(deletionVerdict("admin", image, FACTS)).toEqual({ warnings: [expect.any(String)] });
  expect(deletionVerdict("admin", EMPTY_IMAGE, FACTS).refusal).toBeDefined();
});

it.each<[QuotaEntity, string]>([
  [{ user: "User:ANONYMOUS" }, 'did you mean "ANONYMOUS"?'],
  [{ user: "User:*" }, "did you mean the default user?"],
  [{ user: "Group:shop" }, "do not apply to groups"],
  [{ user: "batch-*" }, "the default user"],
  [{ user: null, clientId: "batch-*" }, "the default client id"],
  [{ user: "<default>" }, "the default user"],
  [{ clientId: " app" }, 'did you mean "app"?'],
])("refuses a quota for %j, but not its removal", (entity, message) => {
  const { refusal } = quotaVerdict(entity, ["producer_byte_rate"], EMPTY_IMAGE, FACTS);
  expect(refusal?.message).toContain(message);
  expect(quotaVerdict(entity, [], EMPTY_IMAGE, FACTS)).toEqual(ACCEPTED);
});
