import { expect, test } from "vitest";
import { aclKey } from "../../../src/core/security/acl/binding.ts";
import { topicAcl } from "../../../tools/sim/clients/programs/acl-users.ts";
import { AclInvariants, DENIED } from "../../../tools/sim/invariants/a-acls.ts";

const READ = topicAcl("User:alice", "read", "orders");
const ACCESS = { node: "a", principal: "User:alice", operation: "read", topic: "orders" } as const;
const NO_ACLS = { acls: new Map(), index: 1 };
const GRANTED = { acls: new Map([[aclKey(READ), READ]]), index: 2 };
const DENIAL = { code: DENIED, message: "" } as const;

function broken(play: (acls: AclInvariants) => void): readonly string[] {
  const names: string[] = [];
  const fail = (name: string): void => void names.push(name.slice(0, 2));
  const acls = new AclInvariants({ fail, nodes: ["a"], imageOf: () => GRANTED });
  play(acls);
  acls.atEnd();
  return names;
}

test("A1 compares each answer with the applied ACLs", () => {
  expect(broken((acls) => acls.onAnswer(ACCESS, NO_ACLS, undefined))).toEqual(["A1"]);
  expect(broken((acls) => acls.onAnswer(ACCESS, GRANTED, DENIAL))).toEqual(["A1"]);
  expect(broken((acls) => acls.onAnswer(ACCESS, GRANTED, undefined))).toEqual([]);
});

test("A2 refuses records after a revocation", () => {
  expect(broken((acls) => acls.onStillServed(ACCESS, NO_ACLS))).toEqual(["A2"]);
  expect(broken((acls) => acls.onStillServed(ACCESS, GRANTED))).toEqual([]);
});

test("A3 allows old ACLs only on a broker that ran when they changed", () => {
  const deniesLate = (restarted: string) => (acls: AclInvariants) => {
    acls.onMetadata({ before: NO_ACLS, after: GRANTED });
    acls.onProcessStart({ node: { name: restarted } });
    acls.onAnswer(ACCESS, NO_ACLS, DENIAL);
  };
  expect(broken(deniesLate("a"))).toEqual(["A3"]);
  expect(broken(deniesLate("b"))).toEqual([]);
});

test("A4 notices an acknowledged deletion that is lost", () => {
  expect(broken((acls) => acls.expect(READ, false))).toEqual(["A4"]);
  expect(broken((acls) => acls.expect(READ, true))).toEqual([]);
});
