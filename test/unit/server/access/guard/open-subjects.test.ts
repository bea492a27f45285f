/** Subjects without ACLs under `allow.everyone.if.no.acl.found=true`. */
import { expect, test } from "vitest";
import { type AclOperation, aclKey } from "../../../../../src/core/security/acl/binding.ts";
import { Decisions } from "../../../../../src/server/access/guard/decisions.ts";

const GRANTS = { owner: "all", reader: "read", writer: "write", remover: "delete" } as const;
const ACLS = new Map(
  Object.entries(GRANTS).map(([user, operation]) => {
    const resource = { resourceType: "topic", resourceName: "t", patternType: "literal" } as const;
    const rule = { principal: `User:${user}`, host: "*", operation, permission: "allow" } as const;
    return [aclKey({ ...resource, ...rule }), { ...resource, ...rule }];
  }),
);
const ALL: AclOperation[] = ["read", "write", "delete", "describe-configs", "alter-configs"];

test.each([
  ["stranger", "t-value", []],
  ["remover", "t-value", []],
  ["reader", "t-value", ["read", "describe-configs"]],
  ["writer", "t-key", ["read", "write", "describe-configs"]],
  ["owner", "t-value", ALL],
  ["stranger", "open-value", ALL],
])("%s has no more rights on %s than on its topic", (user, subject, rights) => {
  const policy = { superUsers: new Set<string>(), allowIfNoAcl: true };
  const decisions = new Decisions(ACLS, policy, { principal: `User:${user}`, host: "10.0.0.1" });
  expect(ALL.filter((each) => decisions.of(each, "subject", subject).allowed)).toEqual(rights);
});
