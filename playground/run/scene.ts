/** What the page draws of a stage, as plain data. */
import {
  type Frame,
  frameOf,
  type ReplicaSample,
  type SampledGroup,
} from "../../console/picture/frame.ts";
import { NONE } from "../../src/core/model/ids.ts";
import { type BrokerView, TOPIC } from "./brokers.ts";
import type { Fate } from "./ledger.ts";
import type { Acks } from "./producers.ts";
import type { Stage } from "./stage.ts";
import type { Line } from "./timeline.ts";

const RECORDS_MAX = 40;

export interface Scene {
  readonly frame: Frame;
  readonly brokers: readonly BrokerView[];
  readonly controllerId: number | undefined;
  readonly acks: Acks;
  readonly hasTraffic: boolean;
  readonly group: SampledGroup;
  readonly isGroupFull: boolean;
  /** The newest records. `totals` counts all. */
  readonly records: readonly { readonly id: number; readonly fate: Fate }[];
  readonly totals: Readonly<Partial<Record<Fate, number>>>;
  readonly lines: readonly Line[];
}

/** The sample that a real cluster would send to the console. */
export function sampleOf({ brokers, group, timeline }: Stage): ReplicaSample {
  return {
    topic: TOPIC,
    timeMs: timeline.nowMs,
    total: brokers.partitions.length,
    brokers: brokers.view().map(({ id, isFenced, stop }) => ({
      id,
      state: isFenced ? "fenced" : "alive",
      answered: stop === undefined,
    })),
    partitions: brokers.partitions.map(({ isr, leader, leaderEpoch, replicas }, partition) => ({
      partition,
      leader: leader === NONE ? null : leader,
      leaderEpoch,
      isr: [...isr],
      replicas: replicas.map((id) => ({
        brokerId: id,
        log: brokers.replica(id, partition) ?? null,
      })),
    })),
    group: group.sample(),
  };
}

/** `samples` ends with the current one. The earlier ones give the rates. */
export function sceneOf(
  stage: Stage,
  samples: readonly ReplicaSample[] = [sampleOf(stage)],
): Scene {
  const { brokers, group, ledger, producers, timeline } = stage;
  const frame = frameOf(samples) as Frame;
  const rows = frame.rows.map((row) => ({
    ...row,
    // The rate of single records would mean nothing.
    rate: producers.hasTraffic ? row.rate : null,
    replicas: row.replicas.map((replica) =>
      brokers.isStaleLeader(replica.brokerId, row.partition)
        ? { ...replica, role: "stale leader" as const }
        : replica,
    ),
  }));
  const records = ledger.entries.map((entry) => ({ id: entry.id, fate: ledger.fateOf(entry) }));
  const totals: Partial<Record<Fate, number>> = {};
  for (const { fate } of records) totals[fate] = (totals[fate] ?? 0) + 1;
  return {
    // With a group, the picture would link to its page in the console.
    frame: { ...frame, rows, group: null },
    brokers: brokers.view(),
    controllerId: brokers.controllerId,
    acks: producers.acks,
    hasTraffic: producers.hasTraffic,
    group: group.sample(),
    isGroupFull: group.isFull,
    records: records.slice(-RECORDS_MAX),
    totals,
    lines: timeline.lines,
  };
}
