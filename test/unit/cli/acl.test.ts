import { expect, test } from "vitest";
import { bindingsOf, filtersOf } from "../../../src/cli/access/acl-selection.ts";
import { AclSuggestions, addCommand } from "../../../src/cli/access/acl-suggestions.ts";
import { formatAcl } from "../../../src/core/security/acl/binding.ts";

const user = ["alice"];

test("--producer and --consumer give the rights that kafka-acls gives", () => {
  const resources = { topic: ["t"], group: ["g"], transactionalId: ["x"] };
  const acls = bindingsOf({ user, producer: true, consumer: true, ...resources });
  expect(
    acls.map(formatAcl).map((text) => text.replace("allow User:alice from * to ", "")),
  ).toEqual([
    ...["write topic t", "describe topic t", "create topic t", "read topic t", "read group g"],
    ...["write transactional-id x", "describe transactional-id x"],
  ]);
});

test.each([
  [{ topic: ["t"], producer: true }, /--user/],
  [{ user: [""], topic: ["t"], producer: true }, /--user is empty/],
  [{ user, topic: ["t"] }, /--operation/],
  [{ user, topic: ["t"], consumer: true }, /--group/],
] as const)("selection %# is refused", (selection, message) => {
  expect(() => bindingsOf(selection)).toThrow(message);
});

test("a filter for a user alone matches every pattern type", () => {
  expect(filtersOf({ user }, "literal")).toEqual([{ principal: "User:alice" }]);
  expect(filtersOf({ topic: ["t"] }, "literal")).toMatchObject([{ patternType: "literal" }]);
});

test("suggestions leave out what is implied, denied on purpose or a wildcard", () => {
  const denial = (operation: string, resourceType: string, resourceName: string, rule = "") =>
    JSON.stringify({
      event: "denial",
      principal: "User:a",
      operation,
      resourceType,
      resourceName,
      rule,
    });
  const suggestions = new AclSuggestions();
  for (const line of [
    "a denial, but no JSON",
    '{"event":"denial"',
    denial("describe", "topic", "t"),
    `broker-1  | ${denial("write", "topic", "t")}`,
    denial("idempotent-write", "cluster", "kafka-cluster"),
    denial("read", "group", "it's $(x)"),
    denial("read", "group", "*"),
    denial("read", "group", "a\nb"),
    denial("read", "topic", "secret", "deny User:a from * to read topic secret"),
  ]) {
    suggestions.add(line);
  }
  expect(
    suggestions
      .acls()
      .map((acl) => addCommand(acl, "cmd"))
      .join(),
  ).not.toContain("$(x)");
  expect(suggestions.acls().map((acl) => addCommand(acl, "posix"))).toEqual([
    "ottla acl add --user User:a --group 'it'\\''s $(x)' --operation read",
    "ottla acl add --user User:a --topic t --operation write",
  ]);
  expect(suggestions.skippedCount).toBe(3);
});

test("--principal selects a group, beside --user", () => {
  const options = {
    user: ["ann"],
    principal: ["Group:shop"],
    topic: ["t"],
    operation: ["read"],
  } as const;
  for (const selected of [bindingsOf(options), filtersOf(options, "literal")]) {
    expect(selected.map(({ principal }) => principal)).toEqual(["User:ann", "Group:shop"]);
  }
});
