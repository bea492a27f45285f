/** Which identities a token may take. */
import { expect, onTestFinished, test } from "vitest";
import { anonymousCaller } from "../../../../../src/server/operations/caller.ts";
import { aclOf } from "../guard/guard-fixture.ts";
import { openLogins } from "./login-fixture.ts";

async function open(settings: Record<string, string> = {}) {
  const fixture = await openLogins("GRPC", {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    ...settings,
  });
  onTestFinished(fixture.close);
  const attempt = { caller: anonymousCaller("SECURE", "10.0.0.7"), mechanism: "Bearer" };
  const logIn = async (claims) =>
    fixture.authenticator?.of("SECURE")?.token(attempt, await fixture.provider.token(claims));
  return { ...fixture, logIn };
}

test.each([
  ["admin", {}, "failed"],
  ["admin", { "authorizer.mode": "audit" }, "failed"],
  ["admin", { "super.users": "User:admin" }, "succeeded"],
  ["admin", { "super.users": "User:root", "admin.password.file": "" }, "succeeded"],
  ["admin", { "authorizer.class.name": "" }, "succeeded"],
  ["ANONYMOUS", { "super.users": "User:ANONYMOUS" }, "failed"],
  ["*", {}, "failed"],
])("a token for %s with %j has %s", async (sub, settings, outcome) => {
  const { logIn } = await open(settings);
  expect(await logIn({ sub })).toMatchObject({ outcome });
});

test("a token always names a user", async () => {
  const { logIn } = await open();
  expect(await logIn({ sub: "Ottla:broker" })).toMatchObject({
    session: { principal: "User:Ottla:broker" },
  });
});

const NAME_KEY = "sasl.oauthbearer.sub.claim.name";
const as = (user: string) => ({ session: { principal: `User:${user}` } });
const refused = (text: string) => ({ outcome: "failed", message: expect.stringContaining(text) });

test.each([
  ["name, sub", { name: "orders", sub: "1" }, as("orders")],
  ["name, sub", { sub: "orders" }, as("sub:orders")],
  ["name, sub", { name: null, sub: "admin" }, as("sub:admin")],
  ["name, sub", { name: "sub:orders" }, refused('starts with "sub:"')],
  ["name, sub", { name: " " }, refused('no "name" claim')],
  ["name, sub", { name: 7 }, refused('no "name" claim')],
  ["name, sub", { sub: undefined }, refused('no "name" or "sub" claim')],
  ["name,a,a:b", { a: "b:orders" }, refused('starts with "a:b:"')],
  ["name,a,a:b", { "a:b": "orders" }, as("a:b:orders")],
  ["name", { name: "sub:orders" }, as("sub:orders")],
  ["email", { email: "a@b", email_verified: true }, as("a@b")],
  ["email", { email: "a@b", email_verified: "true" }, as("a@b")],
  ["email", { email: "a@b" }, as("a@b")],
  ["email", { email: "a@b", email_verified: "false" }, refused("not verified")],
  ["email,sub", { email: "a@b", email_verified: false }, refused("not verified")],
  ["name,email", { email: "a@b", email_verified: false }, refused("not verified")],
  ["sub", { email: "a@b", email_verified: false }, as("alice")],
])("the name from %s of %j", async (names, claims, result) => {
  const { logIn } = await open({ [NAME_KEY]: names });
  expect(await logIn(claims)).toMatchObject(result);
});

test("a list of no claims stops the start", async () => {
  await expect(open({ [NAME_KEY]: "," })).rejects.toThrow(`${NAME_KEY} is ","; expected a claim`);
});

test("a session has the token's groups", async () => {
  const { logIn } = await open({ "sasl.oauthbearer.groups.claim.name": "groups" });
  expect(await logIn({ groups: ["shop"] })).toMatchObject({ session: { groups: ["shop"] } });
});

test("a listener without a groups claim warns once of the ACLs that it cannot apply", async () => {
  const { logIn, logs, state } = await open();
  state.image = { ...state.image, acls: new Map([["", aclOf("Group:shop", "deny read topic t")]]) };
  for (const sub of ["ann", "bob"])
    expect(await logIn({ sub, groups: ["shop"] })).toMatchObject({ session: { groups: [] } });
  expect(logs.filter((line) => line.includes("groups.claim.name"))).toHaveLength(1);
});
