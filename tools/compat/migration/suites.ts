/** Starts the two clusters of a migration drill. */
import { startCluster } from "../../../src/testing/index.ts";
import { isKafkaAtLeast, startKafka } from "../apache-kafka.ts";
import type { Suite, SuiteContext } from "../suite.ts";
import { Drill } from "./drill.ts";
import { guideCommands } from "./guide.ts";
import { installJava, type Java, javaCommand, startDriver } from "./java.ts";

const START_MS = 120_000;
const KAFKA_SETTINGS = {
  "log.cleaner.backoff.ms": "200",
  "broker.heartbeat.interval.ms": "500",
  "broker.session.timeout.ms": "6000",
  "zookeeper.session.timeout.ms": "6000",
  "zookeeper.connection.timeout.ms": "60000",
};

async function migrate(context: SuiteContext, java: Java, brokersCount: number): Promise<void> {
  await using kafka = await startKafka({
    brokersCount,
    tool: javaCommand(java, "broker"),
    directory: java.directory,
    settings: KAFKA_SETTINGS,
  });
  // The guide mirrors every topic, and the other suites use some of the same names.
  await using ottla = await startCluster({ brokers: brokersCount, startTimeoutMs: START_MS });
  await using driver = startDriver(java, [
    kafka.addresses.join(),
    ottla.kafkaBootstrapServers.join(),
    "classic",
    ...(isKafkaAtLeast("4.0") ? ["consumer"] : []),
    ...(isKafkaAtLeast("4.2") ? ["share", "share-drained"] : []),
  ]);
  const guide = guideCommands(kafka.addresses[0]!, ottla.bootstrapServers[0]!);
  await new Drill(context, { driver, guide, java, kafka, ottla }).run();
}

function installer(brokersCount: number): Suite["install"] {
  return async (context) => {
    const java = await installJava(context);
    return () => migrate(context, java, brokersCount);
  };
}

export const migration: Suite = { name: "migration", install: installer(1) };
export const fullMigration: Suite = {
  name: "full migration",
  onRequest: true,
  install: installer(3),
};
