/** `ottla login --device` against a provider whose answers to the polls are scripted. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { UnsecuredJWT } from "jose";
import { expect, it, onTestFinished } from "vitest";
import { clientOf } from "../../../src/cli/login/saved-token.ts";

type Answer = "drop" | readonly [status: number, body: unknown];

const token = new UnsecuredJWT().setExpirationTime("1h").encode();
const GRANTED: Answer = [200, { access_token: token, token_type: "bearer" }];

/** Polls after the last answer are dropped. */
async function logIn(polls: Answer[], expirySeconds = 600) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const endpoints = { token_endpoint: `${issuer}/token`, device_authorization_endpoint: issuer };
  const codes = { device_code: "d", user_code: "u", verification_uri: issuer };
  const offer = { ...codes, interval: 0.01, expires_in: expirySeconds };
  server.on("request", ({ method, socket, url }, response) => {
    const other: Answer = [200, method === "GET" ? { issuer, ...endpoints } : offer];
    const answer = url === "/token" ? (polls.shift() ?? "drop") : other;
    if (answer === "drop") return void socket.destroy();
    response.writeHead(answer[0], { "content-type": "application/json" });
    response.end(JSON.stringify(answer[1]));
  });
  const warnings: string[] = [];
  const client = await clientOf({ issuer, clientId: "ottla-cli" });
  const tokens = await client.device(
    () => undefined,
    (text) => warnings.push(text),
  );
  return { ...tokens, warnings };
}

it("keeps polling through an outage, and warns once", async () => {
  const pending: Answer = [400, { error: "authorization_pending" }];
  const polls: Answer[] = ["drop", [502, "proxy"], pending, [500, { error: "server_error" }]];
  const busy: Answer = [400, { error: "temporarily_unavailable" }];
  expect(await logIn([...polls, busy, GRANTED])).toMatchObject({
    token,
    warnings: [expect.stringContaining("until the code expires")],
  });
});

it("allows for the age that a token has on arrival", async () => {
  const access_token = new UnsecuredJWT({ iat: 1_000, exp: 1_060 }).encode();
  const { expiresAtMs } = await logIn([[200, { access_token, token_type: "bearer" }]]);
  expect(expiresAtMs).toBeLessThan(Date.now() + 59_000);
});

it("stops at a refusal, and when the code expires", async () => {
  const denied: Answer = [400, { error: "access_denied" }];
  await expect(logIn(["drop", denied, GRANTED])).rejects.toThrow("the login was cancelled");
  await expect(logIn([], 0.2)).rejects.toThrow("the code expired");
});
