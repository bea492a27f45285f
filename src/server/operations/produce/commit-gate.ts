/**
 * Holds clients' batches back while the leader has more uncommitted data than its followers can take
 * soon. Partitions with the same ISR share a window, so a hung follower delays only its own partitions.
 * The gate keeps no order: its caller submits a sender's batches for a partition one at a time.
 */

import type { BrokerId, Offset } from "../../../core/model/ids.ts";
import { OVERLOAD } from "../../../core/model/overload.ts";
import type { WindowEntry } from "../../../core/replica/commit-window.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import { OncePerTurn } from "../../concurrency/once-per-turn.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { CommitQueue, type Queued } from "./commit-queue.ts";
import type { PartitionProduce } from "./produce-api.ts";
import { senderOf } from "./writer.ts";

const stepBytes = OVERLOAD.steps.appendBytes;
const { reviewMs } = OVERLOAD.waiting;

interface Waiter extends Queued {
  readonly leader: LeaderReplica;
  readonly request: PartitionProduce;
  readonly deadlineMs: number;
  readonly proceed: (isLate: boolean) => void;
}

type Queue = CommitQueue<Waiter>;

interface Uncommitted {
  readonly endOffset: Offset;
  readonly sender: unknown;
  readonly entry: WindowEntry;
}

interface Partition {
  isr: readonly BrokerId[];
  /** Undefined while the partition cannot commit. */
  queue: Queue | undefined;
  readonly uncommitted: Uncommitted[];
}

export class CommitGate {
  readonly #ports: Ports;
  /** By the members of the ISR. */
  readonly #queues = new Map<string, Queue>();
  readonly #partitions = new Map<LeaderReplica, Partition>();
  /** The queues that have waiters. */
  readonly #holding = new Set<Queue>();
  readonly #drain: OncePerTurn;
  /** The paced bytes that were appended in this turn of the event loop. */
  #turnBytes = 0;
  #earnedSteps: () => number;
  #review: Timer | undefined;

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#earnedSteps = ports.turns.pace.measureTurn();
    this.#drain = new OncePerTurn(ports, () => this.#startWaiters());
  }

  /** Undefined if no batch waits. */
  get waitsFor(): "commits" | "cpu" | undefined {
    if (this.#holding.size === 0) return undefined;
    return [...this.#holding].some(({ window }) => window.isFull) ? "commits" : "cpu";
  }

  admits(leader: LeaderReplica, request: PartitionProduce): boolean {
    return this.#obstacle(leader, request) === undefined;
  }

  /**
   * Calls `proceed` when the batch may be appended, the deadline has passed, or the leader has closed.
   * It must append before it returns, or the next waiter gets the same space.
   */
  enter(
    leader: LeaderReplica,
    request: PartitionProduce,
    deadlineMs: number,
    proceed: Waiter["proceed"],
  ): void {
    const queue = this.#obstacle(leader, request);
    if (queue === undefined) proceed(false);
    else if (this.#ports.clock.monotonicMs() >= deadlineMs) proceed(true);
    else {
      const sender = senderOf(request.writer);
      queue.add({ leader, request, deadlineMs, proceed, sender, bytes: request.batch.length });
      this.#holding.add(queue);
      this.#review ??= this.#ports.timers.after(reviewMs, () => this.#reviewWaiters());
    }
  }

  /** Counts the log's last batch until it is committed, whatever its producer waits for. */
  onAppended(leader: LeaderReplica, { batch, writer }: PartitionProduce): void {
    const { queue, uncommitted } = this.#partitionOf(leader);
    const endOffset = leader.log.logEndOffset;
    if (queue === undefined || endOffset <= leader.highWatermark) return;
    const { clock, turns } = this.#ports;
    const nowMs = clock.monotonicMs();
    const sender = senderOf(writer);
    const entry = queue.window.add(batch.length, nowMs);
    // Senders within their share never wait, so they could use up every turn if their bytes counted.
    const isPaced = turns.pace.hasLightProducer(nowMs) && !queue.isWithinShare(sender, entry.bytes);
    const isLight = queue.count(sender, entry.bytes).bytes <= OVERLOAD.light.inFlightBytes;
    if (isLight) turns.pace.onLightBatch(nowMs);
    else if (isPaced) this.#turnBytes += entry.bytes;
    if (this.#turnBytes >= stepBytes) this.#drain.schedule();
    if (uncommitted.length === 0) leader.log.keepCachedFrom?.(leader.highWatermark);
    uncommitted.push({ endOffset, sender, entry });
  }

  /** The queue in which the batch must wait, if any. */
  #obstacle(leader: LeaderReplica, request: PartitionProduce): Queue | undefined {
    const sender = senderOf(request.writer);
    if (sender === undefined || leader.closed) return undefined;
    const { queue } = this.#partitionOf(leader);
    if (queue === undefined || queue.isWithinShare(sender, request.batch.length)) return undefined;
    if (queue.isEmpty && !queue.window.isFull && this.#turnBytes < stepBytes) return undefined;
    return passesStall(queue, request, this.#ports.clock.monotonicMs()) ? undefined : queue;
  }

  /** Also moves the partition to the queue of its current ISR. */
  #partitionOf(leader: LeaderReplica): Partition {
    const partition = this.#partitions.get(leader) ?? this.#watch(leader);
    const { isr, underMinIsr } = leader;
    if (partition.isr === isr && underMinIsr === (partition.queue === undefined)) return partition;
    const queue = underMinIsr ? undefined : this.#queueOf(isr);
    if (queue !== partition.queue) this.#release(leader, partition, "all");
    partition.isr = isr;
    partition.queue = queue;
    return partition;
  }

  #queueOf(isr: readonly BrokerId[]): Queue {
    const key = [...isr].sort((left, right) => left - right).join();
    const queue = this.#queues.get(key) ?? new CommitQueue();
    this.#queues.set(key, queue);
    return queue;
  }

  #watch(leader: LeaderReplica): Partition {
    const partition: Partition = { isr: [], queue: undefined, uncommitted: [] };
    this.#partitions.set(leader, partition);
    leader.addReader({
      onWatermark: () => this.#release(leader, this.#partitionOf(leader), "committed"),
      onLeaderGone: () => {
        this.#release(leader, partition, "all");
        this.#partitions.delete(leader);
      },
    });
    return partition;
  }

  #release(
    { highWatermark, log }: LeaderReplica,
    { queue, uncommitted }: Partition,
    which: "committed" | "all",
  ): void {
    if (queue === undefined || uncommitted.length === 0) return;
    const nowMs = this.#ports.clock.monotonicMs();
    let count = 0;
    for (const { endOffset, entry, sender } of uncommitted) {
      if (which === "all") queue.window.remove(entry);
      else if (endOffset <= highWatermark) queue.window.commit(entry, nowMs);
      else break;
      queue.count(sender, -entry.bytes);
      count++;
    }
    uncommitted.splice(0, count);
    log.keepCachedFrom?.(uncommitted.length === 0 ? Infinity : highWatermark);
    if (!queue.isEmpty) this.#drain.schedule();
  }

  /** The iteration reaches a queue again after it has moved to the end, so the queues take turns. */
  #startWaiters(): void {
    const earnedBytes = stepBytes * this.#earnedSteps();
    this.#turnBytes = Math.max(stepBytes, this.#turnBytes) - earnedBytes;
    this.#earnedSteps = this.#ports.turns.pace.measureTurn();
    for (const queue of this.#holding) {
      if (this.#turnBytes >= stepBytes) break;
      const next = queue.take();
      if (next !== undefined || queue.isEmpty) this.#holding.delete(queue);
      if (next === undefined) continue;
      if (!queue.isEmpty) this.#holding.add(queue);
      if (this.#hasLeft(queue, next)) this.#enterAgain(next);
      else next.proceed(false);
    }
    if (this.#turnBytes >= stepBytes) this.#drain.schedule();
  }

  #reviewWaiters(): void {
    const { clock, timers } = this.#ports;
    const nowMs = clock.monotonicMs();
    // A partition that has fallen below `min.insync.replicas` reports nothing, and must free its space.
    for (const leader of this.#partitions.keys()) this.#partitionOf(leader);
    for (const queue of [...this.#holding]) {
      const isDue = (waiter: Waiter): boolean =>
        nowMs >= waiter.deadlineMs ||
        this.#hasLeft(queue, waiter) ||
        passesStall(queue, waiter.request, nowMs);
      for (const waiter of queue.takeAll(isDue)) this.#enterAgain(waiter);
    }
    this.#startWaiters();
    this.#review =
      this.#holding.size > 0 ? timers.after(reviewMs, () => this.#reviewWaiters()) : undefined;
  }

  #hasLeft(queue: Queue, { leader }: Waiter): boolean {
    return this.#partitions.get(leader)?.queue !== queue;
  }

  #enterAgain({ deadlineMs, leader, request, proceed }: Waiter): void {
    this.enter(leader, request, deadlineMs, proceed);
  }
}

/** Slowing down does not help a follower that has stopped, and only acks=all depends on it. */
function passesStall({ window }: Queue, { acks }: PartitionProduce, nowMs: number): boolean {
  return acks !== -1 && window.isStalled(nowMs);
}
