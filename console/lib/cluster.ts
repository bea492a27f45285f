/** The cluster's description, which the shell and the pages share. */
import { computed, signal } from "@preact/signals";
import { get, online } from "./api.ts";
import {
  type ClusterState,
  clusterState,
  type SampledBrokers,
  seesTraffic,
} from "./cluster-state.ts";
import { commandLine, type Options } from "./command-line.ts";
import type { ClientSecurity, Cluster, Disks } from "./contract.ts";
import { credentialOptions } from "./credentials.ts";
import { type Resource, useResource } from "./resource.ts";
import { session } from "./session.ts";
import { type Sample, sampleBetween } from "./throughput.ts";

const HISTORY_MS = 300_000;
/** A rate over a shorter time is mostly noise. */
const MIN_SAMPLE_MS = 700;
const DISKS_EVERY_MS = 10_000;
const DEFAULT_BOOTSTRAP_SERVER = "127.0.0.1:9192";

export const cluster = signal<Cluster | undefined>(undefined);
/** Throughput of the last five minutes, oldest first. */
export const samples = signal<readonly Sample[]>([]);
let sampled: Cluster | undefined;

export function useCluster(everyMs = 1000): Resource<Cluster> {
  const resource = useResource("cluster", load, { everyMs });
  return { ...resource, value: cluster.value };
}

/** The state says itself whether it is stale, so the resource does not. */
export function useClusterState(sampled?: SampledBrokers): Resource<ClusterState> {
  const resource = useCluster();
  // Disks need the same right as traffic. A request without it would be audited as a denial.
  const mayAsk = resource.value !== undefined && seesTraffic(resource.value);
  const disks = useResource(
    `disks ${mayAsk}`,
    async (signal) => (mayAsk ? (await get<Disks>("/cluster/disks", {}, signal)).disks : []),
    { everyMs: DISKS_EVERY_MS },
  ).value;
  const evidence = { online: online.value, failed: resource.error !== undefined, sampled, disks };
  const value = resource.value && clusterState(resource.value, evidence);
  return { ...resource, value, stale: false };
}

async function load(signal: AbortSignal): Promise<Cluster> {
  const next = await get<Cluster>("/cluster", {}, signal);
  cluster.value = next;
  if (sampled !== undefined && Math.abs(next.timeMs - sampled.timeMs) < MIN_SAMPLE_MS) return next;
  if (sampled !== undefined) {
    const kept = samples.value.filter(
      ({ time }) => time > next.timeMs - HISTORY_MS && time < next.timeMs,
    );
    samples.value = [...kept, sampleBetween(sampled, next)];
  }
  sampled = next;
  return next;
}

/** The security of the listener that serves the page. */
export function ownListener(): ClientSecurity["grpc"] {
  const mechanisms = session.value?.loginRequired ? ["PLAIN"] : [];
  return { tls: location.protocol === "https:", mechanisms };
}

/** A broker of release 0.6.0 does not describe its listeners, so they are taken to be like the console's. */
export function securityOf({ security }: Cluster): ClientSecurity {
  const listener = ownListener();
  return security ?? { kafka: listener, grpc: listener, caFile: null, passwordFile: null };
}

/** The options that lead to the serving broker, unless the command finds the cluster by default. */
const connection = computed((): Options => {
  if (cluster.value === undefined) return {};
  const { bootstrap, brokers, answeredBy } = cluster.value;
  const credentials = credentialOptions(securityOf(cluster.value), session.value);
  const isOpen = Object.values(credentials).every((value) => value === undefined);
  if (isOpen && bootstrap.grpc.includes(DEFAULT_BOOTSTRAP_SERVER)) return {};
  const own = brokers.find(({ id }) => id === answeredBy)?.endpoints ?? [];
  const isOwn = (address: string): boolean =>
    own.some(({ host, port }) => address === `${host}:${port}`);
  return { b: bootstrap.grpc.find(isOwn) ?? bootstrap.grpc[0], ...credentials };
});

/** A command line for this cluster. */
export function ottla(
  command: string,
  names: readonly string[] = [],
  options: Options = {},
): string {
  return commandLine(command, names, { ...options, ...connection.value });
}
