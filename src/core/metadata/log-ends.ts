/**
 * The log ends that brokers report for partitions without a leader. A disk can be replaced, or lose synced
 * records without a trace, so the replica with the longest log is elected first (KIP-966's unclean recovery).
 */
import {
  type BrokerId,
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  partitionKey,
  type TopicId,
  type TopicPartition,
} from "../model/ids.ts";
import type { MetadataImage } from "./image.ts";
import type { MetadataRecord, PartitionState } from "./records.ts";

export interface LogEnd extends TopicPartition {
  /** The partition's leader epoch when the log ended here. */
  readonly leaderEpoch: LeaderEpoch;
  /** The leader epoch of the last batch. */
  readonly lastEpoch: LeaderEpoch;
  readonly endOffset: Offset;
}

/** The brokers that an election should wait for. */
export interface Awaited {
  /** Replicas that may have a longer log, and have not reported. */
  readonly unreported: ReadonlySet<BrokerId>;
  /** Those of them without which some partition has a single report, and so no comparison. */
  readonly needed: ReadonlySet<BrokerId>;
  /** Leaders that a reporting broker would succeed. They may have died in the same outage. */
  readonly leaders: ReadonlySet<BrokerId>;
}

export class LogEnds {
  readonly brokers: readonly BrokerId[];
  readonly #ends = new Map<string, Map<BrokerId, LogEnd>>();

  constructor(reports: ReadonlyMap<BrokerId, readonly LogEnd[]> = new Map()) {
    this.brokers = [...reports.keys()];
    for (const [id, ends] of reports) {
      for (const end of ends) {
        const key = partitionKey(end.topicId, end.partition);
        this.#ends.set(key, (this.#ends.get(key) ?? new Map()).set(id, end));
      }
    }
  }

  /** The replicas that have records, by last epoch and log end. Equal logs keep the order of the assignment. */
  ranked(topicId: TopicId, partition: PartitionIndex, state: PartitionState): readonly BrokerId[] {
    if (state.leader !== NONE) return [];
    const ends = this.#ends.get(partitionKey(topicId, partition));
    if (ends === undefined) return [];
    const epoch = (id: BrokerId): number => ends.get(id)?.lastEpoch ?? NONE;
    const offset = (id: BrokerId): number => ends.get(id)?.endOffset ?? NONE;
    return state.replicas
      .filter((id) => offset(id) > 0)
      .sort((a, b) => epoch(b) - epoch(a) || offset(b) - offset(a));
  }

  /**
   * The running replicas for which an unclean election must wait: they have not reported since the last
   * leader, or have the longest log and are not yet unfenced.
   */
  pending(
    { partition, topicId }: TopicPartition,
    state: PartitionState,
    isUnfenced: (id: BrokerId) => boolean,
  ): readonly BrokerId[] {
    const ends = this.#ends.get(partitionKey(topicId, partition));
    const running = state.replicas.filter(
      (id, at) =>
        state.directories[at] !== "" &&
        !state.adding.includes(id) &&
        (isUnfenced(id) || ends?.has(id)),
    );
    if (running.length < 2) return [];
    const isReported = (id: BrokerId): boolean =>
      state.leader === NONE && ends?.get(id)?.leaderEpoch === state.leaderEpoch;
    const longest = this.ranked(topicId, partition, state).find((id) => running.includes(id));
    return running.filter((id) => !isReported(id) || (id === longest && !isUnfenced(id)));
  }

  awaited(image: MetadataImage): Awaited {
    const unreported = new Set<BrokerId>();
    const needed = new Set<BrokerId>();
    const leaders = new Set<BrokerId>();
    for (const { ends, state } of this.#partitions(image)) {
      if (state.leader !== NONE) {
        leaders.add(state.leader);
        continue;
      }
      const rivals = state.elr.length > 0 ? state.elr : state.replicas;
      const isAlone = rivals.filter((id) => ends.has(id)).length === 1;
      for (const id of rivals) {
        if (this.brokers.includes(id) || state.adding.includes(id)) continue;
        if (image.brokers.get(id)?.fenced !== true) continue;
        unreported.add(id);
        if (isAlone) needed.add(id);
      }
    }
    return { unreported, needed, leaders };
  }

  /**
   * Without an ELR, as after an outage in the relaxed profile, only the last known leader may be
   * elected. A longer log with the same last epoch contains all of its log, and takes its place.
   */
  longerLastLeaders(image: MetadataImage): MetadataRecord[] {
    const records: MetadataRecord[] = [];
    for (const { ends, state } of this.#partitions(image)) {
      const last = ends.get(state.lastKnownLeader);
      if (last?.leaderEpoch !== state.leaderEpoch || state.elr.length > 0) continue;
      if (state.lastKnownLeaderLost === true) continue;
      const { topicId, partition } = last;
      const lastKnownLeader = this.ranked(topicId, partition, state).find((id) => {
        const end = ends.get(id);
        if (end?.leaderEpoch !== last.leaderEpoch || end.lastEpoch !== last.lastEpoch) return false;
        const isOpen = state.directories[state.replicas.indexOf(id)] !== "";
        return isOpen && end.endOffset > last.endOffset;
      });
      if (lastKnownLeader === undefined) continue;
      records.push({ type: "partition-change", topicId, partition, lastKnownLeader });
    }
    return records;
  }

  *#partitions(
    image: MetadataImage,
  ): Iterable<{ readonly ends: ReadonlyMap<BrokerId, LogEnd>; readonly state: PartitionState }> {
    for (const ends of this.#ends.values()) {
      const { topicId, partition } = ends.values().next().value as LogEnd;
      const state = image.topics.get(topicId)?.partitions[partition];
      if (state !== undefined) yield { ends, state };
    }
  }
}
