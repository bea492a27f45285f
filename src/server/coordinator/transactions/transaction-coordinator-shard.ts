/**
 * Runs the transactions of one partition of `__transaction_state`. It adds to the generic shard the
 * markers of decided transactions.
 */

import type { LeaderEpoch, TopicPartition } from "../../../core/model/ids.ts";
import type { CommitsReport } from "../../../core/tier/backup-messages.ts";
import {
  type Decision,
  type ForgottenId,
  TransactionShard,
  type TransactionShardOptions,
} from "../../../core/transaction/shard.ts";
import type { Ports } from "../../../ports/ports.ts";
import { CoordinatorShard, type LoadSummary, type ShardContext } from "../shard.ts";
import { MarkerSender, type MarkerSenderOptions } from "./marker-sender.ts";
import { countDecision } from "./transaction-metrics.ts";

export interface TransactionCoordinatorShardOptions
  extends TransactionShardOptions,
    MarkerSenderOptions {
  readonly loadBufferBytes: number;
}

export class TransactionCoordinatorShard extends CoordinatorShard<TransactionShard> {
  readonly coordinatorEpoch: LeaderEpoch;
  readonly #ports: Ports;
  readonly #context: ShardContext;
  readonly #markers: MarkerSender;
  #begunCommitsCount = 0;
  #hasEvicted = false;

  constructor(ports: Ports, context: ShardContext, options: TransactionCoordinatorShardOptions) {
    super(ports, context, {
      createMachine: () => new TransactionShard(options),
      appendLingerMs: 0,
      compression: "none",
      loadBufferBytes: options.loadBufferBytes,
    });
    this.coordinatorEpoch = context.leader.leaderEpoch;
    this.#ports = ports;
    this.#context = context;
    this.#markers = new MarkerSender(ports, options);
  }

  onMetadata(): void {
    this.#markers.onMetadata();
  }

  commitsReport(isAwaited: (partition: TopicPartition) => boolean): CommitsReport {
    return {
      partition: this.partition,
      leaderEpoch: this.coordinatorEpoch,
      begunCount: this.#begunCommitsCount,
      isCommitting: this.#markers.isSending((marker) => marker.commit && isAwaited(marker)),
    };
  }

  override close(): void {
    this.#markers.close();
    super.close();
  }

  protected override afterReplay(): Promise<void> {
    return Promise.resolve();
  }

  protected override onLoaded({ durationMs, endOffset }: LoadSummary): void {
    if (endOffset === 0) return;
    this.#ports.logger.info("transactions were loaded", {
      partition: this.partition,
      leaderEpoch: this.coordinatorEpoch,
      transactionalIds: this.machine.idsCount,
      open: this.machine.open.size,
      offsets: endOffset,
      durationMs,
    });
  }

  protected override onChanged(): void {
    for (const forgotten of this.machine.takeForgotten()) this.#reportForgotten(forgotten);
    for (const decision of this.machine.takeDecisions()) {
      this.#report(decision);
      if (decision.commit) this.#begunCommitsCount++;
      this.#writeMarkers(decision);
    }
  }

  #writeMarkers({ commit, marker, partitions, transactionalId }: Decision): void {
    const { coordinatorEpoch } = this;
    let missingCount = partitions.length;
    if (missingCount === 0) this.#complete(transactionalId);
    for (const one of partitions) {
      const { partition, topicId } = one;
      this.#markers.send({ topicId, partition, ...marker, commit, coordinatorEpoch }, () => {
        this.machine.onMarkerWritten(transactionalId, one);
        if (--missingCount === 0) this.#complete(transactionalId);
      });
    }
  }

  #complete(transactionalId: string): void {
    this.machine.complete(transactionalId, this.#context.now());
    this.afterChange();
  }

  #reportForgotten({ cause, transactionalId }: ForgottenId): void {
    const { logger, meter } = this.#ports;
    meter.count("ottla_transactional_ids_forgotten_total", { cause }, 1);
    if (cause !== "evicted" || this.#hasEvicted) return;
    this.#hasEvicted = true;
    logger.warn("too many transactional ids: each new one now evicts the longest idle", {
      partition: this.partition,
      transactionalId,
    });
  }

  #report(decision: Decision): void {
    countDecision(this.#ports.meter, decision);
    const { cause, marker, transactionalId } = decision;
    if (cause === "producer" || cause === "failover") return;
    const { producerId } = marker;
    this.#ports.logger.info("aborting a transaction", { transactionalId, producerId, cause });
  }
}
