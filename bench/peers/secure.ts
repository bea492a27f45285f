/**
 * The rows with TLS, a login and 10,000 ACLs: `secure` (1 KiB bulk, and a killed leader on Ottla) and
 * `readers-tls`. Ottla and Kafka use the same certificates, and TLS between brokers. The client is no super user.
 */
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import kafkajs, { type Admin } from "kafkajs";
import { Admin as OttlaAdmin } from "../../src/client/index.ts";
import { brokerFiles } from "../../src/main/security/layout.ts";
import type { Cluster, ClusterSecurity } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { orderOf } from "../in-turn.ts";
import { type Build, startBuild, startKafka } from "./clusters.ts";
import type { Readings } from "./comparison.ts";
import type { Journal } from "./journal.ts";
import { Kload } from "./kload.ts";
import { KILO_BYTES, transferFigures } from "./loads.ts";
import { settle, wait } from "./programs.ts";
import {
  type Backlog,
  fillBacklog,
  PARTITIONS_COUNT,
  VALUE_BYTES,
  withReaders,
} from "./readers/backlog-readers.ts";
import type { Login } from "./readers/kafka-link.ts";
import { type SampleOptions, Subject } from "./subject.ts";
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
  /** Only for measuring, because its own clients cannot log in. */
  readonly subject: Subject;
  readonly admin: Admin;
  readonly kload: Kload;
  readonly login: Login;
  backlog?: Backlog;
}

export interface SecureOptions extends WarmUpLimits, SampleOptions {
  readonly journal: Journal;
  readonly build: Build;
  /** Another build, which takes Kafka's place. */
  readonly baseline?: string | undefined;
  readonly rounds: number;
}

interface Started {
  readonly side: Secured["side"];
  readonly addresses: readonly string[];
  readonly pids: readonly number[];
  readonly security: ClusterSecurity;
}

export async function secureRow(
  row: "secure" | "readers-tls",
  options: SecureOptions,
): Promise<void> {
  const { journal, build, baseline, rounds, scale } = options;
  const sample = row === "secure" ? bulk : readers;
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
    for (const each of subjects.toReversed()) {
      const load = () =>
        sample(each, { scale, seconds: Math.min(options.seconds, options.warmSeconds) });
      journal.note(`With TLS, ${await warmUp(each.subject, new Map([[row, load]]), options)}`);
      each.subject.isWarmingUp = false;
    }
    for (let round = 1; round <= rounds; round++) {
      for (const each of orderOf(subjects, round)) {
        journal.add(each.side, round, await sample(each, options), each.subject.generatorShare);
      }
    }
    if (row !== "secure") return;
    await kafka?.stop();
    const { admin, kload } = subjects[0] as Secured;
    const [topic, [leader = -1]] = await createTopic(admin);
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
  const cluster = { addresses, pids: new Map(pids.entries()), stop: () => Promise.resolve() };
  const subject = new Subject(side, cluster, { kload: kloadProgram() });
  const login = { ca: readFileSync(security.caFile, "utf8"), username: USER, password };
  return { side, subject, kload, login, admin: adminOf(addresses, security) };
}

async function bulk(
  { admin, kload, subject }: Secured,
  { seconds }: SampleOptions,
): Promise<Readings> {
  const [topic] = await createTopic(admin);
  const measured = await subject.measure(() => kload.bulk(topic, KILO_BYTES, seconds));
  const [secureKilo, secureKiloCpu, secureKiloLoop] = transferFigures(measured, KILO_BYTES);
  await admin.deleteTopics({ topics: [topic], timeout: WITHIN_MS });
  return { secureKilo, secureKiloCpu, secureKiloLoop };
}

async function readers(secured: Secured, { scale, seconds }: SampleOptions): Promise<Readings> {
  const { admin, login, subject } = secured;
  if (secured.backlog === undefined) {
    const [topic, leaders] = await createTopic(admin, PARTITIONS_COUNT);
    const isServed = () => admin.fetchTopicOffsets(topic).then(Boolean, () => false);
    await eventually(`${topic} is served`, isServed, WITHIN_MS);
    const partitions = leaders.flatMap((id, partition) => (id === 1 ? partition : []));
    const address = subject.cluster.addresses[0] as string;
    const backlog = { address, topic, partitions, scale, login };
    await fillBacklog(backlog);
    secured.backlog = backlog;
  }
  const measured = await withReaders(secured.backlog, (read) =>
    subject.measure(() => read(seconds)),
  );
  const [tlsReaders, secondsPerGigabyte] = transferFigures(measured, VALUE_BYTES);
  return { tlsReadersPerCpu: 1e3 / secondsPerGigabyte, tlsReaders };
}

/** Returns its name and the leader of each partition. */
async function createTopic(
  admin: Admin,
  numPartitions = 6,
): Promise<readonly [string, readonly number[]]> {
  const topic = `bulk-${randomUUID()}`;
  const topics = [{ topic, numPartitions, replicationFactor: 3 }];
  await admin.createTopics({ topics, waitForLeaders: false, timeout: WITHIN_MS });
  const leaders = new Array<number>(numPartitions).fill(-1);
  const hasLeaders = async () => {
    const metadata = await admin.fetchTopicMetadata({ topics: [topic] }).catch(() => undefined);
    for (const each of metadata?.topics[0]?.partitions ?? [])
      leaders[each.partitionId] = each.leader;
    return !leaders.includes(-1);
  };
  await eventually(`${topic} has its leaders`, hasLeaders, WITHIN_MS);
  return [topic, leaders];
}

/** One ACL lets the client write and read. The others are for 100 users, half of them prefixed. */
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
    operation: AclOperationTypes[index === 0 ? "ALL" : "WRITE"],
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
