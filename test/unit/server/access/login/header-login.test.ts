/** Basic, Bearer and cookies on the gRPC and HTTP listeners, in front of a fake broker. */
import { once } from "node:events";
import { connect } from "node:http2";
import { Client, credentials, Metadata, type ServiceError, status } from "@grpc/grpc-js";
import { afterEach, describe, expect, it } from "vitest";
import { startGrpcServer } from "../../../../../src/api/grpc/server.ts";
import { HTTP_LIMITS } from "../../../../../src/api/http/limits.ts";
import { httpLoginOf } from "../../../../../src/api/http/login.ts";
import { startHttpServer } from "../../../../../src/api/http/server.ts";
import {
  COOKIE_LIFETIME_MS,
  SESSIONS_PER_USER_COUNT,
} from "../../../../../src/api/http/session-cookies.ts";
import type { Gateway } from "../../../../../src/api/services/gateway/gateway.ts";
import { HTTP_APIS } from "../../../../../src/core/config/http-config.ts";
import { openBare, until } from "../../../api/listener-fixture.ts";
import { openLogins, PASSWORDS } from "./login-fixture.ts";

const basic = (user: string, password: string) =>
  `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
const ALICE = basic("alice", PASSWORDS.alice);
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

describe("gRPC", () => {
  const same = (bytes: Buffer) => bytes;
  const metadataOf = (authorization?: string) =>
    Metadata.fromHttp2Headers(authorization ? { authorization } : {});

  async function open() {
    const fixture = await openLogins("GRPC");
    const { close, port } = await startGrpcServer(fixture);
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
    closers.push(fixture.close, close, () => client.close());
    const call = (authorization?: string, path = "/ottla.v1.Admin/Metadata") =>
      new Promise<ServiceError | null>((resolve) => {
        client.makeUnaryRequest(
          path,
          same,
          same,
          Buffer.alloc(0),
          metadataOf(authorization),
          resolve,
        );
      });
    const streamEnd = async (authorization: string): Promise<ServiceError> => {
      const stream = client.makeBidiStreamRequest(
        "/ottla.v1.Log/Produce",
        same,
        same,
        metadataOf(authorization),
      );
      return (await once(stream.resume(), "error"))[0];
    };
    return { ...fixture, call, port, streamEnd };
  }

  it("takes a password or a token, and audits a connection's login once", async () => {
    const { audited, call, principals, provider } = await open();
    expect([await call(ALICE), await call(ALICE)]).toEqual([null, null]);
    expect(await call(`Bearer ${await provider.token({ sub: "service" })}`)).toBeNull();
    expect(principals).toEqual(["User:alice", "User:alice", "User:service"]);
    expect(audited.map(({ mechanism }) => mechanism)).toEqual(["Basic", "Bearer"]);
  });

  it("refuses bad proofs, also on a connection that has logged in, and keeps health open", async () => {
    const { call, principals, provider } = await open();
    await call(ALICE);
    const expired = `Bearer ${await provider.token({ exp: 1 })}`;
    const errors = [];
    for (const header of [basic("alice", "x"), basic("eve", "x"), undefined, "Digest x", expired]) {
      errors.push(await call(header));
    }
    expect(errors.map((error) => error?.code)).toEqual(Array(5).fill(status.UNAUTHENTICATED));
    expect(errors[0]?.details).toBe(errors[1]?.details);
    expect(await call(undefined, "/grpc.health.v1.Health/Check")).toBeNull();
    expect(principals).toEqual(["User:alice"]);
  });

  it("refuses and closes a stream without waiting for its message", async () => {
    const { port, principals } = await open();
    const session = connect(`http://127.0.0.1:${port}`);
    closers.push(() => session.destroy());
    const stream = openBare(session, "/ottla.v1.Log/Produce", new Uint8Array(6_000_000));
    const [headers] = await once(stream, "response");
    expect(headers["grpc-status"]).toBe("16");
    await until(() => stream.resume().closed);
    expect(principals).toEqual([]);
  });

  it("ends open streams when the user is deleted or the token expires", async () => {
    const { principals, provider, setPassword, state, streamEnd } = await open();
    const byToken = streamEnd(`Bearer ${await provider.token()}`);
    const byPassword = streamEnd(ALICE);
    await until(() => principals.length === 2);
    setPassword("alice", undefined);
    expect((await byPassword).message).toMatch(/UNAUTHENTICATED.*changed or deleted/);
    state.aheadMs = 4_000_000;
    expect((await byToken).message).toMatch(/UNAUTHENTICATED.*expired/);
  });

  it("keeps a stream while the password stays the same, and refuses an old one at once", async () => {
    const { call, principals, setPassword, streamEnd } = await open();
    let isOpen = true;
    const ended = streamEnd(ALICE).finally(() => {
      isOpen = false;
    });
    await until(() => principals.length === 1);
    setPassword("alice", PASSWORDS.alice);
    expect([await call(ALICE), await call(ALICE), isOpen]).toEqual([null, null, true]);
    setPassword("alice", "new");
    expect((await call(ALICE))?.code).toBe(status.UNAUTHENTICATED);
    expect((await ended).code).toBe(status.UNAUTHENTICATED);
  });

  it("asks for a retry until the broker knows its users, and admits the administrator", async () => {
    const { call, state } = await open();
    state.ready = false;
    expect((await call(ALICE))?.code).toBe(status.UNAVAILABLE);
    expect((await call(basic("admin", PASSWORDS.admin)))?.code).not.toBe(status.UNAUTHENTICATED);
    state.ready = true;
    expect(await call(ALICE)).toBeNull();
  });

  it("does not open a listener that demands a login without an authenticator", async () => {
    const fixture = await open();
    await expect(startGrpcServer({ ...fixture, authenticator: undefined })).rejects.toThrow(
      "demands a login",
    );
  });
});

describe("HTTP", () => {
  async function open() {
    const fixture = await openLogins("HTTP");
    const apis = {
      ...fixture,
      names: HTTP_APIS,
      listenerName: fixture.listener.name,
      limits: HTTP_LIMITS,
      version: "1.2.3",
      consoleDirectory: "/nonexistent",
      gateway: async () => ({}) as Gateway,
      registry: () => Promise.reject(new Error("no test here reaches the registry")),
    };
    const { close, port } = await startHttpServer({
      ...fixture,
      apis,
      login: httpLoginOf(fixture),
    });
    closers.push(fixture.close, close);
    const send = async (line: string, headers: Record<string, string> = {}) => {
      const [method = "", path] = line.split(" ");
      const response = await fetch(`http://127.0.0.1:${port}${path}`, { method, headers });
      return { status: response.status, headers: response.headers, text: await response.text() };
    };
    const logIn = async (authorization = ALICE) => {
      const { headers } = await send("POST /api/v1/session", { authorization });
      return { cookie: headers.get("set-cookie")?.split(";")[0] as string };
    };
    const statusOf = async (headers: Record<string, string>) =>
      (await send("GET /api/v1/session", headers)).status;
    return { ...fixture, logIn, send, statusOf };
  }

  it("demands a login for the APIs and the metrics, but not for health or the console's files", async () => {
    const { send } = await open();
    for (const path of ["/api/v1", "/api/v1/topics", "/topics", "/subjects", "/metrics"]) {
      const { headers, status } = await send(`GET ${path}`);
      expect(status, path).toBe(401);
      expect(headers.get("www-authenticate")).toBe('Basic realm="ottla", Bearer realm="ottla"');
    }
    expect((await send("GET /health/ready")).status).toBe(200);
    expect((await send("GET /console/")).status).not.toBe(401);
    expect((await send("GET /metrics", { authorization: ALICE })).text).toContain("ottla_logins");
  });

  it("gives a browser no Basic challenge", async () => {
    const { headers } = await (await open()).send("GET /api/v1/session", {
      "sec-fetch-site": "same-origin",
    });
    expect(headers.get("www-authenticate")).toBe('Session methods="password token"');
  });

  it("logs in, identifies the user and logs out", async () => {
    const { logIn, send, statusOf } = await open();
    const wrong = await send("POST /api/v1/session", { authorization: basic("alice", "x") });
    expect([wrong.status, wrong.headers.get("set-cookie")]).toEqual([401, null]);
    const right = await send("POST /api/v1/session", { authorization: ALICE });
    expect(right.headers.get("set-cookie")).toMatch(
      /; Max-Age=3600; Path=\/; HttpOnly; SameSite=Strict$/,
    );
    const session = await logIn();
    expect(JSON.parse((await send("GET /api/v1/session", session)).text)).toEqual({
      principal: "User:alice",
      groups: [],
      mechanism: "Basic",
      expiresAt: expect.any(String),
      loginRequired: true,
    });
    expect((await send("POST /api/v1/session", session)).headers.get("set-cookie")).toBeNull();
    expect(await statusOf({ cookie: `${session.cookie}x` })).toBe(401);
    expect((await send("DELETE /api/v1/session", session)).status).toBe(204);
    expect(await statusOf(session)).toBe(401);
  });

  it("ends a cookie with its lifetime, its token or its user", async () => {
    const { logIn, provider, setPassword, state, statusOf } = await open();
    const exp = Math.floor(Date.now() / 1_000) + 60;
    const sessions = [
      await logIn(),
      await logIn(`Bearer ${await provider.token({ exp })}`),
      await logIn(basic("admin", PASSWORDS.admin)),
    ];
    const statuses = () => Promise.all(sessions.map(statusOf));
    expect(await statuses()).toEqual([200, 200, 200]);
    setPassword("alice", "new");
    expect(await statuses()).toEqual([401, 200, 200]);
    state.aheadMs = 100_000;
    expect(await statuses()).toEqual([401, 401, 200]);
    state.aheadMs = COOKIE_LIFETIME_MS;
    expect(await statuses()).toEqual([401, 401, 401]);
  });

  it("drops a user's oldest session beyond the limit, and no other user's", async () => {
    const { logIn, statusOf } = await open();
    const sessions = [await logIn(basic("admin", PASSWORDS.admin)), await logIn(), await logIn()];
    for (let count = 1; count < SESSIONS_PER_USER_COUNT; count++) await logIn();
    expect(await Promise.all(sessions.map(statusOf))).toEqual([200, 401, 200]);
  });
});
