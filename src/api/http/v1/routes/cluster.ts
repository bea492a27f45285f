/** The routes that describe the cluster and its brokers. */

import { formatAddress } from "../../../../core/base/text.ts";
import type { ListenerProtocol } from "../../../../core/config/broker-config.ts";
import { isLoopback } from "../../../../core/config/quorum-bootstrap.ts";
import type { QuorumDescription } from "../../../../core/metadata/commands.ts";
import type { BrokerRegistration } from "../../../../core/metadata/image.ts";
import { machineOf } from "../../../../core/metadata/machines.ts";
import { isControllerOnly } from "../../../../core/metadata/node-roles.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { TrafficTotals } from "../../../../ports/gateway-messages.ts";
import {
  brokerReports,
  clusterFacts,
  PATIENCE_MS,
  type ReportSource,
} from "../../../services/gateway/cluster-facts.ts";
import { clusterProblems, underMinIsr } from "../../../services/inspect/cluster-problems.ts";
import { lagOf, stateOf, tally } from "../../../services/inspect/cluster-tally.ts";
import { hostName } from "../../browser-checks.ts";
import { errorBody, HttpError, shown } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import { Cluster, type Disk, Disks, LogDirs } from "../cluster-contract.ts";
import type { ApiError } from "../contract.ts";
import { countsAsInternal } from "../internal.ts";
import { type Call, type Route, route } from "../route.ts";
import { Settings } from "../topics-contract.ts";
import { settingsOf } from "./settings.ts";

const BROKER_CALL_MS = 5_000;

export const CLUSTER_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/cluster",
    api: "admin",
    name: "getCluster",
    summary: "Describe the brokers, the quorum and what is wrong",
    response: Cluster,
    handle: describeCluster,
  }),
  route({
    method: "GET",
    path: "/cluster/disks",
    api: "admin",
    name: "listDisks",
    summary: "List the size and free space of every broker's disks",
    response: Disks,
    handle: listDisks,
  }),
  route({
    method: "GET",
    path: "/brokers/{id}/configs",
    api: "admin",
    name: "getBrokerConfigs",
    summary: "List a broker's settings",
    response: Settings,
    handle: ({ exchange, gateway, params }) => {
      const resource = { type: "broker", name: String(liveBroker(exchange, params.id)) } as const;
      return gateway.withAdmin(exchange.caller, (admin) => settingsOf(admin, resource));
    },
  }),
  route({
    method: "GET",
    path: "/brokers/{id}/log-dirs",
    api: "admin",
    name: "getBrokerLogDirs",
    summary: "Describe a broker's data directories",
    response: LogDirs,
    handle: async ({ exchange, gateway, params }) => {
      const id = liveBroker(exchange, params.id);
      const directories = await gateway.withAdmin(exchange.caller, (admin) =>
        admin.describeLogDirs(id, { timeoutMs: BROKER_CALL_MS }),
      );
      const logDirs = directories.map(({ path, replicas, totalBytes, usableBytes }) => ({
        path,
        replicas: replicas.length,
        sizeBytes: replicas.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
        totalBytes: totalBytes < 0 ? null : totalBytes,
        usableBytes: usableBytes < 0 ? null : usableBytes,
      }));
      return { logDirs };
    },
  }),
];

function liveBroker({ broker }: Exchange, text: string): number {
  const { brokers } = broker.image();
  const found = /^\d+$/.test(text) ? brokers.get(Number(text)) : undefined;
  if (found === undefined) {
    const message = `there is no broker ${shown(text)}; the brokers are ${[...brokers.keys()].join(", ")}`;
    throw new HttpError(404, "BROKER_ID_NOT_REGISTERED", message, "id");
  }
  if (found.fenced) throw new OttlaError("BROKER_NOT_AVAILABLE", `broker ${found.id} is fenced`);
  return found.id;
}

async function listDisks({ exchange: { broker, caller }, gateway }: Call<never>): Promise<Disks> {
  broker.require("DescribeLogDirs", "describe", "cluster");
  const asked = broker.liveBrokers().map(async ({ id }): Promise<Disk[]> => {
    const directories = await gateway
      .withAdmin(caller, (admin) => admin.describeLogDirs(id, { timeoutMs: BROKER_CALL_MS }))
      .catch(() => []);
    return directories.map(({ offline = false, path, totalBytes, usableBytes }) => ({
      brokerId: id,
      path,
      totalBytes: totalBytes < 0 ? null : totalBytes,
      usableBytes: usableBytes < 0 ? null : usableBytes,
      offline,
    }));
  });
  const disks = (await Promise.all(asked)).flat();
  return { disks: disks.sort((left, right) => left.brokerId - right.brokerId) };
}

async function describeCluster({ exchange, gateway }: Call<never>) {
  const { broker, context } = exchange;
  const seesAll = broker.allows("describe", "cluster");
  const refusals = new Map<number, ApiError>();
  const source: ReportSource = {
    traffic: (caller, id, timeoutMs) =>
      gateway.traffic(caller, id, timeoutMs, (error) => refusals.set(id, errorBody(error).error)),
  };
  const [quorum, reports] = await Promise.all([
    seesAll ? quorumOf(exchange) : null,
    brokerReports(broker, source),
  ]);
  const knownController = broker.controllerId() < 0 ? null : broker.controllerId();
  const controllerId = seesAll ? (quorum?.leaderId ?? null) : knownController;
  const image = broker.image();
  if (image.clusterId === undefined) {
    const message = `broker ${broker.brokerId} has no cluster metadata yet: ${context.broker.health().reason}`;
    throw new OttlaError("BROKER_NOT_AVAILABLE", message);
  }
  const nowMs = context.ports.clock.wallMs();
  const state = clusterFacts(broker, { reports, quorum: quorum ?? undefined, nowMs });
  const { brokers, topics } = state;
  const counted = tally(topics);
  return {
    clusterId: image.clusterId,
    answeredBy: broker.brokerId,
    timeMs: nowMs,
    controllerId,
    metadataVersion: image.metadataVersion,
    brokers: broker.describeBrokers().map((each) => {
      const { inSync = 0, leaders = 0, replicas = 0 } = counted.byBroker.get(each.id) ?? {};
      return {
        id: each.id,
        rack: each.rack ?? "",
        machine: machineOf(each),
        state: stateOf(each),
        brokerEpoch: each.epoch,
        endpoints: each.endpoints.map(({ host, name, port }) => ({ name, host, port })),
        metadataVersions: { min: each.features[0], max: each.features[1] },
        leaders,
        replicas,
        inSyncReplicas: inSync,
        traffic: trafficIn(reports.get(each.id)),
        refusal: refusals.get(each.id),
      };
    }),
    controllers: (seesAll ? brokers.filter(isControllerOnly) : []).map((each) => ({
      id: each.id,
      rack: each.rack ?? "",
      machine: machineOf(each),
      state: stateOf(each),
    })),
    quorum: quorum && shownQuorum(quorum),
    counts: {
      topics: topics.filter(({ name }) => !countsAsInternal(name, image.metadataVersion)).length,
      partitions: counted.partitionsCount,
      underReplicatedPartitions: counted.underReplicatedCount,
      underMinIsrPartitions: underMinIsr(state).partitionsCount,
      offlinePartitions: counted.offlineCount,
    },
    problems: clusterProblems(state),
    bootstrap: {
      kafka: addresses(exchange, brokers, "PLAINTEXT"),
      grpc: addresses(exchange, brokers, "GRPC"),
      http: addresses(exchange, brokers, "HTTP"),
    },
  };
}

function trafficIn(totals: TrafficTotals | undefined) {
  if (totals === undefined) return null;
  return { recordsIn: totals.recordsIn, bytesIn: totals.bytesIn, bytesOut: totals.bytesOut };
}

/** Null if no controller answers in time. */
function quorumOf({ broker, context }: Exchange): Promise<QuorumDescription | null> {
  return new Promise((resolve) => {
    const late = context.ports.timers.after(PATIENCE_MS, () => resolve(null));
    const asked = broker.describeQuorum().finally(() => late.cancel());
    asked.then(resolve, () => resolve(null));
  });
}

function shownQuorum(quorum: QuorumDescription): Cluster["quorum"] {
  const { commitIndex, leaderId, observers, term, voters } = quorum;
  const member = (each: (typeof voters)[number]) => ({
    id: each.id,
    directoryId: each.directoryId,
    matchIndex: each.matchIndex,
    lag: lagOf(each, quorum),
    lastContactMs: Math.max(0, Math.round(each.lastContactMs)),
  });
  return {
    leaderId,
    term,
    commitIndex,
    voters: voters.map(member),
    observers: observers.map(member),
  };
}

/** Of several listeners, it prefers the one in the network from which the request came. */
function addresses(
  { context, request }: Exchange,
  brokers: readonly BrokerRegistration[],
  protocol: ListenerProtocol,
): readonly string[] {
  const listeners = context.config.advertisedListeners.filter((each) => each.protocol === protocol);
  const isLocal = isLoopback(hostName(request.headers.host));
  const chosen =
    listeners.find(({ name }) => name === context.listenerName) ??
    listeners.find(({ host }) => isLoopback(host) === isLocal) ??
    listeners[0];
  return brokers.flatMap(({ endpoints }) =>
    endpoints.filter(({ name }) => name === chosen?.name).map(formatAddress),
  );
}
