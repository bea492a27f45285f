/** The requests and responses of `/api/v1` for the cluster and its brokers. */
import { z } from "zod";
import { ApiError, int, timeMs } from "./contract.ts";

/** `GET /api/v1` */
export const ApiInfo = z.object({
  version: z.string().describe("The release of the broker that answered"),
  brokerId: int,
  apis: z.array(z.string()).describe("The APIs that this listener serves"),
});
export type ApiInfo = z.infer<typeof ApiInfo>;

/** Totals since the broker started. A rate is the difference between two responses. */
export const Traffic = z.object({ recordsIn: int, bytesIn: int, bytesOut: int });
export type Traffic = z.infer<typeof Traffic>;

const ifCurrent = int.nullable().describe("Null while there is no active controller");
const topicsHidden = z
  .boolean()
  .describe("Whether the figures may leave out topics that the caller may not describe");

export const Broker = z.object({
  id: int,
  rack: z.string(),
  machine: z.string().describe("broker.machine, or else the advertised host"),
  state: z.enum(["alive", "shutting down", "fenced"]),
  brokerEpoch: int,
  endpoints: z.array(z.object({ name: z.string(), host: z.string(), port: int })),
  metadataVersions: z.object({ min: int, max: int }).nullable(),
  leaders: int.describe("Partitions that it leads. 0 if it does not answer"),
  replicas: int,
  inSyncReplicas: ifCurrent,
  traffic: Traffic.nullable().describe("Null if the broker refused or did not answer"),
  refusal: ApiError.optional().describe("The error with which the broker answered the caller"),
});
export type Broker = z.infer<typeof Broker>;

export const QuorumMember = z.object({
  id: int,
  directoryId: z.string(),
  matchIndex: int,
  lag: int.describe("Metadata log entries behind the leader"),
  lastContactMs: int.describe("Time since the leader heard from it"),
});
export type QuorumMember = z.infer<typeof QuorumMember>;

export const Problem = z.object({
  kind: z.enum([
    "no-controller",
    "broker-fenced",
    "broker-silent",
    "broker-shutting-down",
    "offline-partitions",
    "under-min-isr",
    "under-replicated",
    "disk-full",
    "diverged-replicas",
    "mirror-stopped",
    "mirror-stale",
    "mirror-incomplete",
    "broker-set-aside",
    "broker-saturated",
    "replicas-not-spread",
    "voters-not-spread",
    "repair-waiting",
    "voter-missing",
    "too-few-voters",
    "voter-list-unsafe",
    "settings-differ",
  ]),
  severity: z.enum(["error", "warning"]),
  sentence: z.string(),
  topics: z.array(z.string()).describe("Up to five of the affected topics"),
  brokerId: int.optional().describe("The broker that is silent, set aside or saturated"),
  cause: z
    .string()
    .optional()
    .describe("Set aside: disk, replication, response or unreachable. Saturated: commits or cpu"),
});
export type Problem = z.infer<typeof Problem>;

const ListenerSecurity = z.object({
  tls: z.boolean(),
  mechanisms: z.array(z.string()).describe("The SASL mechanisms. Empty if it needs no login"),
});

const localFile = z
  .string()
  .nullable()
  .describe("Null unless the broker listens only on loopback, so that clients share its files");

/** What a client needs for the listeners of `bootstrap`. */
export const ClientSecurity = z.object({
  kafka: ListenerSecurity,
  grpc: ListenerSecurity,
  caFile: localFile,
  passwordFile: localFile.describe("Like caFile, and only for the user of admin.password.file"),
});
export type ClientSecurity = z.infer<typeof ClientSecurity>;

/** `GET /api/v1/cluster` */
export const Cluster = z.object({
  clusterId: z.string(),
  answeredBy: int,
  timeMs,
  controllerId: int.nullable(),
  metadataVersion: int,
  brokers: z.array(Broker),
  controllers: z
    .array(Broker.pick({ id: true, rack: true, machine: true, state: true }))
    .describe("The controller-only nodes. Empty without Describe on the cluster"),
  quorum: z
    .object({
      leaderId: int,
      term: int,
      commitIndex: int,
      voters: z.array(QuorumMember),
      observers: z.array(QuorumMember),
    })
    .nullable()
    .describe("Null while there is no active controller"),
  counts: z.object({
    topics: int.describe("Without internal topics"),
    partitions: int,
    underReplicatedPartitions: ifCurrent,
    underMinIsrPartitions: ifCurrent,
    offlinePartitions: int.describe("Without a leader that answers"),
  }),
  topicsHidden,
  problems: z.array(Problem),
  bootstrap: z
    .object({ kafka: z.array(z.string()), grpc: z.array(z.string()), http: z.array(z.string()) })
    .describe("The host:port of each broker, by protocol"),
  security: ClientSecurity,
});
export type Cluster = z.infer<typeof Cluster>;

/** `GET /api/v1/brokers/{id}/log-dirs` */
export const LogDirs = z.object({
  logDirs: z.array(
    z.object({
      path: z.string(),
      replicas: int,
      sizeBytes: int,
      totalBytes: int.nullable(),
      usableBytes: int.nullable(),
    }),
  ),
  topicsHidden,
});
export type LogDirs = z.infer<typeof LogDirs>;

/** The file system of a data directory. */
export const Disk = z.object({
  brokerId: int,
  path: z.string(),
  totalBytes: int.nullable(),
  usableBytes: int.nullable(),
  offline: z.boolean(),
});
export type Disk = z.infer<typeof Disk>;

/** `GET /api/v1/cluster/disks` */
export const Disks = z.object({
  disks: z.array(Disk).describe("Omits brokers that are fenced, refuse or do not answer"),
});
export type Disks = z.infer<typeof Disks>;
