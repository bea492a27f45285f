/** The forms in which providers list a token's groups. */
import { expect, test } from "vitest";
import { groupsOfClaims } from "../../../../src/core/security/groups-claim.ts";

test.each([
  [undefined, { groups: ["a"], hasgroups: true }, []],
  ["groups", { groups: ["b", "a", "b", ""] }, ["a", "b"]],
  ["groups", { groups: "CN=a b,DC=c" }, ["CN=a b,DC=c"]],
  ["groups", { groups: null }, []],
  ["constructor", {}, []],
  ["$.realm_access.roles", { realm_access: { roles: ["a"] } }, ["a"]],
  ["a.b", { "a.b": ["literal"], a: { b: ["path"] } }, ["literal"]],
  ["access.my.app.roles", { access: { "my.app": { roles: ["a"] } } }, ["a"]],
  ["roles", { roles: ["a"], _claim_names: { groups: "src1" }, hasgroups: true }, ["a"]],
])("the claim %s of %j is %j", (name, claims, groups) => {
  expect(groupsOfClaims(claims, name)).toEqual({ groups });
});

test.each([
  ["overage", { _claim_names: { groups: "src1" } }],
  ["overage", { hasgroups: true }],
  ["list of strings", { groups: ["a", 7] }],
  ["list of strings", { groups: { a: true } }],
  ["the limit is", { groups: "a".repeat(70_000) }],
])("a token is refused with the words: %s", (words, claims) => {
  expect(groupsOfClaims(claims, "groups")).toEqual({ reason: expect.stringContaining(words) });
});
