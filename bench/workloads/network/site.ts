/** Starts three brokers of Ottla or of Kafka, each on a host of its own. */
import { join } from "node:path";
import { loadBuild, REPOSITORY } from "../../../test/release/builds.ts";
import { Cluster } from "../../../tools/network/hosts/cluster.ts";
import type { Host } from "../../../tools/network/hosts/host.ts";
import type { Network } from "../../../tools/network/hosts/network.ts";
import { outputOf } from "../../peers/programs.ts";
import { launcherOf } from "../../peers/toolchain.ts";
import type { Sizing } from "./network.ts";

export const ROUND_TRIPS_MS = [20, 70] as const;
const KAFKA_PORT = 9092;
const KAFKA_UP_MS = 120_000;

export interface Site extends Sizing {
  readonly network: Network;
  readonly directory: string;
}

/** The lists are in the order of the brokers' ids. */
export interface Brokers {
  readonly name: string;
  readonly hosts: readonly Host[];
  readonly kafkaBootstrapServers: readonly string[];
  /** Only Ottla has gRPC listeners. */
  readonly bootstrapServers?: readonly string[];
}

export interface Ottla extends Required<Brokers> {
  readonly cluster: Cluster;
}

export async function startOttla({ network, directory }: Site): Promise<Ottla> {
  const settings = () => ({ "group.initial.rebalance.delay.ms": 0 });
  const build = await loadBuild(REPOSITORY);
  const cluster = await Cluster.create({ network, directory, build, settings });
  await cluster.start();
  return {
    name: "Ottla",
    cluster,
    hosts: cluster.hosts,
    kafkaBootstrapServers: cluster.endpoints("kafka"),
    bootstrapServers: cluster.endpoints("grpc"),
  };
}

/** Resolves before the brokers accept connections. */
export async function startKafka(site: Site, properties: readonly string[] = []): Promise<Brokers> {
  const hosts: Host[] = [];
  for (const id of [1, 2, 3]) hosts.push(await site.network.addHost(`kafka${id}`));
  const environment = {
    KAFKA_DATA: join(site.directory, "kafka"),
    KAFKA_PORT: String(KAFKA_PORT),
    KAFKA_HOSTS: hosts.map(({ name }) => name).join(" "),
    ...Object.fromEntries(
      hosts.map((host, at) => [`KAFKA_RUN_${at + 1}`, host.command([]).join(" ")]),
    ),
  };
  await outputOf([launcherOf("kafka"), "up", ...properties], {
    timeoutMs: KAFKA_UP_MS,
    environment,
  });
  const kafkaBootstrapServers = hosts.map(({ name }, at) => `${name}:${KAFKA_PORT + at}`);
  return { name: "Kafka", hosts, kafkaBootstrapServers };
}
