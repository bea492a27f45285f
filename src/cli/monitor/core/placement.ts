/**
 * Decides how to give every broker a probe partition to lead. The decision depends only on the
 * cluster's metadata, so several monitors ask for the same change.
 */
import { least, Topology } from "../../../core/placement/spread.ts";

export interface ProbedBroker {
  readonly id: number;
  readonly rack: string;
  readonly machine?: string | undefined;
  readonly live: boolean;
}

export interface ProbePartition {
  readonly partition: number;
  readonly leader: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

export type TopicChange =
  | { readonly type: "add"; readonly assignment: readonly (readonly number[])[] }
  | { readonly type: "reassign"; readonly partition: number; readonly replicas: readonly number[] }
  | { readonly type: "elect"; readonly partition: number };

const REPLICATION_FACTOR = 3;

/** A broker that is down keeps its partition. That of a removed broker is reused. */
export function planChanges(
  brokers: readonly ProbedBroker[],
  partitions: readonly ProbePartition[],
): readonly TopicChange[] {
  const live = brokers.filter((broker) => broker.live).sort((one, other) => one.id - other.id);
  const topology = new Topology(brokers);
  const isKnown = (id: number): boolean => brokers.some((broker) => broker.id === id);
  const own = (id: number) =>
    partitions.find(({ replicas, leader }) => replicas[0] === id && leader === id) ??
    partitions.find(({ replicas }) => replicas[0] === id);
  const owned = new Set(brokers.map(({ id }) => own(id)));
  // A partition without a leader cannot be copied.
  const online = partitions.filter(({ leader }) => leader >= 0);
  const spare = online.filter((partition) => !owned.has(partition));
  const heirs = new Map<ProbePartition, number>();
  const assignment: (readonly number[])[] = [];
  for (const { id } of live.filter((broker) => own(broker.id) === undefined)) {
    const holding = spare.findIndex(({ replicas }) => replicas.includes(id));
    const [reused] = spare.splice(Math.max(holding, 0), 1);
    if (reused === undefined) assignment.push(filled([id], topology, live));
    else heirs.set(reused, id);
  }
  const changes: TopicChange[] = assignment.length > 0 ? [{ type: "add", assignment }] : [];
  for (const state of online) {
    const { isr, leader, partition } = state;
    const heir = heirs.get(state);
    const kept = state.replicas.filter((id) => isKnown(id) && id !== heir);
    const most = Math.max(REPLICATION_FACTOR, state.replicas.length);
    const wanted = heir === undefined ? kept : trimmed([heir, ...kept], most, topology);
    const replicas = filled(wanted, topology, live);
    const first = replicas[0];
    if (first === undefined) continue;
    if (replicas.join() !== state.replicas.join()) {
      changes.push({ type: "reassign", partition, replicas });
    } else if (leader !== first && own(first) === state && isr.includes(first)) {
      if (live.some(({ id }) => id === first)) changes.push({ type: "elect", partition });
    }
  }
  return changes;
}

/** If there is one replica too many, drops the last of the followers that are spread worst. */
function trimmed(replicas: readonly number[], most: number, topology: Topology): readonly number[] {
  if (replicas.length <= most) return replicas;
  const dropped = least(replicas.slice(1).reverse(), (id) => -topology.overlap(id, replicas));
  return replicas.filter((id) => id !== dropped);
}

/** Adds the live brokers that follow the first replica by id, as far as the spread rule allows. */
function filled(
  start: readonly number[],
  topology: Topology,
  live: readonly ProbedBroker[],
): readonly number[] {
  const replicas = [...start];
  const first = start[0] ?? -1;
  const ring = [...live.filter(({ id }) => id > first), ...live.filter(({ id }) => id < first)];
  while (replicas.length < REPLICATION_FACTOR) {
    const free = ring.filter(({ id }) => !replicas.includes(id));
    const next = least(free, ({ id }) => topology.overlap(id, replicas));
    if (next === undefined) break;
    replicas.push(next.id);
  }
  return replicas;
}
