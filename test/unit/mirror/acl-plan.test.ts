import { expect, test } from "vitest";
import type { StoredAcl } from "../../../src/core/security/acl/binding.ts";
import { type AclState, planAcls } from "../../../src/mirror/acls/core/plan.ts";

/** A name that ends in a dash is a prefix. */
function acl(text: string): StoredAcl {
  const [permission, user, operation, resourceType, resourceName, origin = "old"] = text.split(" ");
  const patternType = resourceName.endsWith("-") ? "prefixed" : "literal";
  return {
    permission,
    principal: user.includes(":") ? user : `User:${user}`,
    host: "*",
    operation,
    resourceType,
    resourceName,
    patternType,
    origin,
  } as StoredAcl;
}

const NOTHING = { topics: [], groups: new Map() };
const MOVED = { topics: ["bill-out"], groups: new Map([["report", ["clicks"]]]) };
const OF_MOVED = [
  "allow billing write topic bill-",
  "allow billing read topic clicks",
  "allow billing read group billing",
  "allow billing write transactional-id bill-",
  "deny billing write topic bill-secret",
  "allow report read topic clicks",
  "allow report read group report",
  "allow * describe topic *",
].map(acl);
const OF_OTHERS = ["allow web write topic clicks", "allow audit read group *"].map(acl);
const ALL = [...OF_MOVED, ...OF_OTHERS];

const plan = (state: Partial<AclState>) =>
  planAcls({
    scope: { matches: () => true, hasSchemas: false },
    source: [],
    sourceClusterId: "old",
    target: ALL,
    isReversed: false,
    moved: NOTHING,
    topics: ["clicks"],
    targetTopics: ["clicks", "bill-out"],
    ...state,
  });

test("only the cluster that an ACL came from revokes it", () => {
  expect(plan({}).remove).toHaveLength(ALL.length);
  expect(plan({ sourceClusterId: "another" }).remove).toEqual([]);
});

test("tidying the source takes nothing from a moved application", () => {
  const { keep, remove, warnings } = plan({ moved: MOVED });
  expect([keep, remove]).toEqual([OF_MOVED, OF_OTHERS.toReversed()]);
  expect(warnings.join()).toContain("8 ACLs deleted on the source, but kept");
});

test.each([
  [["deny billing all topic *"], 0],
  [["deny * read group report"], 0],
  [["deny report read topic clicks", "allow Group:staff read topic *"], 0],
  [["deny report read topic clicks", "allow report read topic *"], 0],
  [["deny web write topic clicks", "allow billing read group second"], 2],
])("of the new ACLs %j, %i are copied after a move", (texts, count) => {
  const source = [...ALL, ...texts.map(acl)];
  expect(plan({ source, moved: MOVED }).create).toHaveLength(count);
  expect(plan({ source }).create).toHaveLength(texts.length);
});

test("a demoted cluster follows its successor, but keeps its denies and administrators", () => {
  const target = [
    "allow web write topic clicks",
    "allow fired read topic clicks",
    "deny web read topic clicks",
    "allow mirror describe topic *",
    "allow mirror alter cluster kafka-cluster",
    "allow monitor all topic ottla-monitor",
  ].map((text) => acl(`${text} demoted`));
  const state = { target, source: [target[0]] };
  expect(plan({ ...state, isReversed: true })).toMatchObject({
    adopt: [target[0]],
    remove: [target[1]],
  });
  expect(plan(state)).toMatchObject({ adopt: [], remove: [] });
});

test("the ACLs of promoted topics and of the target's own topics stay", () => {
  const kept = ["allow deploy alter-configs topic bill-out", "allow audit write topic new"].map(
    acl,
  );
  expect(plan({ target: kept, moved: { ...MOVED, own: ["new"] } }).keep).toEqual(kept);
});

test("the operator decides about a user that only a wildcard shows as moved", () => {
  const state = {
    target: [acl("allow leaver read topic *")],
    source: [acl("deny leaver read topic clicks")],
  };
  const { undecided, ...rest } = plan({ ...state, moved: MOVED });
  expect(rest).toMatchObject({ keep: [], remove: [], create: [] });
  expect(undecided).toHaveLength(2);
  expect(plan({ ...state, moved: { ...NOTHING, own: ["new"] } }).remove).toEqual(state.target);
});

test("the operator also decides about a prefix of the target's own topic", () => {
  const state = {
    target: [acl("allow team read topic team-")],
    moved: { ...NOTHING, own: ["team-x"] },
  };
  expect(plan(state)).toMatchObject({ keep: [], remove: [], undecided: [expect.any(String)] });
});

test("an ACL is local only towards the cluster that was mirrored then", () => {
  const target = ["old", "kafka"].map((id) => acl(`allow ${id} read topic clicks local:${id}`));
  expect(plan({ target, isReversed: true }).remove).toEqual([target[1]]);
});
