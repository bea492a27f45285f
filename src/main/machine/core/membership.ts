/** Which of a machine's brokers the cluster depends on, and which ids the machine may use. */
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import { clusterLoadOf } from "../../../core/metadata/cluster-load.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { machineOf } from "../../../core/metadata/machines.ts";
import type { Endpoint } from "../../../core/metadata/records.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import { brokerIdsOf, PROCESSES_MAX } from "./layout.ts";
import type { Health } from "./reports.ts";

/** The cluster, as a ready broker sees it. */
export interface ClusterView {
  readonly registered: ReadonlyMap<BrokerId, readonly Endpoint[]>;
  /** A decommission has moved all replicas off these brokers, and waits for them to stop. */
  readonly drained: readonly BrokerId[];
}

export function isMember({ drained, registered }: ClusterView, id: BrokerId): boolean {
  return registered.has(id) && !drained.includes(id);
}

/** Throws if a start with `count` processes would leave out one of the `stored` brokers. */
export function checkCount(nodeId: BrokerId, count: number, stored: readonly BrokerId[]): void {
  const possible = brokerIdsOf(nodeId, PROCESSES_MAX);
  if (stored.some((id) => !possible.includes(id))) {
    const message = `log.dirs belongs to brokers ${stored.join(", ")}, but node.id is ${nodeId}`;
    throw new OttlaError("DIRECTORY_FOREIGN", message, { field: "log.dirs" });
  }
  const leftOut = possible.slice(count).filter((id) => stored.includes(id));
  const last = leftOut.at(-1);
  if (last === undefined) return;
  const steps = leftOut
    .toReversed()
    .map((id) => `"ottla cluster decommission --id ${id} --execute"`);
  throw new OttlaError(
    "INVALID_ARGUMENT",
    `--processes is ${count}${count === 1 ? " (the default)" : ""}, but this machine has brokers ${stored.join(", ")}, and the replicas on ${leftOut.join(", ")} would be offline. Start with --processes ${possible.indexOf(last) + 1}. To lower the number, then run ${steps.join(" and ")}, and restart with --processes ${count}. If they are decommissioned already, delete processes/brokers.json in each log directory`,
    { field: "--processes" },
  );
}

/** A machine with a new disk has no stored brokers, so only the cluster shows that one is left out. */
export function caughtUpWithMachine(broker: {
  readonly brokerId: BrokerId;
  caughtUp(): Health;
  image(): MetadataImage;
}): Health {
  const [health, image] = [broker.caughtUp(), broker.image()];
  const [own, ...further] = brokerIdsOf(broker.brokerId, PROCESSES_MAX).map((id) =>
    image.brokers.get(id),
  );
  if (!health.ready || own === undefined) return health;
  const at = further.findLastIndex(
    (one) =>
      one?.fenced &&
      machineOf(one) === machineOf(own) &&
      clusterLoadOf(image).replicasOn(one.id) > 0,
  );
  if (at < 0) return health;
  const reason = `broker ${further[at]?.id} of this machine has replicas, and is down; if it was not started, use --processes ${at + 2} or more`;
  return { ...health, ready: false, reason };
}

/**
 * A new broker must not take over the id of a stopped broker that was numbered by hand. A
 * registration with the new broker's ports is its own, from before the machine or disk was replaced.
 */
export function checkIdIsFree({ registered }: ClusterView, broker: BrokerConfig): void {
  const { advertisedListeners, nodeId } = broker;
  const endpoints = registered.get(nodeId);
  const isOwn = ({ name, port }: Endpoint): boolean =>
    advertisedListeners.some((own) => own.name === name && own.port === port);
  if (endpoints === undefined || endpoints.some(isOwn)) return;
  throw new OttlaError(
    "INVALID_ARGUMENT",
    `--processes needs the id ${nodeId}, but the cluster has another broker with that id, at ${endpoints[0]?.host}:${endpoints[0]?.port}. Run fewer processes, or remove that broker with "ottla cluster decommission --id ${nodeId} --execute"`,
    { field: "--processes" },
  );
}
