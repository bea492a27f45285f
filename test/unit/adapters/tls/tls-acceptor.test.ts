import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import http2 from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Duplex } from "node:stream";
import { type ConnectionOptions, connect } from "node:tls";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { listenTcp } from "../../../../src/adapters/network/tcp-listener.ts";
import { GrpcPeerNetwork } from "../../../../src/adapters/peers/grpc-peer-network.ts";
import { systemClock } from "../../../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../../../src/adapters/system/system-timers.ts";
import { TlsAcceptor } from "../../../../src/adapters/tls/acceptor.ts";
import { TlsCredentials } from "../../../../src/adapters/tls/credentials.ts";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import {
  type TlsSettings,
  tlsSettingsOf,
} from "../../../../src/core/config/security/tls-config.ts";
import { certificateOf } from "../../../../src/core/model/certificate.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { loadTls } from "../../../../src/main/listener-tls.ts";
import type { PeerHandlers } from "../../../../src/ports/peer-network.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import {
  EXPIRED,
  type TestAuthority,
  type TestCertificate,
  testAuthority,
  writeCertificate,
} from "../../../support/certificates.ts";

type Settings = Record<string, string>;
const HOST = "127.0.0.1";
const REQUIRED = { "ssl.client.auth": "required" };
let authority: TestAuthority;
let foreign: TestAuthority;

beforeAll(async () => {
  [authority, foreign] = await Promise.all([testAuthority(), testAuthority("Foreign CA")]);
});

function prepare(own: TestCertificate, settings: Settings) {
  const directory = mkdtempSync(join(tmpdir(), "ottla-tls-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = writeCertificate(directory, "own", own);
  const memory = createMemoryPorts({ auto: false });
  const properties = new Map(
    Object.entries({
      "ssl.certificate.location": files.certFile,
      "ssl.key.location": files.keyFile,
      "ssl.ca.location": files.caFile,
      "ssl.reload.interval.ms": "3600000",
      ...settings,
    }),
  );
  const ports = { ...memory.ports, clock: systemClock, timers: systemTimers };
  return { directory, files, memory, properties, ports };
}

/** A server that answers with the principal of its client. */
async function serve(settings: Settings = {}, own?: TestCertificate) {
  const prepared = prepare(own ?? (await authority.broker()), settings);
  const { ports, memory } = prepared;
  const tls = tlsSettingsOf(prepared, { name: "SSL", tls: true }) as TlsSettings;
  const credentials = await TlsCredentials.load("SSL", tls, ports);
  const { port, close } = await new TlsAcceptor(credentials, ports).listen(
    { host: HOST, port: 0 },
    (socket) => socket.resume().write(certificateOf(socket)?.principal ?? "anonymous"),
  );
  onTestFinished(() => {
    close();
    credentials.close();
  });
  const open = (options: ConnectionOptions = {}) =>
    connect({ host: HOST, port, ...options, ca: authority.ca });
  const failures = (reason: string): number =>
    memory.meter.counter("ottla_tls_handshake_failures_total", { listener: "SSL", reason });
  return { ...prepared, credentials, port, open, failures };
}

function answerOf(socket: Socket): Promise<string> {
  onTestFinished(() => void socket.destroy());
  return new Promise((resolve) => {
    socket.on("error", () => undefined);
    socket.once("data", (bytes) => resolve(String(bytes)));
    socket.once("close", () => resolve("refused"));
  });
}

function clientHello(): Promise<Buffer> {
  return new Promise((resolve) => {
    connect({ socket: new Duplex({ read: () => undefined, write: resolve }) });
  });
}

describe("a TLS listener", () => {
  it("names a client by its subject, as Java prints it", async () => {
    const { open } = await serve(REQUIRED);
    const client = await authority.client([
      ["1.2.840.113549.1.9.1", "a@b"],
      ["O", "Shop, Inc."],
      ["CN", "Zoë"],
    ]);
    expect(await answerOf(open(client))).toBe(
      "User:CN=Zoë,O=Shop\\, Inc.,1.2.840.113549.1.9.1=#0c03614062",
    );
  });

  it.each(["required", "requested"])("refuses bad certificates if one is %s", async (mode) => {
    const rules = "RULE:^CN=(a.*)$/$1/U";
    const { open, failures } = await serve({
      "ssl.client.auth": mode,
      "ssl.principal.mapping.rules": rules,
    });
    for (const client of [
      foreign.client("ann"),
      authority.client("ann", EXPIRED),
      authority.client("bob"),
    ]) {
      expect(await answerOf(open(await client))).toBe("refused");
    }
    await expect.poll(() => failures("certificate")).toBe(3);
    expect(await answerOf(open())).toBe(mode === "required" ? "refused" : "anonymous");
    expect(await answerOf(open(await authority.client("ann")))).toBe("User:ANN");
  });

  it("refuses plaintext, a broken handshake and a version that is not enabled", async () => {
    const { port, open, failures } = await serve({ "ssl.enabled.protocols": "TLSv1.3" });
    for (const text of ["\0\0\0\x10", "\x16 is not a handshake"]) {
      const socket = connectTcp(port, HOST);
      socket.write(text);
      await once(socket.on("error", () => undefined).resume(), "close");
    }
    expect(await answerOf(open({ maxVersion: "TLSv1.2" }))).toBe("refused");
    await expect.poll(() => [failures("plaintext"), failures("protocol")]).toEqual([1, 2]);
  });

  it.each(["required", "requested"])(
    "accepts an empty subject if a certificate is %s",
    async (mode) => {
      const { memory, open } = await serve({ "ssl.client.auth": mode });
      const client = await authority.client([], { uris: ["spiffe://example.org/billing"] });
      expect(await answerOf(open(client))).toBe("User:");
      expect(JSON.stringify(memory.logs)).toContain("ACLs cannot tell them apart");
    },
  );

  it("starts with a warning if only an issuer has expired, or its certificate is not valid yet", async () => {
    const old = await testAuthority("Old CA", EXPIRED);
    const notBefore = new Date(Date.now() + 3_600_000);
    const { memory } = await serve({}, await old.broker(1, { notBefore }));
    expect(JSON.stringify(memory.logs)).toMatch(
      /Old CA.{2} expired at.*refuse the certificate until/,
    );
  });

  it("serves the valid certificate of a store that also has an expired one", async () => {
    const [old, own] = await Promise.all([authority.broker(1, EXPIRED), authority.broker()]);
    const { open } = await serve(
      {},
      { ca: own.ca, key: old.key + own.key, cert: old.cert + own.cert },
    );
    expect(await answerOf(open())).toBe("anonymous");
  });

  it.each([
    { "ssl.cipher.suites": "TLS_DHE_DSS_WITH_AES_256_GCM_SHA384" },
    { "ssl.cipher.suites": "TLS_AES_256_GCM_SHA384", "ssl.enabled.protocols": "TLSv1.2" },
  ])("does not start without a usable cipher suite: %j", async (settings) => {
    await expect(serve(settings)).rejects.toThrow("expected at least one suite");
  });

  it("takes Java's names of cipher suites, and skips those that Node lacks", async () => {
    const { memory, open } = await serve({
      "ssl.cipher.suites":
        "TLS_EMPTY_RENEGOTIATION_INFO_SCSV,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    });
    expect(JSON.stringify(memory.logs)).toContain("not offer: TLS_EMPTY_RENEGOTIATION_INFO_SCSV");
    const socket = open({ maxVersion: "TLSv1.2" });
    await answerOf(socket);
    expect(socket.getCipher().name).toBe("ECDHE-ECDSA-CHACHA20-POLY1305");
  });

  it("closes a connection that does not finish its handshake", async () => {
    const { port, failures } = await serve({ "ssl.handshake.timeout.ms": "20" });
    expect(await answerOf(connectTcp(port, HOST))).toBe("refused");
    expect(failures("timeout")).toBe(1);
  });

  it("ends handshakes that stop halfway", async () => {
    const { port, open, failures } = await serve({
      "ssl.max.pending.handshakes": "2",
      "ssl.handshake.timeout.ms": "600000",
    });
    const hello = await clientHello();
    const sockets = [1, 2, 3, 4].map(() => connectTcp(port, HOST));
    for (const socket of sockets) socket.write(hello);
    await Promise.all(sockets.map(answerOf));
    expect(await answerOf(open())).toBe("anonymous");
    for (const socket of sockets) socket.destroy();
    await expect.poll(() => failures("overload") + failures("protocol")).toBe(4);
  });

  it("serves a client while the pending handshakes are at their limit", async () => {
    const { port, open, failures } = await serve({
      "ssl.max.pending.handshakes": "4",
      "ssl.handshake.timeout.ms": "600000",
    });
    for (let count = 0; count < 20; count++) void answerOf(connectTcp(port, HOST));
    await expect.poll(() => failures("overload")).toBe(16);
    expect(await answerOf(open())).toBe("anonymous");
  });

  it("spends no handshake on a client that has left, and bounds what a queued one may send", async () => {
    const { port, failures, ports } = await serve();
    // The queue begins no handshake without a turn.
    ports.timers = { ...systemTimers, yield: () => new Promise(() => undefined) };
    const hello = await clientHello();
    expect(await answerOf(connectTcp(port, HOST).end(hello))).toBe("refused");
    const talkative = connectTcp(port, HOST);
    talkative.write(Buffer.concat([hello, Buffer.alloc(20_000)]));
    expect(await answerOf(talkative)).toBe("refused");
    expect([failures("overload"), failures("protocol")]).toEqual([1, 1]);
  });

  it("keeps a handshake that has begun when silent connections reach the limit", async () => {
    const { port, failures } = await serve({ "ssl.max.pending.handshakes": "4" });
    const begun = connectTcp(port, HOST);
    begun.write(await clientHello());
    expect(await answerOf(begun)).not.toBe("refused");
    const silent = Array.from({ length: 10 }, () => connectTcp(port, HOST));
    for (const socket of silent) void answerOf(socket);
    await expect.poll(() => silent.filter(({ destroyed }) => destroyed).length).toBe(7);
    expect([failures("overload"), begun.destroyed]).toEqual([7, false]);
  });

  it("serves a burst that pauses its port", async () => {
    const { open } = await serve();
    const answers = await Promise.all(Array.from({ length: 50 }, () => answerOf(open())));
    expect(new Set(answers)).toEqual(new Set(["anonymous"]));
  });

  it("leaves connections in the backlog while its port is paused, on Linux", async () => {
    const { logger } = createMemoryPorts({ auto: false }).ports;
    const options = { logger, backlogCount: 8, canPause: true };
    let answer = "paused";
    const listen = (port: number) =>
      listenTcp({ host: HOST, port }, (socket) => socket.end(answer), options);
    const [paused, other] = [await listen(0), await listen(0)];
    onTestFinished(paused.close);
    onTestFinished(other.close);
    await expect(listen(paused.port)).rejects.toMatchObject({ code: "PORT_IN_USE" });
    paused.setAccepting(false);
    const waiting = answerOf(connectTcp(paused.port, HOST));
    await answerOf(connectTcp(other.port, HOST));
    answer = "resumed";
    paused.setAccepting(true);
    expect(await waiting).toMatch(process.platform === "linux" ? "resumed" : /paused|resumed/);
  });

  it("keeps its certificate until the files hold a good one", async () => {
    const { credentials, directory, files, memory, open } = await serve();
    const served = async (): Promise<unknown> => {
      await credentials.reload();
      const socket = open();
      await answerOf(socket);
      return socket.getPeerCertificate().subject.CN;
    };
    const next = await authority.broker(2);
    writeFileSync(files.certFile, next.cert);
    expect([await served(), await served()]).toEqual(["broker-1", "broker-1"]);
    rmSync(files.keyFile);
    expect(await served()).toBe("broker-1");
    writeCertificate(directory, "own", await authority.broker(3, EXPIRED));
    expect(await served()).toBe("broker-1");
    expect(memory.meter.counter("ottla_tls_reload_failures_total", { listener: "SSL" })).toBe(3);
    writeCertificate(directory, "own", next);
    expect(await served()).toBe("broker-2");
  });

  it("closes only the connections whose issuer is no longer trusted", async () => {
    const own = { ...(await authority.broker()), ca: `${authority.ca}\n${foreign.ca}` };
    const { credentials, files, open } = await serve(REQUIRED, own);
    const ann = await authority.client("ann");
    const bob = await foreign.client("bob");
    const [kept, dropped] = [open(ann), open(bob)];
    expect(await Promise.all([kept, dropped].map(answerOf))).toEqual([
      "User:CN=ann",
      "User:CN=bob",
    ]);
    writeFileSync(files.caFile, authority.ca);
    await credentials.reload();
    await expect.poll(() => dropped.destroyed).toBe(true);
    expect(await answerOf(open(bob))).toBe("refused");
    expect(kept.destroyed).toBe(false);
  });

  it("reads PEM that has lost its line breaks in a properties file", async () => {
    const { key, cert } = await authority.broker();
    const { open } = await serve({
      "listener.name.ssl.ssl.keystore.key": key.replaceAll("\n", " "),
      "listener.name.ssl.ssl.keystore.certificate.chain": cert.replaceAll("\n", ""),
    });
    expect(await answerOf(open())).toBe("anonymous");
  });

  it("does not start with files that no client could use", async () => {
    const own = await authority.broker();
    await expect(serve({}, await authority.broker(1, EXPIRED))).rejects.toThrow("expired at");
    await expect(serve({}, { ...own, key: (await authority.broker()).key })).rejects.toThrow(
      "matches no certificate",
    );
    await expect(serve({}, { ...own, ca: own.ca.slice(0, 100) })).rejects.toThrow("is truncated");
    await expect(serve({}, { ...own, cert: "text" })).rejects.toThrow("not in PEM, PKCS12 or JKS");
  });
});

describe("TLS between brokers", () => {
  async function broker(id: number, own: TestCertificate, settings: Settings = {}) {
    const usual = { "node.id": String(id), "log.dirs": "/d", "inter.broker.tls": "required" };
    const { ports, properties } = prepare(own, { ...usual, ...settings });
    const network = new GrpcPeerNetwork(ports.logger, ports.meter);
    onTestFinished(() => network.close());
    await loadTls(parseBrokerConfig(properties), { ...ports, network });
    return network;
  }

  /** Whether a heartbeat and a follower's hello in the name of broker 2 arrive. */
  async function arrives(from: GrpcPeerNetwork, to: GrpcPeerNetwork): Promise<readonly boolean[]> {
    let settle: (arrived: boolean) => void = () => undefined;
    const handle = (stream: { onMessage: unknown }): void => {
      stream.onMessage = () => settle(true);
    };
    const handlers = { controller: handle, replication: handle } as unknown as PeerHandlers;
    const listener = await to.listen({ host: HOST, port: 0 }, handlers);
    const ids = { brokerId: 2, brokerEpoch: 1, incarnationId: "A".repeat(22), clusterId: "c" };
    const messages = {
      controller: {
        ...ids,
        type: "heartbeat",
        appliedIndex: 0,
        wantFence: false,
        wantShutdown: false,
      },
      replication: { ...ids, type: "hello" },
    };
    const results: boolean[] = [];
    for (const channel of ["controller", "replication"] as const) {
      const stream = from.open(listener.address, channel);
      const arrived = new Promise<boolean>((resolve) => {
        settle = resolve;
        stream.onEnd = () => resolve(false);
      });
      stream.send(messages[channel] as never);
      results.push(await arrived);
      stream.close();
    }
    await listener.close();
    return results;
  }

  it.each(["off", "required"])("lets a busy peer send more ahead, with TLS %s", async (mode) => {
    const settings = { "inter.broker.tls": mode };
    const from = await broker(2, await authority.broker(2), settings);
    const to = await broker(1, await authority.broker(1), settings);
    let arrivedCount = 0;
    const controller = (stream) => {
      stream.onMessage = () => arrivedCount++;
    };
    const listener = await to.listen({ host: HOST, port: 0 }, { controller });
    onTestFinished(() => listener.close());
    const connects = vi.spyOn(http2, "connect");
    onTestFinished(() => connects.mockRestore());
    const stream = from.open(listener.address, "controller");
    // Above gRPC's default limit for a message.
    const incarnationId = "A".repeat(5 * 1024 * 1024);
    const session = () => connects.mock.results.at(-1)?.value;
    for (let count = 1; !(session()?.remoteSettings.initialWindowSize > 1024 * 1024); count++) {
      stream.send({ type: "heartbeat", brokerId: 2, brokerEpoch: 1, incarnationId });
      await expect.poll(() => arrivedCount).toBe(count);
    }
    expect(session().remoteSettings.maxConcurrentStreams).toBe(LIMITS.streamsPerConnectionCount);
    stream.close();
  });

  const YES = [true, true];
  const NO = [false, false];

  it.each([
    ["off", "accept", YES],
    ["accept", "send", YES],
    ["send", "accept", YES],
    ["send", "required", YES],
    ["accept", "required", NO],
    ["send", "off", NO],
  ])("connects %s to %s: %j", async (from, to, expected) => {
    const sender = await broker(2, await authority.broker(2), { "inter.broker.tls": from });
    const receiver = await broker(1, await authority.broker(1), { "inter.broker.tls": to });
    expect(await arrives(sender, receiver)).toEqual(expected);
  });

  it("refuses a broker that claims another id, and one of another cluster", async () => {
    const receiver = await broker(1, await authority.broker(1));
    expect(await arrives(await broker(3, await authority.broker(3)), receiver)).toEqual(NO);
    const stranger = await broker(2, await authority.broker(2, { clusterId: "other" }), {
      "super.users": "User:CN=broker-1",
    });
    expect(await arrives(stranger, receiver)).toEqual(NO);
  });

  it("refuses the certificate of a broker that was removed", async () => {
    const sender = await broker(2, await authority.broker(2));
    const receiver = await broker(1, await authority.broker(1));
    receiver.refuse(new Set([3]));
    expect(await arrives(sender, receiver)).toEqual(YES);
    receiver.refuse(new Set([2, 3]));
    expect(await arrives(sender, receiver)).toEqual(NO);
  });

  it("accepts a certificate without a URI only if it is listed, in both directions", async () => {
    const listed = { "super.users": "User:CN=old;User:CN=broker-1;User:CN=broker-2" };
    const old = await broker(2, await authority.client("old", { hosts: [HOST] }), listed);
    expect(await arrives(old, await broker(1, await authority.broker(1)))).toEqual(NO);
    expect(await arrives(old, await broker(1, await authority.broker(1), listed))).toEqual(YES);
    expect(await arrives(await broker(2, await authority.broker(2)), old)).toEqual(NO);
    const trusting = await broker(2, await authority.broker(2), listed);
    expect(await arrives(trusting, old)).toEqual(YES);
    const elsewhere = await broker(
      1,
      await authority.client("old", { hosts: ["elsewhere"] }),
      listed,
    );
    expect(await arrives(trusting, elsewhere)).toEqual(NO);
  });

  it("does not start with a certificate that other brokers would refuse", async () => {
    await expect(broker(1, await authority.broker(2))).rejects.toThrow("belongs to broker 2");
    await expect(broker(1, await authority.client("ann"))).rejects.toThrow("is no broker");
  });
});
