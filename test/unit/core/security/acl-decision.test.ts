import { expect, test } from "vitest";
import {
  type AclBinding,
  type AclOperation,
  aclKey,
  findAcls,
} from "../../../../src/core/security/acl/binding.ts";
import { decide, decideAny } from "../../../../src/core/security/acl/decide.ts";

const NAMES = ["a", "ab", "abc", "b", "ba", "*"];
const OPERATIONS = [
  "read",
  "write",
  "alter",
  "describe",
  "create",
  "alter-configs",
  "describe-configs",
] as const;
const GRANTED_BY: Partial<Record<AclOperation, readonly AclOperation[]>> = {
  describe: ["read", "write", "delete", "alter"],
  "describe-configs": ["alter-configs"],
};
const ALICE = { principal: "User:alice", host: "10.0.0.1" };

function generated(seed: number): AclBinding[] {
  let state = seed * 7_919 + 1;
  const pick = <const Item>(items: readonly Item[]): Item => {
    state = (state * 48_271) % 2_147_483_647;
    return items[state % items.length] as Item;
  };
  return Array.from({ length: seed % 25 }, () => ({
    resourceType: pick(["topic", "topic", "group"]),
    resourceName: pick(NAMES),
    patternType: pick(["literal", "prefixed"]),
    principal: pick(["User:alice", "User:bob", "User:*"]),
    host: pick(["*", "10.0.0.1", "10.0.0.2"]),
    operation: pick([...OPERATIONS, "all"]),
    permission: pick(["allow", "allow", "deny"]),
  }));
}

const mapOf = (list: readonly AclBinding[]) => new Map(list.map((acl) => [aclKey(acl), acl]));

/** The rules as Kafka documents them, by a scan of all ACLs. */
function model(list: readonly AclBinding[], operation: AclOperation, name: string) {
  const ofResource = list.filter(
    ({ patternType, resourceName, resourceType }) =>
      resourceType === "topic" &&
      (patternType === "literal"
        ? [name, "*"].includes(resourceName)
        : name.startsWith(resourceName)),
  );
  const own = ofResource.filter(
    (acl) =>
      [ALICE.principal, "User:*"].includes(acl.principal) && [ALICE.host, "*"].includes(acl.host),
  );
  const having = (permission: string, operations: readonly string[]) =>
    own.filter((acl) => acl.permission === permission && operations.includes(acl.operation));
  const denies = having("deny", [operation, "all"]);
  const allows = having("allow", [operation, "all", ...(GRANTED_BY[operation] ?? [])]);
  return { ofResource, deciding: denies.length > 0 ? denies : allows };
}

test.each([false, true])("agrees with a scan of all ACLs, with allowIfNoAcl %s", (allowIfNoAcl) => {
  const policy = { superUsers: new Set<string>(), allowIfNoAcl };
  const names = [...NAMES, ...NAMES.map((name) => `${name}z`), "z"];
  const outcomes = new Set<string>();
  for (let seed = 0; seed < 400; seed++) {
    const list = generated(seed);
    const acls = mapOf(list);
    for (const operation of OPERATIONS) {
      const allowed = names.map((name) => {
        const { deciding, ofResource } = model(list, operation, name);
        const expected =
          ofResource.length === 0 ? allowIfNoAcl : deciding[0]?.permission === "allow";
        const { acl, allowed, reason } = decide(acls, policy, ALICE, operation, "topic", name);
        const named = acl ? deciding.map(aclKey).includes(aclKey(acl)) : deciding.length === 0;
        if (allowed !== expected || !named) expect.fail(`seed ${seed}: ${operation} ${name}`);
        outcomes.add(`${allowed} ${reason}`);
        return expected;
      });
      const any = decideAny(acls, policy, ALICE, operation, "topic");
      expect(any.allowed, `seed ${seed}: ${operation}`).toBe(allowed.includes(true));
    }
    const matched = findAcls(acls, {
      resourceType: "topic",
      resourceName: "abc",
      patternType: "match",
    });
    expect(mapOf(matched)).toEqual(mapOf(model(list, "read", "abc").ofResource));
  }
  expect(outcomes.size).toBe(4);
});

test("a deny does not restrict a super user", () => {
  const everything = { resourceName: "*", patternType: "literal", operation: "all" } as const;
  const acls = mapOf([{ ...ALICE, ...everything, resourceType: "topic", permission: "deny" }]);
  const policy = { superUsers: new Set([ALICE.principal]), allowIfNoAcl: false };
  expect(decide(acls, policy, ALICE, "read", "topic", "a")).toEqual({
    allowed: true,
    reason: "super-user",
  });
});
