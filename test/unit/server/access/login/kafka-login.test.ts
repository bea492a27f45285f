/** SASL on the Kafka listener, over real sockets in front of a fake broker. */

import { devNull } from "node:os";
import { Kafka, logLevel, type SASLOptions } from "kafkajs";
import { afterEach, describe, expect, it } from "vitest";
import { NodeByteStreams } from "../../../../../src/adapters/network/node-byte-streams.ts";
import { KafkaServer } from "../../../../../src/api/kafka/server.ts";
import { concatBytes, text, utf8 } from "../../../../../src/core/base/bytes.ts";
import { encodeRequest } from "../../../../../src/core/kafka-wire/messages.ts";
import type { ByteStreams } from "../../../../../src/ports/byte-streams.ts";
import { LOGIN_LIMITS } from "../../../../../src/server/access/login/limits.ts";
import { RawKafkaClient } from "../../../../../tools/support/raw-kafka-client.ts";
import { scramClientFinal } from "../../../../../tools/support/scram-client.ts";
import { oauthProvider } from "../../../../support/oauth-provider.ts";
import { until } from "../../../api/listener-fixture.ts";
import { MemoryStream } from "../../../api/memory-stream.ts";
import { openLogins, PASSWORDS } from "./login-fixture.ts";

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function open(settings: Record<string, string> = {}) {
  const fixture = await openLogins("PLAINTEXT", settings);
  const streams = new NodeByteStreams(fixture.ports.logger, { backlogCount: 511 });
  const { close, port } = await new KafkaServer({ ...fixture, streams }).listen(fixture.listener);
  closers.push(fixture.close, close);
  const { listener, state } = fixture;
  const endpoints = [{ ...listener, port }];
  const brokers = [...state.image.brokers].map(
    ([id, each]) => [id, { ...each, endpoints }] as const,
  );
  state.image = { ...state.image, brokers: new Map(brokers) };
  const connect = (): RawKafkaClient => {
    const client = new RawKafkaClient(port);
    closers.push(() => client.close());
    return client;
  };
  const kafkajs = async (sasl: object): Promise<void> => {
    const brokers = [`127.0.0.1:${port}`];
    const options = { brokers, logLevel: logLevel.NOTHING, retry: { retries: 0 } };
    // Without retries, the default of 1 s would fail on a busy machine.
    const timeouts = { connectionTimeout: 120_000, authenticationTimeout: 120_000 };
    const admin = new Kafka({ ...options, ...timeouts, sasl: sasl as SASLOptions }).admin();
    closers.push(() => admin.disconnect());
    await admin.connect();
    await admin.describeCluster();
  };
  return { ...fixture, connect, kafkajs };
}

const send = (client: RawKafkaClient, message: string) =>
  client.ask("SaslAuthenticate", 2, { authBytes: utf8(message) });

async function begin(client: RawKafkaClient, mechanism: string, message: string) {
  expect((await client.ask("SaslHandshake", 1, { mechanism })).errorCode).toBe(0);
  return await send(client, message);
}

const plain = (client: RawKafkaClient, user: keyof typeof PASSWORDS = "alice") =>
  begin(client, "PLAIN", `\0${user}\0${PASSWORDS[user]}`);
const metadata = (client: RawKafkaClient) => client.ask("Metadata", 1, { topics: [] } as never);
const bearer = (value: string) => ({
  mechanism: "oauthbearer",
  oauthBearerProvider: async () => ({ value }),
});

describe("kafkajs", () => {
  it.each([
    ["plain", "alice"],
    ["plain", "admin"],
    ["plain", "jaas"],
    ["scram-sha-256", "alice"],
    ["scram-sha-512", "alice"],
    ["scram-sha-512", "admin"],
  ] as const)("logs in with %s as %s", async (mechanism, username) => {
    const { audited, kafkajs, principals } = await open();
    await kafkajs({ mechanism, username, password: PASSWORDS[username] });
    const principal = `User:${username}`;
    expect(principals.at(-1)).toBe(principal);
    expect(audited[0]).toEqual({
      event: "login",
      outcome: "succeeded",
      principal,
      mechanism: mechanism.toUpperCase(),
    });
  });

  it("logs in with a token, but not with an expired or a foreign one", async () => {
    const { kafkajs, principals, provider } = await open();
    await kafkajs(bearer(await provider.token({ sub: "service" })));
    expect(principals.at(-1)).toBe("User:service");
    await expect(kafkajs(bearer(await provider.token({ exp: 1 })))).rejects.toThrow("has expired");
    const foreign = await (await oauthProvider()).token();
    await expect(kafkajs(bearer(foreign))).rejects.toThrow("not signed by a key");
  });

  it.each(["plain", "scram-sha-256"])(
    "gets one answer for a wrong password and an unknown user with %s",
    async (mechanism) => {
      const { audited, kafkajs, logs, ports } = await open();
      const messages = new Set<string>();
      for (const username of ["alice", "admin", "jaas", "mallory"]) {
        await kafkajs({ mechanism, username, password: "guessed-secret" }).catch(({ message }) =>
          messages.add(message),
        );
      }
      expect([...messages]).toEqual([
        expect.stringContaining("the user name or the password is wrong"),
      ]);
      expect(audited.at(-1)).toMatchObject({ outcome: "failed", user: "mallory" });
      const metrics = await ports.meter.scrape();
      expect(metrics).toMatch(/ottla_logins_total{listener="SECURE",outcome="failed".*} 4/);
      expect(JSON.stringify([audited, logs, metrics, ...messages])).not.toContain("secret");
    },
  );
});

describe("before a login", () => {
  it("serves ApiVersions and disconnects for any other request", async () => {
    const { connect, logs } = await open();
    const client = connect();
    const { apiKeys } = await client.ask("ApiVersions", 0, {} as never);
    expect(apiKeys).toContainEqual({ apiKey: 17, minVersion: 0, maxVersion: 1 });
    await expect(metadata(client)).rejects.toThrow("ended the connection");
    const halfway = connect();
    await begin(halfway, "SCRAM-SHA-256", "n,,n=alice,r=x");
    await expect(metadata(halfway)).rejects.toThrow("ended the connection");
    expect(logs.join()).toContain("before it logged in");
  });

  it("lists the mechanisms, and refuses requests out of order", async () => {
    const { connect } = await open({ "listener.name.secure.sasl.enabled.mechanisms": "PLAIN" });
    const [other, early, twice] = [connect(), connect(), connect()];
    const answer = await other.ask("SaslHandshake", 1, { mechanism: "GSSAPI" });
    expect(answer).toEqual({ errorCode: 33, mechanisms: ["PLAIN"] });
    expect((await send(early, "\0a\0b")).errorCode).toBe(34);
    await twice.ask("SaslHandshake", 1, { mechanism: "PLAIN" });
    expect((await twice.ask("SaslHandshake", 1, { mechanism: "PLAIN" })).errorCode).toBe(34);
    await Promise.all([other.ended, early.ended, twice.ended]);
  });

  it("answers ApiVersions before a handshake and after the login, but not between them", async () => {
    const { connect } = await open();
    const [orderly, between] = [connect(), connect()];
    const versions = async (client: RawKafkaClient) =>
      (await client.ask("ApiVersions", 0, {} as never)).errorCode;
    expect(await versions(orderly)).toBe(0);
    await plain(orderly);
    expect(await versions(orderly)).toBe(0);
    await between.ask("SaslHandshake", 1, { mechanism: "PLAIN" });
    expect(await versions(between)).toBe(34);
    await between.ended;
  });

  it("refuses to let one user act as another", async () => {
    const client = (await open()).connect();
    expect((await begin(client, "PLAIN", `admin\0alice\0${PASSWORDS.alice}`)).errorCode).toBe(58);
    await client.ended;
  });

  it("refuses a large frame at its length, but not after the login", async () => {
    const { connect } = await open();
    const [stranger, alice] = [connect(), connect()];
    stranger.socket.write(Uint8Array.of(0, 1, 0, 0));
    await stranger.ended;
    await plain(alice);
    const clientSoftwareName = "a".repeat(LOGIN_LIMITS.frameBytes);
    const answer = await alice.ask("ApiVersions", 3, {
      clientSoftwareName,
      clientSoftwareVersion: "1",
    });
    expect(answer.errorCode).toBe(0);
  });

  it("ends a flood of unfinished logins at the deadline, while a user goes on", async () => {
    const { connect, ports } = await open();
    const flood = Array.from({ length: 200 }, connect);
    await Promise.all(flood.map((each) => begin(each, "SCRAM-SHA-512", "n,,n=admin,r=x")));
    const alice = connect();
    await plain(alice);
    ports.timers.fire();
    await Promise.all(flood.map(({ ended }) => ended));
    await metadata(alice);
  });

  it("gives an unknown user the same salt on every broker", async () => {
    const [one, other] = [await open(), await open()];
    const saltOf = async ({ connect }: typeof one, user: string) =>
      text((await begin(connect(), "SCRAM-SHA-256", `n,,n=${user},r=x`)).authBytes).split(",")[1];
    expect(await saltOf(one, "mallory")).toBe(await saltOf(other, "mallory"));
    expect(await saltOf(one, "mallory")).not.toBe(await saltOf(one, "eve"));
  });

  it("takes raw messages after version 0 of SaslHandshake, however short", async () => {
    const { connect, principals, setPassword } = await open();
    setPassword("u", "p");
    const client = connect();
    await client.ask("SaslHandshake", 0, { mechanism: "PLAIN" });
    client.socket.write("\0\0\0\x04\0u\0p");
    expect(await client.nextAnswer()).toHaveLength(0);
    await metadata(client);
    expect(principals.at(-1)).toBe("User:u");
  });

  it("refuses a password that changed during the exchange", async () => {
    const { connect, setPassword } = await open();
    const [client, mechanism, bare] = [connect(), "SCRAM-SHA-256", "n=alice,r=x"] as const;
    const serverFirst = text((await begin(client, mechanism, `n,,${bare}`)).authBytes);
    setPassword("alice", "new");
    const final = scramClientFinal({ mechanism, password: PASSWORDS.alice, bare, serverFirst });
    expect((await send(client, final)).errorCode).toBe(58);
  });
});

describe("a session", () => {
  it("is renewed on its connection, by the same user only", async () => {
    const { connect, state } = await open({ "connections.max.reauth.ms": "60000" });
    const [renews, lapses, switches] = [connect(), connect(), connect()];
    for (const client of [renews, lapses, switches]) {
      expect((await plain(client)).sessionLifetimeMs).toBeCloseTo(60_000, -4);
    }
    expect((await plain(switches, "admin")).errorCode).toBe(58);
    await switches.ended;
    state.aheadMs = 60_000;
    expect((await plain(renews)).errorCode).toBe(0);
    await metadata(renews);
    await expect(metadata(lapses)).rejects.toThrow("ended the connection");
  });

  it("ends with its token", async () => {
    const { connect, provider, state } = await open();
    const client = connect();
    const message = `n,,\x01auth=Bearer ${await provider.token()}\x01\x01`;
    const { sessionLifetimeMs } = await begin(client, "OAUTHBEARER", message);
    expect(sessionLifetimeMs).toBeCloseTo(3_630_000, -5);
    state.aheadMs = sessionLifetimeMs;
    await expect(metadata(client)).rejects.toThrow("ended the connection");
  });

  it.each(["new", undefined])("ends when its user's password becomes %s", async (password) => {
    const { connect, setPassword } = await open();
    const [idle, admin] = [connect(), connect()];
    expect((await plain(idle)).sessionLifetimeMs).toBe(0);
    await plain(admin, "admin");
    setPassword("bob", "unrelated");
    await metadata(idle);
    setPassword("alice", password);
    await until(() => !idle.isOpen);
    expect((await plain(connect())).errorCode).toBe(58);
    await metadata(admin);
  });

  it("outlasts the same password under a new salt, except after SCRAM, which has none to compare", async () => {
    const { connect, setPassword } = await open();
    const [byPlain, byScram] = [connect(), connect()];
    const [mechanism, bare] = ["SCRAM-SHA-256", "n=alice,r=x"] as const;
    const serverFirst = text((await begin(byScram, mechanism, `n,,${bare}`)).authBytes);
    await send(
      byScram,
      scramClientFinal({ mechanism, password: PASSWORDS.alice, bare, serverFirst }),
    );
    await plain(byPlain);
    setPassword("alice", PASSWORDS.alice, utf8("a new salt"));
    await until(() => !byScram.isOpen);
    await metadata(byPlain);
    // This login waits for the same derivation as the check of the open session.
    expect((await plain(connect())).errorCode).toBe(0);
    await metadata(byPlain);
    setPassword("alice", "new");
    await until(() => !byPlain.isOpen);
  });
});

it("does not start without a readable administrator's password", async () => {
  await expect(open({ "admin.password.file": "/nonexistent/password" })).rejects.toThrow(
    "admin.password.file: /nonexistent/password cannot be read (ENOENT)",
  );
  await expect(open({ "admin.password.file": devNull })).rejects.toThrow("must hold one line");
});

it("knows a client of a listener without SASL by its certificate", async () => {
  const fixture = await open();
  fixture.authenticator?.addListener("SSL");
  const certificate = { subject: "CN=carol", principal: "User:CN=carol", uris: [] };
  const stream = Object.assign(new MemoryStream(), { certificate });
  const streams: ByteStreams = {
    listen: async (address, accept) => {
      accept(stream);
      return { address, close: async () => {} };
    },
  };
  const { close } = await new KafkaServer({ ...fixture, streams }).listen({
    name: "SSL",
    host: "",
    port: 1,
  });
  closers.push(close);
  const request = { version: 1, correlationId: 1, clientId: "", body: { mechanism: "PLAIN" } };
  stream.onData(concatBytes(encodeRequest({ api: "SaslHandshake", ...request })));
  expect([...concatBytes(stream.written).subarray(8, 10)]).toEqual([0, 34]);
  expect(fixture.principals).toEqual(["User:CN=carol"]);
  expect(fixture.audited).toMatchObject([{ mechanism: "certificate", principal: "User:CN=carol" }]);
});
