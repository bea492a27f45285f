/** The console's single sign-on against a real provider, with a clock that the tests move. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, it } from "vitest";
import { HTTP_LIMITS } from "../../../../src/api/http/limits.ts";
import { httpLoginOf } from "../../../../src/api/http/login.ts";
import { startHttpServer } from "../../../../src/api/http/server.ts";
import { clientOf } from "../../../../src/cli/login/saved-token.ts";
import { HTTP_APIS } from "../../../../src/core/config/http-config.ts";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { signIn, startIdentityProvider } from "../../../support/identity-provider.mjs";
import { openLogins, PASSWORDS } from "../../server/access/login/login-fixture.ts";

const PUBLIC = "https://ottla.example";
const SECRET = "s3cret+/=";
const HOUR_MS = 3_600_000;
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function open(settingsOf: (issuer: string) => Record<string, string> = () => ({})) {
  const directory = mkdtempSync(join(tmpdir(), "ottla-sign-on-"));
  const secretFile = join(directory, "secret");
  writeFileSync(secretFile, `\uFEFF${SECRET}\r\n`);
  writeFileSync(join(directory, "index.html"), "<head></head>");
  const provider = await startIdentityProvider({ consoleUrl: PUBLIC, clientSecret: SECRET });
  provider.state.tokenSeconds = 3_600;
  const fixture = await openLogins("HTTP", {
    ...provider.properties,
    "http.apis": HTTP_APIS.join(),
    "console.oidc.client.secret.file": secretFile,
    ...settingsOf(provider.issuer),
  });
  closers.push(() => rmSync(directory, { recursive: true }), provider.close, fixture.close);
  const apis = {
    ...fixture,
    names: HTTP_APIS,
    listenerName: "SECURE",
    limits: HTTP_LIMITS,
    consoleDirectory: directory,
    gateway: async () => ({}),
  };
  const login = httpLoginOf(fixture);
  const { close, port } = await startHttpServer({ ...fixture, apis, login });
  closers.push(close);
  const jar = new Map<string, string>();
  const cookie = () => [...jar.values()].join("; ");
  const send = async (path: string, { method = "GET", ...own }: Record<string, string> = {}) => {
    const init = { method, headers: { cookie: cookie(), ...own }, redirect: "manual" } as const;
    const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
    const cookies = response.headers.getSetCookie();
    for (const each of cookies) {
      if (each.includes("Max-Age=0")) jar.delete(each.split("=")[0]);
      else jar.set(each.split("=")[0], each.split(";")[0]);
    }
    const location = response.headers.get("location");
    return { status: response.status, location, cookies, text: await response.text() };
  };
  const begin = (page = "") => send(`/console/sign-on?return=${encodeURIComponent(page)}`);
  const answer = async (page = ""): Promise<URL> => signIn((await begin(page)).location, "alice");
  const finish = (url: URL, headers = {}) => send(url.pathname + url.search, headers);
  return {
    ...{ answer, begin, finish, fixture, jar, provider: provider.state, secretFile, send },
    logIn: async (page = "") => finish(await answer(page)),
    groups: async () => {
      const { status, text } = await send("/api/v1/session");
      return status === 200 ? JSON.parse(text).groups : status;
    },
    caller: () => login.callerOf({ headers: { cookie: cookie() }, socket: { localPort: port } }),
    /** The provider's clock stays, so its later tokens must last longer. */
    advance: (hours: number) => {
      fixture.state.aheadMs += hours * HOUR_MS;
      provider.state.tokenSeconds += hours * 3_600;
    },
  };
}

it("redirects with the public URL, and keeps 300 groups out of the cookie", async () => {
  const { begin, groups, logIn, provider } = await open();
  provider.groups.alice = Array.from({ length: 300 }, (_, index) => `a-long-group-name-${index}`);
  expect((await begin()).cookies[0]).toMatch(/^__Host-.*HttpOnly; SameSite=Lax; Secure$/);
  const page = `${PUBLIC}/console/topics/a%20b?filter=x%26y`;
  const { cookies, location } = await logIn(page);
  expect(location).toBe(page);
  expect(cookies.at(-1)).toMatch(/^.{1,200}SameSite=Strict; Secure$/);
  expect(await groups()).toHaveLength(300);
});

it("lets tabs log in side by side, bounds their cookies, and returns only to the console", async () => {
  const { answer, begin, finish, jar } = await open();
  for (let count = 0; count < 6; count++) await begin();
  const answers = [await answer(`/console/a?${"x".repeat(3_000)}`), await answer("/metrics")];
  expect(jar.size).toBe(4);
  expect((await finish(answers[0])).location).toBe(`${PUBLIC}/console/a`);
  expect((await finish(answers[1])).location).toBe(`${PUBLIC}/console/`);
});

it("refreshes once for parallel requests, and ends streams only if the groups change", async () => {
  const { advance, caller, groups, logIn, provider } = await open();
  await logIn();
  const { session } = await caller();
  advance(1);
  expect(await Promise.all([groups(), groups(), groups()])).toEqual(Array(3).fill(["shop"]));
  expect(provider.refreshesCount).toBe(1);
  expect(session.ended).toBeUndefined();
  provider.groups.alice = [];
  advance(2);
  expect(await groups()).toEqual([]);
  expect(session.ended).toBeDefined();
  advance(9);
  expect(await groups()).toBe(401);
});

it("ends the session of a disabled person before its token expires", async () => {
  const { advance, groups, logIn, provider } = await open();
  await logIn();
  provider.disabled.push("alice");
  advance(0.75);
  await expect.poll(groups).toBe(401);
});

it("ends the session if a refresh names another user", async () => {
  const { advance, groups, logIn, provider } = await open(() => ({
    "sasl.oauthbearer.sub.claim.name": "nickname",
  }));
  provider.nicknames.alice = "ali";
  await logIn();
  expect(await groups()).toEqual(["shop"]);
  provider.nicknames.alice = "billing";
  advance(2);
  expect(await groups()).toBe(401);
});

it("accepts each state once", async () => {
  const { answer, finish } = await open();
  const url = await answer();
  expect((await finish(url)).status).toBe(303);
  expect((await finish(url)).text).toContain("matches no login");
});

it.each(["state", "nonce"])("refuses an answer with the %s of another login", async (name) => {
  const { close, issuer } = await startIdentityProvider({ consoleUrl: PUBLIC });
  closers.push(close);
  const client = await clientOf({ issuer, clientId: "ottla-cli" });
  const redirectUri = "http://127.0.0.1/callback";
  const { pending, url } = await client.begin(redirectUri);
  const { searchParams } = await signIn(url, "alice");
  const other = { ...pending, [name]: "other" };
  await expect(client.finish(redirectUri, searchParams, other)).rejects.toThrow(`"${name}"`);
});

it("outlasts an outage of the provider, during which passwords work", async () => {
  const { advance, begin, groups, logIn, provider, send } = await open();
  await logIn();
  provider.isDown = true;
  advance(0.75);
  expect(await groups()).toEqual(["shop"]);
  advance(1);
  expect(await groups()).toBe(401);
  expect((await begin()).text).toContain("the identity provider is not available");
  const authorization = `Basic ${btoa(`admin:${PASSWORDS.admin}`)}`;
  expect((await send("/api/v1/session", { authorization })).status).toBe(200);
  provider.isDown = false;
  advance(1);
  expect(await groups()).toEqual(["shop"]);
});

it("ends the session and revokes the refresh token at a logout", async () => {
  const { jar, logIn, provider, send } = await open();
  await logIn();
  const [cookie] = jar.values();
  await send("/api/v1/session", { method: "DELETE" });
  expect((await send("/api/v1/session", { cookie })).status).toBe(401);
  await expect.poll(() => provider.revocationsCount).toBe(1);
});

it("names the setting for a wrong state, redirect, issuer, audience, token or secret", async () => {
  const { answer, begin, finish, fixture, groups, logIn, provider, secretFile } = await open();
  const changed = async (name: string, value: string, headers = {}) => {
    const url = await answer();
    url.searchParams.set(name, value);
    return (await finish(url, headers)).text;
  };
  expect(await changed("state", "other")).toMatch(/the state .*console.public.url/);
  expect((await finish(await answer(), { cookie: "" })).text).toContain("the state");
  expect(await changed("iss", "https://other.example")).toMatch(/iss.*expected.issuer/);
  expect(await changed("error", "<b>$&", { accept: "text/html" })).toContain("&#60;b&#62;$&#38;");
  for (const page of ["http://ottla.example/console/", "//other.example/console/"]) {
    expect((await begin(page)).text).toContain("correct console.public.url");
  }
  provider.audience = "account";
  expect((await logIn()).text).toMatch(/audience is ..account.*expected.audience/);
  provider.format = "opaque";
  expect((await logIn()).text).toContain("console.oidc.token=id");
  writeFileSync(secretFile, "wrong");
  expect((await logIn()).text).toMatch(/invalid_client.*console.oidc.client.secret.file/);
  expect(await groups()).toBe(401);
  expect(fixture.audited).toMatchObject(Array(9).fill({ mechanism: "OIDC", outcome: "failed" }));
  expect(JSON.stringify([fixture.audited, fixture.logs])).not.toMatch(/s3cret|eyJ/);
});

it.each([
  [(issuer: string) => issuer.replace("localhost", "127.0.0.1"), /calls itself ..http:..localhost/],
  [(issuer: string) => `${issuer}/realms/typo`, /404.*expected.issuer/],
  [(issuer: string) => `${issuer}/`, /issuer is ..http:..localhost.*expected.issuer/],
])("explains a misspelt issuer (%#)", async (spell, message) => {
  const { begin, logIn } = await open((issuer) => ({
    "sasl.oauthbearer.expected.issuer": spell(issuer),
  }));
  expect((await begin()).text || (await logIn()).text).toMatch(message);
});

it("logs in and refreshes with the ID token", async () => {
  const { advance, groups, logIn, provider } = await open(() => ({
    "console.oidc.token": "id",
    "sasl.oauthbearer.expected.audience": "ottla-console",
  }));
  provider.format = "opaque";
  await logIn();
  advance(2);
  expect(await groups()).toEqual(["shop"]);
});

it("warns of a login without groups, and names the token's claims", async () => {
  const { fixture, logIn, provider } = await open();
  await logIn();
  expect(fixture.logs.join()).not.toContain("no groups");
  provider.groups.alice = [];
  await logIn();
  expect(fixture.logs.join()).toMatch(/no groups in the token.*sub.*groups.claim.name/);
});

it("does not start without the secret's file", async () => {
  const opening = open(() => ({ "console.oidc.client.secret.file": "/nonexistent" }));
  await expect(opening).rejects.toThrow("console.oidc.client.secret.file cannot be read (ENOENT)");
});

it.each([
  ["console.public.url", ""],
  ["console.public.url", "ottla.example"],
  ["console.public.url", "http://ottla.example"],
  ["console.public.url", `${PUBLIC}/kafka`],
  ["console.oidc.client.id", ""],
  ["console.oidc.token", "both"],
  ["console.oidc.parameters", "audience"],
  ["console.oidc.parameters", "state=fixed"],
  ["sasl.oauthbearer.expected.issuer", "http://login.example"],
  ["listener.name.http.sasl.enabled.mechanisms", "PLAIN"],
])("refuses %s=%s", (key, value) => {
  const properties = new Map(
    Object.entries({
      "log.dirs": "/data",
      listeners: "GRPC://127.0.0.1:9192,HTTP://127.0.0.1:9292,INTERNAL://127.0.0.1:9392",
      "http.apis": "admin,console",
      "listener.name.http.sasl.enabled.mechanisms": "OAUTHBEARER",
      "sasl.oauthbearer.expected.issuer": "https://login.example",
      "sasl.oauthbearer.jwks.endpoint.url": "https://login.example/jwks",
      "console.oidc.client.id": "ottla",
      "console.oidc.scopes": "profile groups",
      "console.public.url": `${PUBLIC}/console/`,
    }),
  );
  parseBrokerConfig(properties);
  expect(() => parseBrokerConfig(properties.set(key, value))).toThrow(key);
});
