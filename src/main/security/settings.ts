/** The settings of a secure cluster's brokers, and of its administrator's clients. */
import { HTTP_APIS } from "../../core/config/http-config.ts";
import { isLoopback } from "../../core/config/quorum-bootstrap.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import {
  FIRST_GRPC_PORT,
  FIRST_HTTP_PORT,
  FIRST_INTERNAL_PORT,
  FIRST_KAFKA_PORT,
  formatProperties,
  type LocalBroker,
} from "../local-cluster.ts";
import { ADMIN_USERNAME, brokerFiles, securityFiles } from "./layout.ts";

/** What `cluster.json` records, so that certificates can be renewed and brokers added. */
export interface Manifest {
  readonly clusterId: string;
  /** The host of broker 1, 2 and so on. A removed broker stays, so that its id is not used again. */
  readonly hosts: readonly string[];
  readonly removedIds?: readonly BrokerId[];
  /** What each broker adds to the ports of its host. Default: the number of earlier brokers there. */
  readonly portSteps?: readonly number[];
  /** Further names in every broker's certificate. */
  readonly extraHosts: readonly string[];
  /** The rack of each host. */
  readonly racks?: readonly string[] | undefined;
  /** The `--processes` that each certificate allows. Default: 1. */
  readonly processes?: number;
  readonly votersCount: number;
  /** Default: the first `votersCount` brokers. */
  readonly voterIds?: readonly BrokerId[];
  /** Where the brokers' machines have the directory. */
  readonly installDirectory: string;
  readonly portOffset: number;
}

export interface PlacedBroker extends LocalBroker {
  readonly host: string;
}

export interface Bootstrap {
  readonly bootstrapServers: readonly string[];
  readonly kafkaBootstrapServers: readonly string[];
  readonly httpUrls: readonly string[];
}

const MECHANISMS = "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN";
const CLIENT_MECHANISM = "SCRAM-SHA-512";

export function portStepsOf({ hosts, portSteps }: Manifest): readonly number[] {
  return hosts.map(
    (host, index) =>
      portSteps?.[index] ?? hosts.slice(0, index).filter((other) => other === host).length,
  );
}

/** The brokers that have not been removed. Those that share a host get consecutive ports. */
export function placeBrokers(manifest: Manifest): readonly PlacedBroker[] {
  const { hosts, portOffset, removedIds } = manifest;
  const brokers = portStepsOf(manifest).map((step, index) => {
    const offset = portOffset + step;
    return {
      id: index + 1,
      host: hosts[index] as string,
      kafkaPort: FIRST_KAFKA_PORT + offset,
      grpcPort: FIRST_GRPC_PORT + offset,
      httpPort: FIRST_HTTP_PORT + offset,
      internalPort: FIRST_INTERNAL_PORT + offset,
    };
  });
  return brokers.filter(({ id }) => !removedIds?.includes(id));
}

export function bootstrapOf(brokers: readonly PlacedBroker[]): Bootstrap {
  return {
    bootstrapServers: brokers.map(({ grpcPort, host }) => address(host, grpcPort)),
    kafkaBootstrapServers: brokers.map(({ host, kafkaPort }) => address(host, kafkaPort)),
    httpUrls: brokers.map(({ host, httpPort }) => `https://${address(host, httpPort)}`),
  };
}

export function secureListeners(broker: LocalBroker, host: string): string {
  return [
    `SASL_SSL://${address(host, broker.kafkaPort)}`,
    `GRPC_SSL://${address(host, broker.grpcPort)}`,
    `INTERNAL://${address(host, broker.internalPort)}`,
    `HTTPS://${address(host, broker.httpPort)}`,
  ].join();
}

/** TLS and a login on each of `secureListeners`, and ACLs enforced. */
export function securitySettings(
  { clusterId, installDirectory }: Pick<Manifest, "clusterId" | "installDirectory">,
  id: BrokerId,
): Map<string, string> {
  const files = brokerFiles(installDirectory, id);
  return new Map([
    ["cluster.id", clusterId],
    ["inter.broker.tls", "required"],
    ["ssl.ca.location", files.ca],
    ["ssl.certificate.location", files.cert],
    ["ssl.key.location", files.key],
    ["sasl.enabled.mechanisms", MECHANISMS],
    ["listener.name.grpc_ssl.sasl.enabled.mechanisms", "PLAIN"],
    ["listener.name.grpc_ssl.ssl.client.auth", "requested"],
    ["listener.name.https.sasl.enabled.mechanisms", "PLAIN"],
    ["listener.name.https.ssl.client.auth", "requested"],
    ["authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"],
    ["admin.password.file", files.password],
  ]);
}

/** A whole configuration, except for `log.dirs`. */
export function brokerProperties(
  manifest: Manifest,
  broker: PlacedBroker,
): ReadonlyMap<string, string> {
  const { id } = broker;
  const brokers = placeBrokers(manifest);
  const { racks, voterIds, votersCount } = manifest;
  const voters = brokers.filter((each) => voterIds?.includes(each.id) ?? each.id <= votersCount);
  const rack = racks?.[id - 1];
  const boundHost = isLoopback(broker.host) ? broker.host.replace("localhost", "127.0.0.1") : "";
  return new Map([
    ["node.id", String(id)],
    ...(rack === undefined ? [] : [["broker.rack", rack] as const]),
    ["listeners", secureListeners(broker, boundHost)],
    ["advertised.listeners", secureListeners(broker, broker.host)],
    ["inter.broker.listener.name", "INTERNAL"],
    ["controller.quorum.voters", voters.map(voterEntry).join()],
    ["http.apis", HTTP_APIS.join()],
    ...securitySettings(manifest, id),
  ]);
}

export function voterEntry({ host, id, internalPort }: PlacedBroker): string {
  return `${id}@${address(host, internalPort)}`;
}

/** The text of each client file, by its path. */
export function clientTexts(
  directory: string,
  { bootstrapServers, httpUrls, kafkaBootstrapServers }: Bootstrap,
  { ca, password }: { readonly ca: string; readonly password: string },
): ReadonlyMap<string, string> {
  const files = securityFiles(directory);
  const common: readonly [string, string][] = [
    ["bootstrap.servers", kafkaBootstrapServers.join()],
    ["security.protocol", "SASL_SSL"],
    ["sasl.mechanism", CLIENT_MECHANISM],
  ];
  const quoted = (text: string): string => `"${text.replace(/["\\]/g, "\\$&")}"`;
  const login = `username=${quoted(ADMIN_USERNAME)} password=${quoted(password)}`;
  const java = new Map([
    ...common,
    [
      "sasl.jaas.config",
      `org.apache.kafka.common.security.scram.ScramLoginModule required ${login};`,
    ],
    // With the authority inline, the file works wherever it is copied.
    ["ssl.truststore.type", "PEM"],
    ["ssl.truststore.certificates", ca.trim()],
  ]);
  const librdkafka = [
    ...common,
    ["sasl.username", ADMIN_USERNAME],
    ["sasl.password", password],
    ["ssl.ca.location", files.ca],
  ];
  const profile = {
    bootstrapServers,
    registryUrl: httpUrls,
    tls: { caFile: "ca.crt" },
    auth: { username: ADMIN_USERNAME, passwordFile: "admin.password" },
  };
  return new Map([
    [files.java, formatProperties(java)],
    // kcat reads no escapes.
    [files.librdkafka, librdkafka.map(([key, value]) => `${key}=${value}\n`).join("")],
    [files.profile, `${JSON.stringify(profile, undefined, 2)}\n`],
  ]);
}

export function address(host: string, port: number): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
