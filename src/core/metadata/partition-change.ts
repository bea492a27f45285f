/**
 * Computes the next state of a partition when its ISR or leader has to change. This is the only
 * place that elects leaders and maintains the ELR (KIP-966). The caller states a goal, and this
 * module derives the consequences.
 *
 * - The leader is elected from the ISR, or else from the ELR. Both hold every record below the high
 *   watermark.
 * - While the ISR is below `min.insync.replicas`, the high watermark cannot advance. A replica that
 *   leaves the ISR then still holds everything below it, and moves to the ELR. Once the ISR is
 *   large enough, the high watermark can advance and the ELR is cleared.
 * - A replica that lost records, or whose storage failed, is in neither set. A replica whose
 *   storage failed is listed in `failed` for as long as it would have been in the ELR. It joins the
 *   ELR once it reports a complete log, because the remaining replicas may lose their disks next.
 * - A reassignment completes when every target replica is in the ISR (C13). The completion is a
 *   separate record after the one that added the last replica, so that a leader that it elects was
 *   already in the ISR, as in every other election.
 * - While there is no leader, the last leader is remembered if it is in neither set. If both sets
 *   are empty, the last member is remembered. That replica held everything below the high
 *   watermark, which cannot advance without a leader. It can therefore lead again once it is back
 *   with its log, even if the ELR has members, since those may never return or may return without
 *   their disks. Electing any other replica is unclean.
 */
import { type BrokerId, NONE, type PartitionIndex, type TopicId } from "../model/ids.ts";
import type { MetadataImage, TopicImage } from "./image.ts";
import { configuredMinIsr, effectiveMinIsr, isUncleanAllowed } from "./image-configs.ts";
import { LogEnds } from "./log-ends.ts";
import type { MetadataRecord, PartitionChangeRecord, PartitionState } from "./records.ts";

export interface PartitionGoal {
  /** The desired ISR. Default: unchanged. */
  readonly isr?: readonly BrokerId[];
  /** Replicas that have lost records or cannot be read. */
  readonly lost?: readonly BrokerId[];
  /** The replicas in `lost` reported that their log's tail is gone. */
  readonly tailLost?: boolean;
  /** The replicas in `lost` had a storage failure, and their logs may be complete. */
  readonly unreadable?: boolean;
  /** Prefers the first replica to the present leader. */
  readonly preferred?: boolean;
  /** A replica that reported a complete log. It becomes eligible again if it is in `failed`. */
  readonly returned?: BrokerId;
  /** Allows an unclean election. */
  readonly unclean?: boolean;
  /** Allows an unclean election to choose a replica that is still being added. */
  readonly evenAdded?: boolean;
  readonly directories?: PartitionState["directories"];
  /** The replicas that have reported records, longest log first. An election outside the ISR tries them first. */
  readonly ranked?: readonly BrokerId[] | undefined;
}

/**
 * Whether a broker may lead. `last-resort`, for a broker that is shutting down, ranks below `yes`.
 */
export type Electable = (id: BrokerId) => "yes" | "last-resort" | "no";

export function changePartition(
  topicId: TopicId,
  partition: PartitionIndex,
  state: PartitionState,
  goal: PartitionGoal,
  options: { readonly electable: Electable; readonly minIsr: number },
): PartitionChangeRecord | undefined {
  if (isAsWanted(state, goal, options.electable)) return undefined;
  const next = elect(state, goal, options);
  const inOrder = (ids: readonly BrokerId[]): readonly BrokerId[] =>
    state.replicas.filter((id) => ids.includes(id));
  const isr = sameMembers(next.isr, state.isr) ? state.isr : inOrder(next.isr);
  const elr = isr.length >= options.minIsr ? [] : inOrder(next.eligible.filter(not(isr)));
  const failed =
    next.unclean || isr.length >= options.minIsr
      ? []
      : inOrder(failedOf(state, goal).filter(not([...isr, ...elr])));
  const last = lastKnownOf(state, goal, { leader: next.leader, isr, elr });
  const change: PartitionChangeRecord = {
    type: "partition-change",
    topicId,
    partition,
    ...(isr === state.isr ? {} : { isr }),
    ...(sameMembers(elr, state.elr) ? {} : { elr }),
    ...(sameMembers(failed, state.failed ?? []) ? {} : { failed }),
    ...(last.id === state.lastKnownLeader ? {} : { lastKnownLeader: last.id }),
    ...(last.lost === (state.lastKnownLeaderLost ?? false)
      ? {}
      : { lastKnownLeaderLost: last.lost }),
    ...(goal.directories === undefined ? {} : { directories: goal.directories }),
    // An unclean election starts a new leader epoch even for the same leader, so that a leader that
    // has just reported lost records leads through an election that accounts for the loss.
    ...(next.leader === state.leader && !next.unclean ? {} : { leader: next.leader }),
    ...(next.unclean ? { unclean: true as const } : {}),
  };
  return Object.keys(change).length > 3 ? change : undefined;
}

/**
 * A fast check that nothing changes. Controller activation and broker registration scan all
 * partitions without yielding, and most of 200,000 are healthy.
 */
function isAsWanted(
  { elr, failed, isr, leader }: PartitionState,
  { directories, isr: wanted = isr, lost = [], preferred }: PartitionGoal,
  electable: Electable,
): boolean {
  const isHealthy = elr.length === 0 && failed === undefined && leader !== NONE;
  const asksForMore = directories !== undefined || preferred === true;
  if (!isHealthy || asksForMore || electable(leader) === "no") return false;
  return sameMembers(isr, wanted) && !lost.some((id) => isr.includes(id));
}

/**
 * Returns the record that completes the reassignment if every target replica is in sync. The
 * removed replicas leave the replica list and the ISR. If the leader is among them, a new leader is
 * elected.
 */
export function endReassignment(
  topicId: TopicId,
  partition: PartitionIndex,
  state: PartitionState,
  electable: Electable,
): PartitionChangeRecord | undefined {
  const { adding, directories, failed = [], isr, removing, replicas } = state;
  if (adding.length === 0 && removing.length === 0) return undefined;
  const target = replicas.filter(not(removing));
  if (target.length === 0 || !target.every((id) => isr.includes(id))) return undefined;
  const staying = target.includes(state.leader) ? state.leader : undefined;
  const leader =
    staying ??
    target.find((id) => electable(id) === "yes") ??
    target.find((id) => electable(id) === "last-resort");
  if (leader === undefined) return undefined;
  return {
    type: "partition-change",
    topicId,
    partition,
    replicas: target,
    directories: target.map((id) => directories[replicas.indexOf(id)] ?? ""),
    isr: target,
    elr: [],
    ...(failed.length === 0 ? {} : { failed: [] }),
    adding: [],
    removing: [],
    ...(leader === state.leader ? {} : { leader }),
  };
}

/**
 * Returns the change, if any, followed by the record that completes a reassignment, if it is due.
 */
export function withEnd(
  topicId: TopicId,
  partition: PartitionIndex,
  before: PartitionState,
  change: PartitionChangeRecord | undefined,
  electable: Electable,
): readonly PartitionChangeRecord[] {
  const moves = [...(change?.adding ?? before.adding), ...(change?.removing ?? before.removing)];
  if (moves.length === 0) return change === undefined ? [] : [change];
  const {
    replicas,
    directories,
    isr,
    failed = [],
    adding,
    removing,
    leader,
  } = {
    ...before,
    ...change,
  };
  const after = { ...before, replicas, directories, isr, failed, adding, removing, leader };
  const end = endReassignment(topicId, partition, after, electable);
  return [change, end].filter((record) => record !== undefined);
}

interface Election {
  readonly leader: BrokerId;
  readonly isr: readonly BrokerId[];
  /** The replicas that hold every record below the high watermark, in the ISR or not. */
  readonly eligible: readonly BrokerId[];
  readonly unclean: boolean;
}

function elect(
  state: PartitionState,
  goal: PartitionGoal,
  { electable }: { readonly electable: Electable },
): Election {
  const lost = goal.lost ?? [];
  const isr = (goal.isr ?? state.isr).filter(not(lost));
  const back = (state.failed ?? []).filter((id) => id === goal.returned);
  const eligible = [...new Set([...state.isr, ...state.elr, ...isr, ...back])].filter(not(lost));
  const pick = (ids: readonly BrokerId[]): BrokerId =>
    ids.find((id) => electable(id) === "yes") ??
    ids.find((id) => electable(id) === "last-resort") ??
    NONE;
  const inIsr = state.replicas.filter((id) => isr.includes(id));

  const first = state.replicas[0] ?? NONE;
  if (goal.preferred === true && isr.includes(first) && electable(first) === "yes") {
    return { leader: first, isr, eligible, unclean: false };
  }
  if (isr.includes(state.leader) && electable(state.leader) !== "no") {
    return { leader: state.leader, isr, eligible, unclean: false };
  }
  const fromIsr = pick(inIsr);
  if (fromIsr !== NONE) return { leader: fromIsr, isr, eligible, unclean: false };

  const reported = goal.ranked ?? [];
  const ranked = [...reported, ...state.replicas.filter(not(reported))];
  const fromElr = pick(ranked.filter((id) => eligible.includes(id)));
  if (fromElr !== NONE) return { leader: fromElr, isr: [fromElr], eligible, unclean: false };

  // A replica without a directory has failed storage or has not reported a log yet. It could not
  // lead, and electing it would block the replicas that can.
  const directories = goal.directories ?? state.directories;
  const open = ranked.filter((id) => directories[state.replicas.indexOf(id)] !== "");
  const last = open.filter((id) => id === state.lastKnownLeader);
  const incomplete = [...lost, ...(state.lastKnownLeaderLost === true ? last : [])];
  const returning = pick(last.filter(not(incomplete)));
  if (returning !== NONE) {
    const isr = [returning];
    return { leader: returning, isr, eligible: [...eligible, returning], unclean: false };
  }
  if (goal.unclean === true) {
    // The other replicas truncate to the new leader's log, so the longest log is elected. Without
    // reports, a replica that is known to have lost records comes last. A replica that is being
    // added starts almost empty while the others may only be restarting, so it is elected only if
    // the request names the partition.
    const old = open.filter(not(state.adding));
    const longest = old.find((id) => reported.includes(id) && electable(id) !== "no");
    const groups = [old.filter(not(incomplete)), old, goal.evenAdded === true ? open : []];
    const any = longest ?? groups.map(pick).find((id) => id !== NONE);
    if (any !== undefined) return { leader: any, isr: [any], eligible: [any], unclean: true };
  }
  return { leader: NONE, isr: [], eligible, unclean: false };
}

/**
 * Returns the replicas whose storage failed while they held everything below the high watermark.
 */
function failedOf(state: PartitionState, goal: PartitionGoal): readonly BrokerId[] {
  const { elr, failed = [], isr } = state;
  const { lost = [], unreadable = false } = goal;
  if (!unreadable) return failed.filter(not(lost));
  return [...failed, ...[...isr, ...elr].filter((id) => lost.includes(id))];
}

function lastKnownOf(
  state: PartitionState,
  goal: PartitionGoal,
  next: Pick<PartitionState, "leader" | "isr" | "elr">,
): { readonly id: BrokerId; readonly lost: boolean } {
  const none = { id: NONE, lost: false };
  if (next.leader !== NONE) return none;
  const members = [...next.isr, ...next.elr];
  const last = [state.leader, state.lastKnownLeader];
  if (members.length === 0) last.push(...state.isr, ...state.elr);
  const id = last.find((one) => one !== NONE && !members.includes(one));
  if (id === undefined) return none;
  const lostNow = goal.tailLost === true && (goal.lost ?? []).includes(id);
  const lostBefore = id === state.lastKnownLeader && state.lastKnownLeaderLost === true;
  const lost = lostNow || lostBefore;
  // A last leader that lost records is not worth remembering while other members remain.
  return lost && members.length > 0 ? none : { id, lost };
}

function not(ids: readonly BrokerId[]): (id: BrokerId) => boolean {
  return (id) => !ids.includes(id);
}

function sameMembers(left: readonly BrokerId[], right: readonly BrokerId[]): boolean {
  return left.length === right.length && left.every((id) => right.includes(id));
}

/** Every registered, unfenced broker may lead. One that is shutting down is a last resort. */
export function electableIn(
  image: MetadataImage,
  except: ReadonlySet<BrokerId> = new Set(),
): Electable {
  return (id) => {
    const broker = image.brokers.get(id);
    if (broker === undefined || broker.fenced || except.has(id)) return "no";
    return broker.inControlledShutdown ? "last-resort" : "yes";
  };
}

/**
 * Changes every partition for which `goalOf` returns a goal. `properties` are the active
 * controller's. An unclean election is allowed if the topic allows it, unless the goal says
 * otherwise. A result with fewer than `limit` records means that nothing is left to change.
 */
export function changePartitions(
  image: MetadataImage,
  options: {
    readonly electable: Electable;
    readonly properties: ReadonlyMap<string, string>;
    readonly goalOf: (
      state: PartitionState,
      topic: TopicImage,
      partition: PartitionIndex,
    ) => PartitionGoal | undefined;
    /** Default: all topics of the image. */
    readonly topics?: Iterable<TopicImage>;
    readonly limit?: number;
    /** Ranks the replicas of each partition that has no leader. */
    readonly logEnds?: LogEnds | undefined;
  },
): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  const { limit = Number.POSITIVE_INFINITY, topics = image.topics.values() } = options;
  const logEnds = options.logEnds ?? new LogEnds();
  const isUnfenced = (id: BrokerId): boolean => options.electable(id) !== "no";
  for (const topic of topics) {
    let unclean: boolean | undefined;
    let minIsr = 0;
    for (let partition = 0; partition < topic.partitions.length; partition++) {
      if (records.length >= limit) return records;
      const state = topic.partitions[partition] as PartitionState;
      const goal = options.goalOf(state, topic, partition);
      if (goal === undefined) continue;
      if (unclean === undefined) {
        unclean = isUncleanAllowed(image, topic.name, options.properties);
        minIsr = configuredMinIsr(image, topic.name);
      }
      const at = { topicId: topic.id, partition };
      const pending = unclean ? logEnds.pending(at, state, isUnfenced) : [];
      const isCompared = unclean && pending.length === 0;
      const ranked = logEnds.ranked(topic.id, partition, state);
      const change = changePartition(
        topic.id,
        partition,
        state,
        { unclean: isCompared, ranked, ...goal },
        {
          electable: options.electable,
          minIsr: effectiveMinIsr(minIsr, state),
        },
      );
      records.push(...withEnd(topic.id, partition, state, change, options.electable));
    }
  }
  return records;
}
