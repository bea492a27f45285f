/**
 * A consumer whose caller chooses the partition to take records from, and adds and removes single
 * partitions. `ottla/streams` needs that to merge inputs by timestamp and to restore stores.
 */
import { type LeaderEpoch, NONE } from "../../core/model/ids.ts";
import { ChangeSignal } from "../change-signal.ts";
import { ClusterClient } from "../cluster/cluster-client.ts";
import type { RawRecord } from "./core/messages.ts";
import type { PartitionState, StartOffset } from "./core/partition-state.ts";
import { Deliveries } from "./core/unacknowledged.ts";
import { ConsumerDriver } from "./driver.ts";
import type { GroupMember, SharingAssignor } from "./group/core/member.ts";
import { GroupDriver } from "./group/driver.ts";
import { MessageReader } from "./message-reader.ts";
import { type ConsumerOptions, consumerOptions, type ResolvedConsumerOptions } from "./options.ts";

/** How many bytes each broker may send ahead. Records that are never taken use this up. */
export const FEED_WINDOW_BYTES = 4 * 1024 * 1024;
const TAKE_BYTES = 1024 * 1024;

/** Whether the partition has, or may have, committed records that were not taken yet. */
export function hasUntaken({ lastStableOffset, position, readyBytes }: PartitionState): boolean {
  if (position === undefined || lastStableOffset < 0) return true;
  return readyBytes > 0 || position < lastStableOffset;
}

/** It reads committed records, and an offset out of range fails the partition. */
export class PartitionFeed {
  readonly cluster: ClusterClient;
  readonly driver: ConsumerDriver;
  readonly deliveries = new Deliveries();
  /** Notified when a batch, an offset or an error arrives, or the group changes. */
  readonly change = new ChangeSignal();
  protected readonly options: ResolvedConsumerOptions;
  readonly #reader: MessageReader<Buffer | null, Buffer | null>;

  constructor(options: ConsumerOptions) {
    this.cluster = new ClusterClient(options);
    const { change, cluster } = this;
    // A feed serves a fixed set of topics, and its owner reads their leader epochs from the cache.
    cluster.keepTopics(() => true);
    this.options = consumerOptions(
      {
        ...options,
        autoOffsetReset: "none",
        enableAutoCommit: false,
        fetchMaxBytes: FEED_WINDOW_BYTES,
        prefetchBytes: Number.MAX_SAFE_INTEGER,
      },
      cluster.options.requestTimeoutMs,
    );
    this.driver = new ConsumerDriver(cluster, this.options.core, {
      onReady: () => change.notify(),
      onTopicGone: () => false,
    });
    this.#reader = new MessageReader({
      driver: this.driver,
      cluster,
      checkCrcs: true,
      deserializers: { key: undefined, value: undefined },
      change,
      hasError: () => false,
      takeError: () => undefined,
    });
    cluster.observer.start("consumer", () => this.driver.status(undefined));
  }

  add(topic: string, partition: number, start: StartOffset, topicId: string): PartitionState {
    const state = this.driver.core.add(topic, partition, start);
    state.topicId = topicId;
    this.driver.publish(topic);
    this.driver.touch();
    return state;
  }

  remove(state: PartitionState): void {
    this.driver.core.remove(state);
    this.driver.touch();
  }

  /** `epoch` is the one that `start` was committed with. */
  seek(state: PartitionState, start: StartOffset, epoch: LeaderEpoch = NONE): void {
    const { core } = this.driver;
    const { consumedEpoch, failed, position } = state;
    core.seek(state, start);
    // The epoch shows whether the log is truncated below this offset before the first fetch.
    if (typeof start === "number" && epoch !== NONE) core.reposition(state, start, epoch);
    else if (start === position && !failed) core.reposition(state, start, consumedEpoch);
    // The log may have grown while the partition was not fetched.
    state.lastStableOffset = -1;
    this.driver.touch();
  }

  /** Also drops the partition's fetched batches. */
  pause(state: PartitionState): void {
    this.driver.core.pause(state);
    this.driver.touch();
  }

  resume(state: PartitionState): void {
    this.driver.core.resume(state);
    this.driver.touch();
  }

  /** Takes whole fetched batches up to about `maxRecords`. It does not wait for a fetch. */
  take(state: PartitionState, maxRecords: number): Promise<readonly RawRecord[]> {
    return this.#reader.takeFetched(state, maxRecords, TAKE_BYTES);
  }

  close(): void {
    this.driver.close();
    this.cluster.close();
    this.change.notify();
  }
}

/** A feed whose partitions come from a classic group with the caller's assignor. */
export class GroupFeed extends PartitionFeed {
  readonly group: GroupDriver;

  constructor(
    options: ConsumerOptions & { readonly groupId: string },
    assignor: SharingAssignor,
    leavesWhenClosed: boolean,
  ) {
    super(options);
    const group = this.options.group as NonNullable<ResolvedConsumerOptions["group"]>;
    this.group = new GroupDriver(this.cluster, {
      ...group,
      leavesWhenClosed,
      core: { ...group.core, assignors: [assignor], leavesWhenStatic: true },
      fetching: this.driver,
      deliveries: this.deliveries,
      change: this.change,
      autoOffsetReset: "none",
    });
    // The caller limits the time of its own work, so `maxPollIntervalMs` never expires.
    this.group.waits();
  }

  /** Starts a rebalance, so that the group's leader gets the assignor's new user data. */
  rejoin(): void {
    (this.group.core.member as GroupMember).rejoin(this.cluster.nowMs());
    this.group.touch();
  }

  override close(): void {
    this.group.close();
    super.close();
  }
}
