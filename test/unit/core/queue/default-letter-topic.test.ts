/** The name of a queue's default dead-letter topic, and the rights on it. */
import { expect, test } from "vitest";
import { checkTopicName } from "../../../../src/core/metadata/decide/topics/topic-names.ts";
import type { LetterOrigin } from "../../../../src/core/metadata/letter-origins.ts";
import { defaultLetterTopic, queueOfLetterTopic } from "../../../../src/core/model/dead-letters.ts";
import type { AclOperation } from "../../../../src/core/security/acl/binding.ts";
import { Decisions } from "../../../../src/server/access/guard/decisions.ts";
import { aclOf } from "../../server/access/guard/guard-fixture.ts";

test("every id has a valid name of its own, also if `.` and `_` count as one", () => {
  const pieces = ["", "a", ".", "_", "-", "--", "5f", "--5f-", " ", "é", "\ud83d"];
  const short = pieces.flatMap((a) => pieces.flatMap((b) => pieces.map((c) => a + b + c)));
  const long = ["a", "b", "_"].flatMap((end) => ["x", "_"].map((unit) => unit.repeat(1_000) + end));
  const ids = [...new Set([...short, ...long])].filter((id) => id !== "");
  const names = ids.map(defaultLetterTopic);
  for (const name of names) checkTopicName(name);
  expect(new Set(names.map((name) => name.replaceAll(".", "_"))).size).toBe(ids.length);
  expect(names.map(queueOfLetterTopic)).toEqual(
    ids.map((id) => (id.length > 999 ? undefined : id)),
  );
  expect(defaultLetterTopic("billing.mail-2")).toBe("__dead-letters.billing.mail-2");
});

const TOPIC = "__dead-letters.mail";
const KNOWN: LetterOrigin = { groupId: "mail", sources: ["jobs", "more"] };
const WORKER = ["read group mail", "read topic jobs", "read topic more"];

function decisionsOf(lines: readonly string[], origin = KNOWN, allowIfNoAcl = false): Decisions {
  const all = [aclOf("other", "read topic more"), ...lines.map((line) => aclOf("ann", line))];
  const acls = new Map(all.map((acl, at) => [`${at}`, acl]));
  const policy = { superUsers: new Set<string>(), allowIfNoAcl };
  const ann = { principal: "User:ann", host: "10.0.0.1" };
  return new Decisions(acls, policy, ann, undefined, new Map([[TOPIC, origin]]));
}

const may = (decisions: Decisions, operation: AclOperation) =>
  decisions.of(operation, "topic", TOPIC).allowed;

test("reading needs the group and every source, whatever the topic's own ACLs say", () => {
  expect(may(decisionsOf(WORKER), "read")).toBe(true);
  for (const lacking of WORKER) {
    const rest = WORKER.filter((line) => line !== lacking);
    expect(may(decisionsOf([...rest, `all topic ${TOPIC}`]), "read")).toBe(false);
  }
  const unknown = { groupId: "mail", sources: undefined };
  expect(may(decisionsOf(["all topic *", "all group *"], unknown), "read")).toBe(false);
});

test("allow.everyone.if.no.acl.found neither shows nor deletes the letters of a guarded topic", () => {
  const stranger = decisionsOf([], KNOWN, true);
  for (const operation of ["read", "delete", "alter-configs"] as const)
    expect(may(stranger, operation)).toBe(false);
});

test("the marks of a redrive follow the rights on the letters", () => {
  const marks = (lines: readonly string[]) =>
    decisionsOf(lines).of("read", "group", "mail.redrive");
  expect(marks(WORKER).allowed).toBe(true);
  expect(marks(["read group mail"]).allowed).toBe(false);
  expect(may(decisionsOf(WORKER), "delete")).toBe(false);
});
