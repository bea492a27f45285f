/** Apache Kafka brokers on free ports. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatProperties } from "../../src/main/local-cluster.ts";
import { freePort } from "../support/free-port.ts";
import { KAFKA_VERSION } from "../support/kafka-version.ts";
import { LongRun, run } from "./programs.ts";

const CLUSTER_ID = "b3R0bGEtY29tcGF0LW1tMg";
const ZOOKEEPER = "org.apache.zookeeper.server.ZooKeeperServerMain";
const environment = { JAVA_TOOL_OPTIONS: "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" };

export interface KafkaOptions {
  /** Runs a class of Kafka `KAFKA_VERSION`. */
  readonly tool: readonly string[];
  readonly directory: string;
  readonly brokersCount: number;
  readonly settings?: Readonly<Record<string, string>>;
}

export interface ApacheKafka extends AsyncDisposable {
  /** Of brokers 1, 2 and so on. */
  readonly addresses: readonly string[];
  /** The end of each broker's log. */
  logs(): string;
  killBroker(id: number): Promise<void>;
  startBroker(id: number): void;
}

export function isKafkaAtLeast(version: string): boolean {
  return KAFKA_VERSION.localeCompare(version, "en", { numeric: true }) >= 0;
}

/** Resolves when the processes have been started, which is before they accept connections. */
export async function startKafka(options: KafkaOptions): Promise<ApacheKafka> {
  const { brokersCount, tool } = options;
  const directory = mkdtempSync(join(options.directory, "kafka-"));
  const nodes: { id: number; address: string; controller: string }[] = [];
  const freeAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
  for (let id = 1; id <= brokersCount; id++)
    nodes.push({ id, address: await freeAddress(), controller: await freeAddress() });
  const zooKeeperPort = isKafkaAtLeast("3.3") ? undefined : await freePort();
  const fileOf = (name: number | string): string => join(directory, `${name}.properties`);
  const configure = (name: number | string, settings: object): void => {
    const entries = Object.entries(settings).map(([key, value]) => [key, String(value)] as const);
    writeFileSync(fileOf(name), formatProperties(new Map(entries)));
  };
  for (const { address, controller, id } of nodes) {
    const quorum =
      zooKeeperPort === undefined
        ? {
            "process.roles": "broker,controller",
            "node.id": id,
            "controller.quorum.voters": nodes.map((one) => `${one.id}@${one.controller}`).join(),
            "controller.listener.names": "CONTROLLER",
            listeners: `PLAINTEXT://${address},CONTROLLER://${controller}`,
          }
        : {
            "broker.id": id,
            "zookeeper.connect": `127.0.0.1:${zooKeeperPort}`,
            listeners: `PLAINTEXT://${address}`,
          };
    configure(id, {
      "advertised.listeners": `PLAINTEXT://${address}`,
      "log.dirs": join(directory, String(id)),
      ...quorum,
      ...smallClusterSettings(brokersCount),
      ...options.settings,
    });
    const format = ["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", fileOf(id)];
    if (zooKeeperPort === undefined) await run([...tool, ...format], { environment });
  }

  const programs = new Map<number | string, LongRun>();
  const start = (name: number | string, main = "kafka.Kafka"): void => {
    programs.set(
      name,
      new LongRun([...tool, main, fileOf(name)], () => undefined, { environment }),
    );
  };
  if (zooKeeperPort !== undefined) {
    configure("zookeeper", {
      dataDir: join(directory, "zookeeper"),
      clientPortAddress: "127.0.0.1",
      clientPort: zooKeeperPort,
      "admin.enableServer": false,
    });
    start("zookeeper", ZOOKEEPER);
  }
  for (const { id } of nodes) start(id);
  return {
    addresses: nodes.map(({ address }) => address),
    logs: () => [...programs].map(([name, { stderr }]) => `Kafka ${name}: ${stderr}`).join("\n"),
    killBroker: async (id) => await programs.get(id)?.kill(),
    startBroker: (id) => start(id),
    [Symbol.asyncDispose]: async () => {
      await Promise.all([...programs.values()].map((program) => program.kill()));
    },
  };
}

/** Each broker coordinates some groups and transactions, and one broker of three may fail. */
function smallClusterSettings(brokersCount: number): Record<string, number> {
  const inSyncCount = Math.min(2, brokersCount);
  return {
    "default.replication.factor": brokersCount,
    "min.insync.replicas": inSyncCount,
    "offsets.topic.num.partitions": brokersCount,
    "offsets.topic.replication.factor": brokersCount,
    "transaction.state.log.num.partitions": brokersCount,
    "transaction.state.log.replication.factor": brokersCount,
    "transaction.state.log.min.isr": inSyncCount,
    "share.coordinator.state.topic.num.partitions": brokersCount,
    "share.coordinator.state.topic.replication.factor": brokersCount,
    "share.coordinator.state.topic.min.isr": inSyncCount,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.dedupe.buffer.size": 2_097_152,
  };
}
