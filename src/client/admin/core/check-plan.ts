/** Turns target assignments into a plan, with its effect on each broker and its refusals. */

import type { BrokerId } from "../../../core/model/ids.ts";
import { leavingBrokers } from "../../../core/model/leaving.ts";
import { REASSIGNMENT_LIMITS } from "../../../core/model/reassignment-limits.ts";
import { redundancyRefusal } from "../../../core/model/replica-rules.ts";
import { diskOf, type LayoutBroker, type LayoutPartition } from "../../../core/placement/draft.ts";
import { Topology } from "../../../core/placement/spread.ts";
import type {
  PartitionAssignment,
  PartitionMove,
  ReassignmentPlan,
} from "../reassignment-types.ts";
import { awaitsElection, type Layout, type LedPartition, leaderOf } from "./layout.ts";

export interface PlanRequest
  extends Pick<ReassignmentPlan, "kind" | "brokerId" | "leaving" | "allowFewerRacks"> {
  /** `min.insync.replicas` by topic. Needed only for topics that lose replicas. */
  readonly minIsr?: ReadonlyMap<string, number>;
}

export interface PlannedAssignment extends PartitionAssignment {
  /** The replicas that the partition had when the plan was made. */
  readonly from?: readonly BrokerId[];
}

type Brokers = ReadonlyMap<BrokerId, LayoutBroker>;

const REFUSALS_SHOWN = 10;
const MIB = 1024 * 1024;
const HIDDEN_WARNING =
  "Topics that you may not describe are hidden. The plan neither counts nor moves them.";

export function nameOf(each: { readonly topic: string; readonly partition: number }): string {
  return `${each.topic}-${each.partition}`;
}

export function checkPlan(
  layout: Layout,
  request: PlanRequest,
  assignments: readonly PlannedAssignment[],
): ReassignmentPlan {
  const { kind, brokerId, leaving, allowFewerRacks } = request;
  const brokers: Brokers = new Map(layout.brokers.map((broker) => [broker.id, broker]));
  const partitions = new Map(layout.partitions.map((each) => [nameOf(each), each]));
  const listed = new Set<LayoutPartition>();
  const targets = new Map<LayoutPartition, readonly BrokerId[]>();
  const incoming = new Map<BrokerId, number>();
  const moves: PartitionMove[] = [];
  const refusals: string[] = [];
  for (const assignment of assignments) {
    const { topic, partition, replicas: to } = assignment;
    const name = nameOf(assignment);
    const current = partitions.get(name);
    if (current === undefined || listed.has(current)) {
      refusals.push(`${name} ${current ? "is listed more than once" : "does not exist"}.`);
      continue;
    }
    listed.add(current);
    const { replicas: from, sizeBytes } = current;
    // The controller ends every move with an election, even if the replicas stay.
    const isElection = kind === "rebalance" && awaitsElection(current);
    if (!current.moving && from.join() === to.join() && !isElection) continue;
    targets.set(current, to);
    const refusal = refusalOf(brokers, request, current, assignment);
    if (refusal !== undefined) refusals.push(`${name} ${refusal}.`);
    const added = to.filter((id) => !from.includes(id));
    for (const id of added) incoming.set(id, (incoming.get(id) ?? 0) + sizeBytes);
    moves.push({ topic, partition, from, to, bytes: sizeBytes * added.length });
  }
  const after = (each: LayoutPartition): readonly BrokerId[] => targets.get(each) ?? each.replicas;
  const general = [...drainRefusals(layout, request, after), ...diskRefusals(layout, incoming)];
  if (moves.length > REASSIGNMENT_LIMITS.movesCount) {
    general.push(
      `The plan has ${moves.length} moves; the limit is ${REASSIGNMENT_LIMITS.movesCount}.`,
    );
  }
  const hidden = refusals.splice(REFUSALS_SHOWN).length;
  if (hidden > 0) refusals.push(`More partitions are refused: ${hidden}.`);
  const loadBefore = loadsOf(layout, new Map());
  const loadAfter = loadsOf(layout, targets);
  const topicsHidden = (layout.hidingIds ?? []).length > 0;
  return {
    kind,
    brokerId,
    ...(leaving && { leaving }),
    allowFewerRacks,
    moves,
    bytes: moves.reduce((sum, { bytes }) => sum + bytes, 0),
    brokers: layout.brokers
      .map(({ id, rack }) => ({ id, rack, before: loadBefore(id), after: loadAfter(id) }))
      .sort((left, right) => left.id - right.id),
    ...(topicsHidden && { topicsHidden }),
    refusals: [...general, ...refusals],
    warnings: [
      ...(topicsHidden ? [HIDDEN_WARNING] : []),
      ...spreadWarnings(layout, leavingBrokers(request), moves),
    ],
  };
}

function spreadWarnings(
  layout: Layout,
  leaving: readonly BrokerId[],
  moves: readonly PartitionMove[],
): readonly string[] {
  const topology = new Topology(
    layout.brokers.map((each) => ({ ...each, live: each.live && !leaving.includes(each.id) })),
  );
  const [first, ...others] = moves.filter(
    ({ from, to }) =>
      (topology.isBadlySpread(to) && !topology.isBadlySpread(from)) ||
      topology.machinesCountOf(to) < Math.min(topology.machinesCountOf(from), to.length),
  );
  if (first === undefined) return [];
  const more = others.length > 0 ? ` (and ${others.length} more)` : "";
  return [
    `${nameOf(first)}${more} would have replicas that share a rack or a machine (brokers ${first.to}), so one failure can stop its writes.`,
  ];
}

function refusalOf(
  brokers: Brokers,
  { allowFewerRacks, minIsr }: PlanRequest,
  { topic, replicas: from, moving, hasLeader }: LayoutPartition,
  { replicas: to, from: planned = from }: PlannedAssignment,
): string | undefined {
  if (moving) return "is already being reassigned";
  if (planned.join() !== from.join()) {
    return `is on brokers ${from}, but the plan expects ${planned}. Plan again`;
  }
  if (to.length === 0) return "would have no replicas";
  if (new Set(to).size !== to.length) return `lists a broker more than once: ${to}`;
  for (const id of to) {
    const live = brokers.get(id)?.live;
    if (live === true) continue;
    const why = live === false ? "is down" : "is not registered or holds no partitions";
    return `would have a replica on broker ${id}, which ${why}`;
  }
  if (!hasLeader) return "has no leader to copy from";
  return redundancyRefusal(from, to, {
    minIsr: minIsr?.get(topic) ?? 1,
    allowFewerRacks,
    rackOf: (id) => brokers.get(id)?.rack,
  });
}

function drainRefusals(
  layout: Layout,
  request: PlanRequest,
  after: (partition: LayoutPartition) => readonly BrokerId[],
): readonly string[] {
  const { brokerId, leaving } = request;
  if (brokerId === null) return [];
  if (leaving === undefined && !layout.brokers.some(({ id }) => id === brokerId)) {
    return [`Broker ${brokerId} is not registered, or holds no partitions.`];
  }
  const ids = leavingBrokers(request);
  const subject = leaving ? `machine ${leaving.machine}` : `broker ${brokerId}`;
  if (ids.some((id) => layout.hidingIds?.includes(id))) {
    return [
      `The plan cannot empty ${subject}, which holds replicas of topics that are hidden from you. A decommission needs Describe on all of its topics, including the internal ones.`,
    ];
  }
  const left = layout.partitions.filter((each) => after(each).some((id) => ids.includes(id)));
  const [first] = left;
  if (first === undefined) return [];
  const others = layout.brokers.filter(({ id, live }) => live && !ids.includes(id)).length;
  const why =
    first.replicas.length > others
      ? `its replication factor is ${first.replicas.length}, and the other live brokers are only ${others}. Add a broker first`
      : "the plan does not move it. Plan again";
  const more = left.length > 1 ? ` (and ${left.length - 1} more)` : "";
  return [`${nameOf(first)}${more} cannot leave ${subject}: ${why}.`];
}

function diskRefusals(layout: Layout, incoming: ReadonlyMap<BrokerId, number>): readonly string[] {
  const receivers = layout.brokers.filter(({ id }) => incoming.has(id));
  return receivers.flatMap((broker) => {
    const { id, roomBytes } = broker;
    const ids = receivers.filter((each) => diskOf(each) === diskOf(broker)).map((each) => each.id);
    const bytes = ids.reduce((sum, each) => sum + (incoming.get(each) ?? 0), 0);
    if (bytes <= roomBytes || id !== ids[0]) return [];
    if (ids.length > 1) {
      return `Brokers ${ids.join(", ")} would receive ${Math.ceil(bytes / MIB)} MiB, but the disk that they share has room for ${Math.floor(roomBytes / MIB)} MiB.`;
    }
    return `Broker ${id} would receive ${Math.ceil(bytes / MIB)} MiB, but its disks have room for ${Math.floor(roomBytes / MIB)} MiB.`;
  });
}

/** A partition that moves ends with its preferred leader. Any other keeps the one that it has. */
function loadsOf(
  layout: Layout,
  targets: ReadonlyMap<LedPartition, readonly BrokerId[]>,
): (id: BrokerId) => { replicas: number; leaders: number; bytes: number } {
  const loads = new Map<BrokerId, { replicas: number; leaders: number; bytes: number }>();
  const loadOf = (id: BrokerId) => {
    const load = loads.get(id) ?? { replicas: 0, leaders: 0, bytes: 0 };
    loads.set(id, load);
    return load;
  };
  for (const partition of layout.partitions) {
    const target = targets.get(partition);
    const leader = target?.[0] ?? leaderOf(partition);
    for (const id of target ?? partition.replicas) {
      const load = loadOf(id);
      load.replicas++;
      load.bytes += partition.sizeBytes;
      if (id === leader) load.leaders++;
    }
  }
  return loadOf;
}
