/** The ACLs of a token's groups. */
import { beforeAll, expect, test } from "vitest";
import { GuardedBroker } from "./guard-fixture.ts";

let broker: GuardedBroker;
beforeAll(async () => {
  broker = await GuardedBroker.start(["t", "u"], { "super.users": "User:root;Group:ops" });
  await broker.grant("Group:shop", "write topic t");
  await broker.grant("Group:interns", "deny all topic *");
  await broker.grant("Group:*", "read group staff");
  await broker.grant("ann", "read topic u");
});

test.each([
  [["shop"], ["t", "u"]],
  [[], ["u"]],
  [["interns", "shop"], []],
  [["billing", "interns", "shop"], []],
  [["interns,shop"], ["u"]],
  [["Shop", "root", "User:root", "*"], ["u"]],
  [
    ["interns", "ops"],
    ["t", "u"],
  ],
])("one user's token with %j sees %j", async (groups, topics) => {
  const ann = broker.member(...groups);
  expect(["t", "u"].filter((name) => ann.image().topicIds.has(name))).toEqual(topics);
  const isProducer = await broker.settle(
    ann.initProducerId().then(
      () => true,
      () => false,
    ),
  );
  expect(isProducer).toBe(topics.includes("t"));
  expect(ann.whoAmI().isSuperUser).toBe(groups.includes("ops"));
  expect(ann.allows("read", "group", "staff")).toBe(groups.length > 0);
});

test("a user does not get the rights of a group with its name", () => {
  for (const name of ["shop", "Group:shop", "Group:ops"])
    expect(broker.as(name).allows("write", "topic", "t")).toBe(false);
});

test("an explanation counts the caller's own groups, and other groups need a right", () => {
  const question = {
    principal: "User:ann",
    host: "",
    operation: "write",
    resourceType: "topic",
    resourceName: "t",
  } as const;
  const ann = broker.member("shop");
  expect(ann.explainAcl(question)).toMatchObject({ allowed: true, groups: ["shop"] });
  expect(ann.explainAcl({ ...question, groups: [] }).allowed).toBe(false);
  expect(ann.explainAcl({ ...question, principal: "Group:shop" }).allowed).toBe(true);
  expect(() => ann.explainAcl({ ...question, groups: ["ops"] })).toThrow("lacks the right");
  expect(broker.member("ops").explainAcl({ ...question, principal: "User:bob" }).allowed).toBe(
    false,
  );
});
