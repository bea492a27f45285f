/**
 * The batches that wait for validation, for the commit gate or for the disk. A sender's batches for a
 * partition are appended in the order of their arrival, and do not delay those of other clients.
 */

import { OVERLOAD } from "../../../core/model/overload.ts";
import { Pool, type Pools } from "../../../core/model/pool.ts";
import { readBatchHeader } from "../../../core/record/batch.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { PartitionProduce } from "./produce-api.ts";
import { clientOf, orderKeyOf, type ProduceSender, senderOf } from "./writer.ts";

interface LastBatch {
  readonly request: PartitionProduce;
  /** Settles when the batch is appended or refused. */
  readonly done: Promise<void>;
}

export class WaitingBatches {
  /** For each partition and order key. */
  readonly #last = new Map<LeaderReplica, Map<unknown, LastBatch>>();
  readonly #bytes = new Map<ProduceSender, number>();
  readonly #pool: Pool;

  constructor(pools: Pools) {
    this.#pool = new Pool({ name: "produce_waiting", max: OVERLOAD.waiting.sharedBytes }, pools);
  }

  /** The waiting bytes that a listener limits by reading no more. */
  limitedBytes(): number {
    let sum = 0;
    for (const [sender, bytes] of this.#bytes) if (sender.isMemoryLimited) sum += bytes;
    return sum;
  }

  hasEarlier(leader: LeaderReplica, request: PartitionProduce): boolean {
    const orders = this.#last.get(leader);
    return orders !== undefined && earlierThan(request, orders).length > 0;
  }

  /** Runs `work` after that of the earlier batches. */
  run<Result>(
    leader: LeaderReplica,
    request: PartitionProduce,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const order = orderKeyOf(request.writer);
    const orders = this.#last.get(leader) ?? new Map<unknown, LastBatch>();
    const result = Promise.all(earlierThan(request, orders)).then(work);
    const leave = (): void => {
      if (orders.get(order)?.done === done) orders.delete(order);
      if (orders.size === 0) this.#last.delete(leader);
      this.#count(request, -request.batch.length);
    };
    const done = result.then(leave, leave);
    this.#last.set(leader, orders.set(order, { request, done }));
    this.#count(request, request.batch.length);
    return result;
  }

  #count({ writer }: PartitionProduce, addedBytes: number): void {
    const sender = senderOf(writer);
    if (sender === undefined) return;
    const bytes = (this.#bytes.get(sender) ?? 0) + addedBytes;
    if (bytes === 0) this.#bytes.delete(sender);
    else this.#bytes.set(sender, bytes);
    this.#pool.add(addedBytes);
    const isOver = bytes * this.#bytes.size > this.#pool.limit;
    // A request that started while a batch is being added could overtake the next one.
    if (isOver || addedBytes < 0) sender.setBackpressure(isOver);
  }
}

/**
 * A batch without sequences also follows those of its client's closed connections. Otherwise one of them
 * could be appended after its own retry and after newer records, and bring back a key's old value.
 */
function earlierThan(
  request: PartitionProduce,
  orders: ReadonlyMap<unknown, LastBatch>,
): Promise<void>[] {
  const own = orders.get(orderKeyOf(request.writer));
  const earlier = own === undefined ? [] : [own.done];
  const client = clientOf(request.writer);
  if (client === undefined || readBatchHeader(request.batch).producerId >= 0) return earlier;
  for (const last of orders.values()) {
    const other = clientOf(last.request.writer);
    if (other?.sender.closed && other.caller.clientId === client.caller.clientId)
      earlier.push(last.done);
  }
  return earlier;
}
