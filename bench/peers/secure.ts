/**
 * The row `secure`: 1 KiB bulk with TLS, a login and 10,000 ACLs on Ottla and Kafka, and a killed leader
 * on Ottla. Both use the same certificates, and TLS between brokers. The producer is no super user.
 */
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import kafkajs, { type Admin } from "kafkajs";
import { Admin as OttlaAdmin } from "../../src/client/index.ts";
import { brokerFiles } from "../../src/main/security/layout.ts";
import type { Cluster, ClusterSecurity } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { eventLoopSeconds } from "../workloads/processor.ts";
import { type Build, startBuild, startKafka } from "./clusters.ts";
import type { Journal } from "./journal.ts";
import { Kload } from "./kload.ts";
import { KILO_BYTES } from "./loads.ts";
import { processorSeconds, settle, wait } from "./programs.ts";
import { orderOf } from "./rounds.ts";
import { kloadProgram, launcherOf } from "./toolchain.ts";
import { type WarmUpLimits, warmUp } from "./warm-up.ts";

const ACLS_COUNT = 10_000;
const ACLS_PER_REQUEST = 1_000;
const USER = "producer";
const GAP_SECONDS = 5;
const KILL_AFTER_MS = 2_000;
const WITHIN_MS = 120_000;

interface Secured {
  readonly side: "ottla" | "baseline" | "kafka";
  readonly pids: readonly number[];
  readonly admin: Admin;
  readonly kload: Kload;
}

export interface SecureOptions extends WarmUpLimits {
  readonly journal: Journal;
  readonly build: Build;
  /** Another build, which takes Kafka's place. */
  readonly baseline?: string | undefined;
  readonly rounds: number;
  readonly seconds: number;
}

interface Started {
  readonly side: Secured["side"];
  readonly addresses: readonly string[];
  readonly pids: readonly number[];
  readonly security: ClusterSecurity;
}

export async function secureRow(options: SecureOptions): Promise<void> {
  const { journal, build, baseline, rounds, seconds } = options;
  const password = randomUUID();
  await using ottla = await startBuild(build, 3, true);
  await using other =
    baseline === undefined ? undefined : await startBuild({ directory: baseline }, 3, true);
  const ours = await withUser("ottla", ottla, password);
  const started = other ? [ours, await withUser("baseline", other, password)] : [ours];
  const kafka = other
    ? undefined
    : await startKafka(launcherOf("kafka"), kafkaProperties(ours.security, password));
  if (kafka)
    started.push({
      ...ours,
      side: "kafka",
      addresses: kafka.addresses,
      pids: [...kafka.pids.values()],
    });
  const subjects = started.map((each) => withClients(each, password));
  try {
    for (const { admin } of subjects) await createAcls(admin);
    // Kafka goes first: its compilers can then finish their queue while Ottla warms up.
    for (const subject of subjects.toReversed()) {
      const load = () => bulk(subject, Math.min(seconds, options.warmSeconds));
      journal.note(`With TLS, ${await warmUp(subject, new Map([["secure", load]]), options)}`);
    }
    for (let round = 1; round <= rounds; round++) {
      for (const subject of orderOf(subjects, round)) {
        await settle();
        journal.add(subject.side, round, await bulk(subject, seconds));
      }
    }
    await kafka?.stop();
    const { admin, kload } = subjects[0] as Secured;
    const [topic, leader] = await createTopic(admin);
    await settle();
    const killed = wait(KILL_AFTER_MS).then(() => ottla.killBroker(leader));
    const [secureGap] = await Promise.all([kload.gap(topic, GAP_SECONDS), killed]);
    journal.add("ottla", 1, { secureGap });
  } finally {
    await Promise.all(subjects.map(({ admin }) => admin.disconnect()));
    await kafka?.stop();
  }
}

async function withUser(
  side: Secured["side"],
  cluster: Cluster,
  password: string,
): Promise<Started> {
  await using users = new OttlaAdmin(cluster.clientOptions);
  await users.createUser(USER, password);
  const pids = cluster.brokerIds.map((id) => cluster.pidOf(id) as number);
  return {
    side,
    pids,
    addresses: cluster.kafkaBootstrapServers,
    security: cluster.security as ClusterSecurity,
  };
}

function withClients({ side, addresses, pids, security }: Started, password: string): Secured {
  const kload = new Kload(kloadProgram(), addresses, [
    "security.protocol=SASL_SSL",
    `ssl.ca.location=${security.caFile}`,
    // Kafka 4 refuses SCRAM from librdkafka before 2.6.1. A login costs once per connection.
    `sasl.mechanism=${side === "kafka" ? "PLAIN" : "SCRAM-SHA-512"}`,
    `sasl.username=${USER}`,
    `sasl.password=${password}`,
  ]);
  return { side, pids, kload, admin: adminOf(addresses, security) };
}

async function bulk({ side, admin, kload, pids }: Secured, seconds: number) {
  const [topic] = await createTopic(admin);
  const before = processorSeconds(pids);
  const loopBefore = side === "kafka" ? Number.NaN : eventLoopSeconds(pids);
  const sent = await kload.bulk(topic, KILO_BYTES, seconds);
  const megabytes = (sent.records * KILO_BYTES) / 1e6;
  const secureKiloCpu = (processorSeconds(pids) - before) / (megabytes / 1e3);
  const secureKiloLoop = (eventLoopSeconds(pids) - loopBefore) / (megabytes / 1e3);
  await admin.deleteTopics({ topics: [topic], timeout: WITHIN_MS });
  return { secureKilo: megabytes / sent.seconds, secureKiloCpu, secureKiloLoop };
}

/** Returns its name and the leader of partition 0. */
async function createTopic(admin: Admin): Promise<readonly [string, number]> {
  const topic = `bulk-${randomUUID()}`;
  const topics = [{ topic, numPartitions: 6, replicationFactor: 3 }];
  await admin.createTopics({ topics, waitForLeaders: false, timeout: WITHIN_MS });
  let leader = -1;
  const hasLeader = async () => {
    const metadata = await admin.fetchTopicMetadata({ topics: [topic] }).catch(() => undefined);
    const partitions = metadata?.topics[0]?.partitions;
    leader = partitions?.find(({ partitionId }) => partitionId === 0)?.leader ?? -1;
    return leader >= 0;
  };
  await eventually(`${topic} has a leader`, hasLeader, WITHIN_MS);
  return [topic, leader];
}

/** One ACL lets the producer write. The others are for 100 users, half of them prefixed. */
async function createAcls(admin: Admin): Promise<void> {
  const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ResourcePatternTypes } = kafkajs;
  const hasBrokers = async () =>
    (await admin.describeCluster().catch(() => undefined))?.brokers.length === 3;
  await eventually("three brokers", hasBrokers, WITHIN_MS);
  const acls = Array.from({ length: ACLS_COUNT }, (_, index) => ({
    resourceType: AclResourceTypes.TOPIC,
    resourceName: index === 0 ? "bulk-" : `topic-${index}`,
    resourcePatternType: ResourcePatternTypes[index % 2 === 0 ? "PREFIXED" : "LITERAL"],
    principal: `User:${index % 100 === 0 ? USER : `user-${index % 100}`}`,
    host: "*",
    operation: AclOperationTypes.WRITE,
    permissionType: AclPermissionTypes.ALLOW,
  }));
  while (acls.length > 0) await admin.createAcls({ acl: acls.splice(0, ACLS_PER_REQUEST) });
}

function adminOf(brokers: readonly string[], { auth, caFile }: ClusterSecurity): Admin {
  return new kafkajs.Kafka({
    brokers: [...brokers],
    ssl: { ca: readFileSync(caFile) },
    sasl: { mechanism: "plain", ...auth },
    connectionTimeout: 10_000,
    retry: { maxRetryTime: 500 },
    logLevel: kafkajs.logLevel.NOTHING,
  }).admin();
}

/** The launcher's listener is named PLAINTEXT. Only the controllers' listener has anonymous clients. */
function kafkaProperties(security: ClusterSecurity, userPassword: string): readonly string[] {
  const { caFile, directory, password } = security;
  const { cert, key } = brokerFiles(directory, 1);
  const keyStore = join(directory, "kafka.pem");
  writeFileSync(keyStore, [key, cert].map((file) => readFileSync(file, "utf8")).join("\n"));
  const login = `username="admin" password="${password}" user_admin="${password}" user_${USER}="${userPassword}"`;
  return [
    "listener.security.protocol.map=CONTROLLER:SSL,PLAINTEXT:SASL_SSL",
    "ssl.keystore.type=PEM",
    `ssl.keystore.location=${keyStore}`,
    "ssl.truststore.type=PEM",
    `ssl.truststore.location=${caFile}`,
    "sasl.enabled.mechanisms=PLAIN",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    `listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ${login};`,
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:admin;User:ANONYMOUS",
  ];
}
