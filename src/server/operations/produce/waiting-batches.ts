/**
 * The batches that wait for validation, for the commit gate or for the disk. A sender's batches for a
 * partition are appended in the order of their arrival, and do not delay those of other senders.
 */
import { LIMITS } from "../../../core/model/limits.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { ProduceOne, ProduceSender } from "./produce-api.ts";

/** A sender with more than an equal share of this is not read, so its backlog stays in the client. */
const WAITING_BYTES = LIMITS.produceInFlightBytes / 8;

export class WaitingBatches {
  /** For each partition and order: settles when the last batch is appended or refused. */
  readonly #last = new Map<LeaderReplica, Map<unknown, Promise<void>>>();
  readonly #bytes = new Map<ProduceSender, number>();

  hasEarlier(leader: LeaderReplica, one: ProduceOne): boolean {
    return this.#last.get(leader)?.has(orderOf(one)) === true;
  }

  /** Runs `work` after that of the earlier batches. */
  run<Result>(
    leader: LeaderReplica,
    one: ProduceOne,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const order = orderOf(one);
    const orders = this.#last.get(leader) ?? new Map<unknown, Promise<void>>();
    const result = (orders.get(order) ?? Promise.resolve()).then(work);
    const leave = (): void => {
      if (orders.get(order) === over) orders.delete(order);
      if (orders.size === 0) this.#last.delete(leader);
      this.#count(one.sender, -one.batch.length);
    };
    const over = result.then(leave, leave);
    this.#last.set(leader, orders.set(order, over));
    this.#count(one.sender, one.batch.length);
    return result;
  }

  #count(sender: ProduceSender | undefined, addedBytes: number): void {
    if (sender === undefined) return;
    const bytes = (this.#bytes.get(sender) ?? 0) + addedBytes;
    if (bytes === 0) this.#bytes.delete(sender);
    else this.#bytes.set(sender, bytes);
    const isOver = bytes * this.#bytes.size > WAITING_BYTES;
    // A request that started while a batch is being added could overtake the next one.
    if (isOver || addedBytes < 0) sender.setBackpressure(isOver);
  }
}

/** `admit` decides by all earlier batches of the partition, so those batches share one order. */
function orderOf({ admit, sender }: ProduceOne): unknown {
  return admit === undefined ? sender : undefined;
}
