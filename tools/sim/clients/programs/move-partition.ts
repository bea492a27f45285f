/**
 * Moves a partition to other brokers, whatever else goes on, and may change its mind halfway
 * (KIP-455). Whether the call is taken, refused or never answered decides nothing: what became of it
 * is in the metadata, and C13 judges it there.
 */
import type { Prng } from "../../../../src/core/base/prng.ts";
import type { Cluster } from "../../cluster/cluster.ts";

const TIMEOUT_MS = 5_000;

export function movePartition(cluster: Cluster, prng: Prng, replicationFactor: number): void {
  const apis = cluster.brokers.flatMap(({ running }) => running?.api ?? []);
  const topics = [...cluster.newestImage().topics.values()];
  const [draw, givesUp, place] = [prng.fork("replicas"), prng.chance(1, 2), prng.below(100)];
  if (apis.length === 0 || topics.length === 0) return;
  const topic = prng.pick(topics);
  const partition = place % topic.partitions.length;
  const state = topic.partitions[partition];
  if (state === undefined) return;
  const isMoving = state.adding.length + state.removing.length > 0;
  const ids = cluster.brokers.map(({ id }) => id);
  const replicas = isMoving && givesUp ? null : draw.shuffle(ids).slice(0, replicationFactor);
  const request = {
    partitions: [{ topic: topic.name, partition, replicas }],
    allowReplicationFactorChange: false,
  };
  cluster.world.note(
    `${topic.name}-${partition} moves to ${replicas?.join(",") ?? "where it was"}`,
  );
  const told = (): void => {};
  prng.pick(apis).controller("reassign-partitions", request, TIMEOUT_MS).then(told, told);
}
