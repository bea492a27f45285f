/** Appends transaction markers to the partitions that this broker leads. */

import type { ItemError } from "../../../core/metadata/commands.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { isMirror, mirrorOf, readOnlyError } from "../../../core/metadata/mirrors.ts";
import { type ErrorCode, OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type {
  LeaderEpoch,
  PartitionIndex,
  ProducerEpoch,
  ProducerId,
} from "../../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../core/model/internal-topics.ts";
import { buildMarker } from "../../../core/record/markers.ts";
import type { MarkerResult, WriteMarker } from "../../../core/replica/transaction-messages.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderLookup } from "../../coordinator/groups/answer-offsets.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { OPENING_WAIT_MS } from "../openings.ts";
import { epochRefusal, itemError, type Partitions } from "../partitions.ts";
import type { AppendPermits } from "./append-permits.ts";

export interface MarkerWriterOptions {
  readonly image: () => MetadataImage;
  readonly partitions: Pick<Partitions, "openings" | "require">;
  readonly leaderHere: LeaderLookup;
  readonly permits: Pick<AppendPermits, "onMarker">;
  /** Passes the marker through the group coordinator's queue, behind the offsets that it ends. */
  readonly writeOffsetsMarker: (
    leader: LeaderReplica,
    marker: WriteMarker,
  ) => Promise<MarkerResult>;
}

/** An open transaction in one partition, as DescribeProducers reports it. */
export interface AbortPartitionTransaction {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  readonly coordinatorEpoch: LeaderEpoch;
}

/** How long a marker waits for the in-sync replicas. The coordinator then sends it again. */
const REPLICATION_MS = 10_000;

export class MarkerWriter {
  readonly #ports: Ports;
  readonly #options: MarkerWriterOptions;

  constructor(ports: Ports, options: MarkerWriterOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** Succeeds once the marker is below the high watermark. Never rejects. */
  write(marker: WriteMarker): Promise<MarkerResult> {
    const { topicId, partition, leaderEpoch: currentLeaderEpoch } = marker;
    const wanted = { topicId, partition, currentLeaderEpoch };
    return this.#options.partitions.openings.run(wanted, OPENING_WAIT_MS, () =>
      this.#write(marker),
    );
  }

  #write(marker: WriteMarker): Promise<MarkerResult> {
    const { image, leaderHere } = this.#options;
    const { topicId, partition } = marker;
    const leader = leaderHere(topicId, partition);
    if (leader === undefined) {
      const message = `this broker does not lead partition ${partition} of topic ${topicId}`;
      return Promise.resolve({ error: { code: "NOT_LEADER_OR_FOLLOWER", message } });
    }
    const error = epochRefusal(marker.leaderEpoch, leader);
    if (error !== undefined) return Promise.resolve({ error });
    // A marker that is sent again after the topic became a mirror would take one of the source's offsets.
    if (isMirror(mirrorOf(image(), topicId))) return Promise.resolve({ error: undefined });
    if (leader.name.topic === OFFSETS_TOPIC)
      return this.#options.writeOffsetsMarker(leader, marker);
    try {
      return this.#append(leader, marker);
    } catch (thrown) {
      return Promise.resolve({ error: this.#failure(thrown) });
    }
  }

  /**
   * An operator's abort of a transaction that its coordinator no longer knows (KIP-664). It succeeds
   * without a marker if the producer has no open transaction. Never rejects.
   */
  abort(request: AbortPartitionTransaction): Promise<MarkerResult> {
    return this.#options.partitions.openings.run(request, OPENING_WAIT_MS, () =>
      this.#abort(request),
    );
  }

  async #abort(request: AbortPartitionTransaction): Promise<MarkerResult> {
    const { topic, partition, producerId, producerEpoch } = request;
    try {
      const leader = this.#options.partitions.require(topic, partition);
      const readOnly = readOnlyError(this.#options.image(), leader.name.topicId);
      if (readOnly !== undefined) throw readOnly;
      const { producers } = leader.log;
      const state = producers.get(producerId);
      if (state?.transactionStart === undefined) return { error: undefined };
      if (producerEpoch !== state.epoch) {
        const message = `the open transaction of producer ${producerId} has epoch ${state.epoch}, not ${producerEpoch}`;
        throw new OttlaError("INVALID_PRODUCER_EPOCH", message);
      }
      producers.checkCoordinatorEpoch(producerId, request.coordinatorEpoch);
      this.#ports.logger.warn("an operator aborts a transaction", { topic, partition, producerId });
      return await this.#write({
        topicId: leader.name.topicId,
        partition,
        leaderEpoch: leader.leaderEpoch,
        producerId,
        producerEpoch,
        commit: false,
        // A higher epoch from the request would fence the producer's real coordinator.
        coordinatorEpoch: state.lastMarker?.coordinatorEpoch ?? 0,
        transactionVersion: 1,
      });
    } catch (thrown) {
      return { error: this.#failure(thrown) };
    }
  }

  /** Appends in this turn, so that a marker never lands after the retry that replaced it. */
  #append(leader: LeaderReplica, request: WriteMarker): Promise<MarkerResult> {
    const { clock, codecs } = this.#ports;
    const { producerId, producerEpoch, coordinatorEpoch, commit: committed } = request;
    const marker = { producerId, producerEpoch, coordinatorEpoch, committed };
    const name = `${leader.name.topic}-${leader.name.partition}`;
    leader.log.producers.checkMarker(marker, request.transactionVersion);
    if (leader.underMinIsr) {
      const message = `${name} has fewer in-sync replicas than min.insync.replicas`;
      throw new OttlaError("NOT_ENOUGH_REPLICAS", message);
    }
    const offset = leader.append(buildMarker(marker, clock.wallMs(), codecs.crc32c));
    this.#options.permits.onMarker(leader, request);
    return new Promise((resolve) => {
      const settle = (code: ErrorCode | undefined): void => {
        const message = `${name}: the marker was appended, but not replicated`;
        resolve({ error: code === undefined ? undefined : { code, message } });
      };
      const deadlineMs = clock.monotonicMs() + REPLICATION_MS;
      leader.waitForHighWatermark({ endOffset: offset + 1, deadlineMs, settle });
    });
  }

  #failure(thrown: unknown): ItemError {
    const error = toOttlaError(thrown);
    // Not a refusal: an invariant broke while the log was being changed.
    if (error.code === "UNKNOWN_SERVER_ERROR") this.#ports.fatal("writing a marker failed", thrown);
    return itemError(error);
  }
}
