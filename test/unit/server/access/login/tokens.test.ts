/** Token checks against a key set on a loopback server. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from "jose";
import { afterAll, beforeEach, expect, it } from "vitest";
import { JoseTokenVerifier } from "../../../../../src/adapters/login/jose-token-verifier.ts";
import { createNodePorts } from "../../../../../src/adapters/node-ports.ts";
import { ENCODINGS } from "../../../../support/encodings.ts";
import { AUDIENCE, ISSUER, oauthProvider } from "../../../../support/oauth-provider.ts";

const provider = await oauthProvider("one");
let keySet: string | Buffer | undefined;
let loadsCount = 0;
let nowMs = 0;
let logs: string[] = [];
let verifier: JoseTokenVerifier;
const server = createServer((_, response) => {
  loadsCount++;
  response.writeHead(keySet === undefined ? 503 : 200).end(keySet);
}).listen(0, "127.0.0.1");
await once(server, "listening");
afterAll(() => void server.close());

beforeEach(() => {
  [keySet, loadsCount, nowMs, logs] = [provider.keySet, 0, 0, []];
  open(["other", AUDIENCE]);
});

function open(audiences, issuer = ISSUER) {
  const destination = { write: (line: string) => logs.push(line) };
  const { logger } = createNodePorts({ brokerId: 1, log: { level: "info", destination } });
  verifier = new JoseTokenVerifier(
    { logger, clock: { monotonicMs: () => nowMs, wallMs: Date.now } },
    {
      jwksUrl: `http://127.0.0.1:${(server.address() as AddressInfo).port}/keys?key=hidden`,
      issuer,
      audiences,
      subClaimNames: ["sub"],
      clockSkewSeconds: 30,
      jwksRefreshMs: 60_000,
      jwksRetryBackoffMs: 100,
      jwksRetryBackoffMaxMs: 10_000,
    },
  );
}

const outcomeOf = async (token: Promise<string> | string) =>
  (await verifier.verify(await token)).outcome;

it.each(ENCODINGS)("reads a key set in %s", async (_, encode) => {
  keySet = encode(provider.keySet);
  expect(await outcomeOf(provider.token())).toBe("valid");
});

it("accepts a token until its expiry plus the clock skew", async () => {
  const exp = Math.floor(Date.now() / 1_000) - 5;
  expect(await verifier.verify(await provider.token({ exp }))).toEqual({
    outcome: "valid",
    user: "alice",
    subject: "alice",
    groups: [],
    expiresAtMs: (exp + 30) * 1_000,
  });
});

it.each([
  [{ exp: 1 }, "the token has expired"],
  [{ exp: undefined }, `the token's "exp" claim is missing`],
  [{ nbf: 4e9 }, `the token's "nbf" claim is not accepted`],
  [{ iss: "https://foreign.example" }, `the token's "iss" claim is not accepted`],
  [{ aud: "billing" }, `the token's "aud" claim is not accepted`],
  [{ iss: "accounts.google.com" }, `the token's "iss" claim is not accepted`],
  [{ aud: ["billing", "shop"] }, `the token's "aud" claim is not accepted`],
  [{ aud: "billing", client_id: AUDIENCE }, `the token's "aud" claim is not accepted`],
  [{ aud: [], client_id: AUDIENCE }, `the token's "aud" claim is not accepted`],
  [{ aud: undefined }, `the token's "aud" claim is missing`],
  [{ aud: undefined, client_id: "billing" }, `the token's "client_id" claim is not accepted`],
  [{ sub: "" }, 'the token has no "sub" claim'],
])("refuses the claims %j", async (claims, reason) => {
  const token = await provider.token(claims as never);
  expect(await verifier.verify(token)).toEqual({ outcome: "invalid", reason });
});

it("refuses a foreign key, no signature, the public key as a secret, and garbage", async () => {
  const claims = { iss: ISSUER, aud: AUDIENCE, sub: "alice", exp: 4e9 };
  const header = { alg: "HS256", kid: "one" };
  for (const token of [
    (await oauthProvider("one")).token(),
    new UnsecuredJWT(claims).encode(),
    new SignJWT(claims).setProtectedHeader(header).sign(Buffer.from(provider.keySet)),
    "a.b.c",
  ]) {
    expect(await outcomeOf(token)).toBe("invalid");
  }
});

it("without an expected audience, accepts only tokens that have none", async () => {
  open([]);
  expect(await outcomeOf(provider.token({ aud: undefined }))).toBe("valid");
  expect(await outcomeOf(provider.token())).toBe("invalid");
});

it("accepts one audience among several, or the client of a token without any", async () => {
  expect(await outcomeOf(provider.token({ aud: ["billing", AUDIENCE] }))).toBe("valid");
  expect(await outcomeOf(provider.token({ aud: undefined, client_id: AUDIENCE }))).toBe("valid");
});

it("accepts both forms of Google's issuer", async () => {
  open([AUDIENCE], "https://accounts.google.com");
  for (const iss of ["https://accounts.google.com", "accounts.google.com"]) {
    expect(await outcomeOf(provider.token({ iss }))).toBe("valid");
  }
  expect(await outcomeOf(provider.token())).toBe("invalid");
});

it("tries each key for a token without a key id", async () => {
  const pairs = await Promise.all([1, 2, 3].map(() => generateKeyPair("ES256")));
  const keys = await Promise.all(pairs.slice(0, 2).map(({ publicKey }) => exportJWK(publicKey)));
  keySet = JSON.stringify({ keys });
  const jwt = new SignJWT({ iss: ISSUER, aud: AUDIENCE, sub: "alice", exp: 4e9 });
  jwt.setProtectedHeader({ alg: "ES256" });
  const outcomes = [];
  for (const { privateKey } of pairs) {
    outcomes.push(await outcomeOf(jwt.sign(privateKey)));
  }
  expect(outcomes).toEqual(["valid", "valid", "invalid"]);
});

it("drops a withdrawn key at the next refresh, without a login in between", async () => {
  await verifier.load();
  keySet = (await oauthProvider("two")).keySet;
  await verifier.refresh();
  expect(loadsCount).toBe(1);
  nowMs = 60_000;
  await verifier.refresh();
  expect(await outcomeOf(provider.token())).toBe("invalid");
});

it("loads a new key on demand, but not once for each unknown key", async () => {
  await verifier.load();
  const rotated = await oauthProvider();
  keySet = rotated.keySet;
  for (let count = 0; count < 5; count++) expect(await outcomeOf(rotated.token())).toBe("invalid");
  expect(loadsCount).toBe(1);
  nowMs += 1_000;
  expect(await outcomeOf(rotated.token())).toBe("valid");
  expect(await outcomeOf(provider.token())).toBe("invalid");
});

it("asks for a retry for a new key that it cannot load, also between two loads", async () => {
  await verifier.load();
  const rotated = await oauthProvider();
  keySet = undefined;
  nowMs += 1_000;
  expect(await outcomeOf(rotated.token())).toBe("unavailable");
  expect(await outcomeOf(rotated.token())).toBe("unavailable");
  expect(loadsCount).toBe(2);
  expect(await outcomeOf(provider.token())).toBe("valid");
  expect(await outcomeOf(provider.token({ aud: "billing" }))).toBe("invalid");
  keySet = rotated.keySet;
  nowMs += 100;
  expect(await outcomeOf(rotated.token())).toBe("valid");
  expect(await outcomeOf(provider.token())).toBe("invalid");
});

it("asks for a retry without keys, and keeps the last keys while the provider is down", async () => {
  keySet = undefined;
  expect(await outcomeOf(provider.token())).toBe("unavailable");
  keySet = provider.keySet;
  nowMs += 100;
  expect(await outcomeOf(provider.token())).toBe("valid");
  keySet = "<html>hidden";
  nowMs += 60_000;
  await verifier.load();
  expect(await outcomeOf(provider.token())).toBe("valid");
  expect(logs.join()).toMatch(/HTTP status is 503.*not a JSON Web Key Set/s);
  expect(logs.join()).not.toContain("hidden");
});
