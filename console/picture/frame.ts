/** What the picture shows, as a pure function of plain events. */
import type {
  ReplicaSample,
  SampledPartition,
  Trace,
} from "../../src/api/http/v1/replicas-contract.ts";

export type * from "../../src/api/http/v1/replicas-contract.ts";

/** The offsets that a strip shows. */
export const STRIP_COUNT = 10;
/** Rates are averaged over this time. */
const RATE_MS = 2000;

export interface ReplicaFrame {
  readonly brokerId: number;
  /** Only the playground sees a stale leader: one that has not learned of its successor. */
  readonly role: "leader" | "follower" | "out of sync" | "stale leader";
  /** Null if the broker did not report the replica. */
  readonly end: number | null;
  readonly start: number;
  /** Null if it is unknown, as that of a follower is during a replay. */
  readonly highWatermark: number | null;
}

export interface RowFrame extends Omit<SampledPartition, "replicas"> {
  readonly replicas: readonly ReplicaFrame[];
  /** The offset of the first cell. All strips of a partition share it. */
  readonly first: number;
  /** Offsets appended per second; null until two samples have come from a leader. */
  readonly rate: number | null;
  readonly consumer: { readonly clientId: string | null; readonly lag: number | null };
  readonly traced?: {
    readonly offset: number;
    readonly brokerId: number;
    readonly producer: string;
  };
}

export interface Frame extends Pick<ReplicaSample, "brokers" | "group" | "topic" | "total"> {
  readonly rows: readonly RowFrame[];
}

/** Adds a sample to the recent ones, and drops those that no rate needs. */
export function withSample(
  recent: readonly ReplicaSample[],
  sample: ReplicaSample,
): readonly ReplicaSample[] {
  const kept = recent.filter(
    ({ timeMs }) => timeMs >= sample.timeMs - RATE_MS && timeMs < sample.timeMs,
  );
  return [...kept, sample];
}

export function frameOf(recent: readonly ReplicaSample[]): Frame | undefined {
  const [oldest, latest] = [recent[0], recent.at(-1)];
  if (oldest === undefined || latest === undefined) return undefined;
  const { brokers, group, topic, total } = latest;
  const seconds = (latest.timeMs - oldest.timeMs) / 1000;
  const rows = latest.partitions.map((sampled): RowFrame => {
    const { partition, leader, isr } = sampled;
    const replicas = sampled.replicas.map(({ brokerId, log }): ReplicaFrame => {
      const follows = isr.includes(brokerId) ? "follower" : "out of sync";
      return {
        brokerId,
        role: brokerId === leader ? "leader" : follows,
        end: log?.logEndOffset ?? null,
        start: log?.logStartOffset ?? 0,
        highWatermark: log?.highWatermark ?? null,
      };
    });
    const now = leaderLog(sampled);
    const then = leaderLog(oldest.partitions.find((each) => each.partition === partition));
    const grown = now && then && seconds > 0 ? now.logEndOffset - then.logEndOffset : undefined;
    const committed = group?.offsets.find((each) => each.partition === partition)?.offset;
    const owner = group?.members.find(({ partitions }) => partitions.includes(partition));
    return {
      ...sampled,
      replicas,
      first: firstOffset(Math.max(...replicas.map(({ end }) => end ?? 0))),
      rate: grown === undefined ? null : Math.max(0, grown) / seconds,
      consumer: {
        clientId: owner?.clientId ?? null,
        lag: now && committed !== undefined ? Math.max(0, now.highWatermark - committed) : null,
      },
    };
  });
  return { topic, total, brokers, group, rows };
}

/** Shows the traced record's partition as its leader knew it after `stepsCount` steps. */
export function withReplay(frame: Frame, trace: Trace, stepsCount: number): Frame {
  const { offset, leader } = trace;
  const steps = trace.steps.slice(0, stepsCount);
  const replay = (row: RowFrame): RowFrame => {
    if (row.partition !== trace.partition || row.leader !== leader || offset === null) return row;
    const passed = (type: string, id: number): number =>
      offset + Number(steps.some((step) => step.type === type && step.brokerId === id));
    const replicas = row.replicas.map((replica) => {
      const { brokerId, role, end } = replica;
      if (role === "out of sync" || end === null) return replica;
      return role === "leader"
        ? {
            ...replica,
            end: passed("appended", leader),
            highWatermark: passed("committed", leader),
          }
        : { ...replica, end: passed("replicated", brokerId), highWatermark: null };
    });
    let producer = passed("acknowledged", leader) > offset ? "Acknowledged" : "Waiting";
    if (trace.acks === "0") producer = "Not waiting";
    const traced = { offset, brokerId: steps.at(-1)?.brokerId ?? -1, producer };
    return { ...row, replicas, first: firstOffset(offset + 1), traced };
  };
  return { ...frame, rows: frame.rows.map(replay) };
}

function leaderLog(partition: SampledPartition | undefined) {
  return partition?.replicas.find(({ brokerId }) => brokerId === partition.leader)?.log;
}

/** Leaves one empty cell after the end, where the next record goes. */
function firstOffset(end: number): number {
  return Math.max(0, end + 1 - STRIP_COUNT);
}
