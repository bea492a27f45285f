/** A running cluster moves to TLS and then to a new authority, and no send fails. */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { BrokerProcess } from "../../src/main/broker-process.ts";
import { freePorts, LOOPBACK, localBrokerProperties } from "../../src/main/local-cluster.ts";
import { eventually } from "../../tools/support/eventually.ts";
import {
  TEST_CLUSTER_ID,
  type TestAuthority,
  testAuthority,
  writeCertificate,
} from "../support/certificates.ts";
import { ottla } from "../support/cli.ts";

const TOPIC = "orders";
const IDS = [1, 2, 3];
const root = mkdtempSync(join(tmpdir(), "ottla-tls-"));
const ports = await freePorts(7 * IDS.length);
const brokers = IDS.map((id) => {
  const port = (index: number): number => ports[7 * (id - 1) + index] as number;
  const plain = { kafkaPort: port(0), grpcPort: port(1), httpPort: port(2), internalPort: port(3) };
  return {
    id,
    ...plain,
    ssl: port(4),
    grpcSsl: port(5),
    https: port(6),
    directory: join(root, `${id}`),
  };
});
type Local = (typeof brokers)[number];
const running = new Map<number, BrokerProcess>();
const [first, second] = await Promise.all([testAuthority("First CA"), testAuthority("Second CA")]);
const BOTH = `${first.ca}\n${second.ca}`;

afterAll(async () => {
  for (const process of running.values()) process.kill("SIGKILL");
  await Promise.all([...running.values()].map(({ exited }) => exited));
  rmSync(root, { recursive: true });
});

async function start(broker: Local, mode: string): Promise<void> {
  const { id, directory } = broker;
  const logDirs = [join(directory, "data")];
  const properties = localBrokerProperties({ broker, brokers, votersCount: 3, logDirs });
  properties.set("cluster.id", TEST_CLUSTER_ID);
  if (mode !== "off") {
    const secure = `SSL://${LOOPBACK}:${broker.ssl},GRPC_SSL://${LOOPBACK}:${broker.grpcSsl},HTTPS://${LOOPBACK}:${broker.https}`;
    properties
      .set("listeners", `${secure},${properties.get("listeners")}`)
      .set("inter.broker.tls", mode)
      .set("ssl.client.auth", "required")
      .set("ssl.reload.interval.ms", "50")
      .set("ssl.certificate.location", join(directory, "own.crt"))
      .set("ssl.key.location", join(directory, "own.key"))
      .set("ssl.ca.location", join(directory, "own-ca.crt"));
  }
  const process = BrokerProcess.start({ id, directory, properties });
  running.set(id, process);
  await process.ready;
}

/** Replaces the files of every broker, and waits until its four TLS listeners have loaded them. */
async function install(authority: TestAuthority, ca: string): Promise<void> {
  for (const { id, directory } of brokers) {
    const reloads = (): number => running.get(id)?.logTail(1e6).split("was reloaded").length ?? 0;
    const before = reloads();
    writeCertificate(directory, "own", { ...(await authority.broker(id)), ca });
    if (running.has(id)) await eventually("the files are reloaded", () => reloads() >= before + 4);
  }
}

/** Sends to every partition until `stop`, which returns the number of records or the first failure. */
function load(producer: Producer): { stop(): Promise<number> } {
  let isStopped = false;
  const sending = (async () => {
    let count = 0;
    for (; !isStopped; count += 3) {
      const value = "x".repeat(20_000);
      await Promise.all(
        [0, 1, 2].map((partition) => producer.send({ topic: TOPIC, partition, value })),
      );
      await sleep(10);
    }
    return count;
  })();
  sending.catch(() => undefined);
  return {
    stop: () => {
      isStopped = true;
      return sending;
    },
  };
}

it("rolls to TLS, replaces the authority and survives a bad file, all under load", async () => {
  await install(first, first.ca);
  await Promise.all(brokers.map((broker) => start(broker, "off")));
  const bootstrapServers = brokers.map(({ grpcPort }) => `${LOOPBACK}:${grpcPort}`);
  await using admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: TOPIC, partitions: 3, replicationFactor: 3 }]);
  await using producer = new Producer({ bootstrapServers });
  const plainLoad = load(producer);
  const caughtUp = ({ httpPort }: Local): Promise<void> =>
    eventually("the broker has caught up", async () => {
      const response = await fetch(`http://${LOOPBACK}:${httpPort}/health/caught-up`);
      return (await response.text()) === "ok\n";
    });
  for (const mode of ["accept", "send", "required"]) {
    for (const broker of brokers) {
      await running.get(broker.id)?.stop(60_000);
      await start(broker, mode);
      await caughtUp(broker);
    }
  }

  await install(first, BOTH);
  const tls = { ...(await second.client("alice")), ca: BOTH };
  await using secure = new Producer({
    bootstrapServers: brokers.map(({ grpcSsl }) => `${LOOPBACK}:${grpcSsl}`),
    tls,
  });
  const secureLoad = load(secure);
  await install(second, BOTH);
  await install(second, second.ca);

  const [one, , three] = brokers as [Local, Local, Local];
  for (const listeners of [
    [],
    ["--set", `listeners=SSL://${LOOPBACK}:${one.ssl},INTERNAL://${LOOPBACK}:${one.internalPort}`],
  ]) {
    const health = await ottla([
      "health",
      "--config",
      join(one.directory, "broker.properties"),
      "--timeout-ms",
      "60000",
      ...listeners,
    ]);
    expect(health).toMatchObject({ code: 0, stdout: "ok\n" });
  }
  writeFileSync(join(one.directory, "own.key"), "not a key");
  const metrics = async (): Promise<string> => {
    const request = get(`https://${LOOPBACK}:${one.https}/metrics`, {
      ...tls,
      ca: second.ca,
      agent: false,
    });
    return text(((await once(request, "response")) as [IncomingMessage])[0]);
  };
  await expect.poll(metrics).toContain('ottla_tls_reload_failing{listener="HTTPS"} 1');
  await expect.poll(metrics).toContain('ottla_tls_handshakes_queued{listener="HTTPS"} 0');
  expect(await metrics()).toMatch(
    /^ottla_tls_certificate_expiry_timestamp_seconds\{listener="INTERNAL"\} \d{10}$/m,
  );
  running.get(three.id)?.kill("SIGKILL");
  await running.get(three.id)?.exited;
  await start(three, "required");
  await caughtUp(three);
  expect(await plainLoad.stop()).toBeGreaterThan(0);
  expect(await secureLoad.stop()).toBeGreaterThan(0);
});
