/** The routes that describe the cluster and its brokers. */

import type { QuorumDescription } from "../../../../core/metadata/commands.ts";
import { machineOf } from "../../../../core/metadata/machines.ts";
import { isControllerOnly } from "../../../../core/metadata/node-roles.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { TrafficTotals } from "../../../../ports/gateway-messages.ts";
import {
  brokerReports,
  clusterFacts,
  PATIENCE_MS,
} from "../../../services/gateway/cluster-facts.ts";
import { clusterProblems } from "../../../services/inspect/cluster-problems.ts";
import { lagOf, stateOf } from "../../../services/inspect/cluster-tally.ts";
import { replicaSum } from "../../../services/inspect/replica-sum.ts";
import { errorBody, HttpError, shown } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import { Cluster, type Disk, Disks, LogDirs } from "../cluster-contract.ts";
import { topicNames } from "../internal.ts";
import { type Call, type Route, route } from "../route.ts";
import { Settings } from "../topics-contract.ts";
import { bootstrapOf, clientSecurityOf } from "./client-setup.ts";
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
      const { logDirs: directories } = await gateway
        .connectTo(exchange.caller, id)
        .call("DescribeLogDirs", { summed: true }, { timeoutMs: BROKER_CALL_MS });
      // A broker of release 0.6.0 lists the replicas instead of their sum.
      const logDirs = directories.map(({ path, replicas, sum, totalBytes, usableBytes }) => ({
        path,
        ...(sum ?? replicaSum(replicas)),
        totalBytes: totalBytes < 0 ? null : totalBytes,
        usableBytes: usableBytes < 0 ? null : usableBytes,
      }));
      return { logDirs, topicsHidden: exchange.broker.brokersWithHiddenReplicas().has(id) };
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
  if (isControllerOnly(found))
    throw new OttlaError("BROKER_NOT_AVAILABLE", `node ${found.id} is a controller, not a broker`);
  return found.id;
}

async function listDisks({ exchange: { broker, caller }, gateway }: Call<never>): Promise<Disks> {
  broker.require("DescribeLogDirs", "describe", "cluster");
  const asked = broker.liveBrokers().map(async ({ id }): Promise<Disk[]> => {
    const { logDirs } = await gateway
      .connectTo(caller, id)
      .call("DescribeLogDirs", { only: { topics: [] } }, { timeoutMs: BROKER_CALL_MS })
      .catch(() => ({ logDirs: [] }));
    return logDirs.map(({ offline, path, totalBytes, usableBytes }) => ({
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
  const [quorum, reports] = await Promise.all([
    seesAll ? quorumOf(exchange) : null,
    brokerReports(broker, gateway),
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
  const { brokers, faults, tally: counted } = state;
  // Only a controller takes a replica that falls behind out of the ISR.
  const ifCurrent = (figure: number) => (state.hasController ? figure : null);
  return {
    clusterId: image.clusterId,
    answeredBy: broker.brokerId,
    timeMs: nowMs,
    controllerId,
    metadataVersion: image.metadataVersion,
    brokers: broker.describeBrokers().map((each) => {
      const { inSync = 0, leaders = 0, replicas = 0 } = counted.byBroker.get(each.id) ?? {};
      const refusal = reports.refusals.get(each.id);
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
        inSyncReplicas: ifCurrent(inSync),
        traffic: trafficIn(reports.totals.get(each.id)),
        refusal: refusal && errorBody(refusal).error,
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
      topics: topicNames(image).ordinary.length,
      partitions: counted.partitionsCount,
      underReplicatedPartitions: ifCurrent(counted.underReplicatedCount),
      underMinIsrPartitions: ifCurrent(faults.underMinIsr.partitionsCount),
      offlinePartitions: counted.offlineCount,
    },
    topicsHidden: broker.brokersWithHiddenReplicas().size > 0,
    problems: clusterProblems(state),
    bootstrap: bootstrapOf(exchange, brokers),
    security: clientSecurityOf(exchange),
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
