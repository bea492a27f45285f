/** The retries of one worker of a run without `orderBy`. The worker serves other partitions during a backoff. */
import type { PartitionState } from "./core/partition-state.ts";
import type { Delivery } from "./core/unacknowledged.ts";
import { setStalled } from "./failures.ts";
import type { HandlerSlots } from "./handler-slots.ts";
import {
  isInterrupted,
  Retries,
  type RetryParts,
  type RetryPolicy,
  rewinding,
  type Spent,
  type Task,
} from "./retries.ts";

interface Parts extends RetryParts {
  readonly reader: { reserve(state: PartitionState): () => void };
}

interface Settings extends RetryPolicy {
  readonly slots: HandlerSlots;
}

/** Leaving a partition means fetching its batches again, so the worker sits out shorter backoffs. */
const LEAVE_AFTER_MS = 100;

export class PartitionRetries {
  readonly #parts: Parts;
  readonly #settings: Settings;
  readonly #running = new Set<Promise<void>>();

  constructor(parts: Parts, settings: Settings) {
    this.#parts = parts;
    this.#settings = settings;
  }

  /** Takes over the worker's slot and delivery. Resolves when the worker may read its next message. */
  recover(delivery: Delivery, task: Task, spent: Spent): Promise<void> {
    return new Promise((freeWorker) => {
      const own = this.#parts.deliveries.detach(delivery);
      delivery.waiting = true;
      const running = this.#recover(own, task, spent, freeWorker).then(() => {
        this.#running.delete(running);
        freeWorker();
      });
      this.#running.add(running);
    });
  }

  /** For a new message that must wait for its slot or its turn. Resolves false if it must not run. */
  async takeSlot(state: PartitionState, delivery: Delivery): Promise<boolean> {
    const { failures, slots } = this.#settings;
    const { hasMoved, putBack } = rewinding(this.#parts, failures, state);
    const { from } = delivery;
    const isDue = await this.#wait(delivery, slots.takeAfter(0, state, hasMoved));
    if (
      isDue &&
      !state.paused &&
      !hasMoved() &&
      !isInterrupted(this.#parts, state, failures.signal)
    )
      return true;
    if (!hasMoved()) putBack(from);
    delivery.waiting = true;
    slots.release();
    return false;
  }

  async ended(): Promise<void> {
    await Promise.all(this.#running);
  }

  async #recover(
    delivery: Delivery,
    task: Task,
    spent: Spent,
    freeWorker: () => void,
  ): Promise<void> {
    const parts = this.#parts;
    const { failures, slots } = this.#settings;
    const { state } = task;
    const redelivery = rewinding(parts, failures, state);
    let totalMs = 0;
    let unreserve: (() => void) | undefined;
    const rest = (waitMs: number): Promise<boolean> => {
      totalMs += Math.max(1, waitMs);
      if (totalMs >= LEAVE_AFTER_MS) {
        unreserve ??= parts.reader.reserve(state);
        setStalled(parts, state, true);
        freeWorker();
      }
      slots.release();
      return this.#wait(delivery, slots.takeAfter(waitMs, state, redelivery.hasMoved));
    };
    try {
      await new Retries(parts, this.#settings, delivery, task, { rest, ...redelivery }).recover(
        spent,
      );
    } catch (thrown) {
      failures.fail(thrown);
    }
    parts.deliveries.end(delivery);
    parts.commits?.onEnded(delivery, state);
    setStalled(parts, state, false);
    unreserve?.();
    slots.release();
    // A revocation may be waiting for the delivery, or a member that has left its group for the handler.
    parts.group?.pulled();
    parts.group?.touch();
  }

  async #wait(delivery: Delivery, taken: Promise<boolean>): Promise<boolean> {
    delivery.waiting = true;
    const isDue = await taken;
    delivery.waiting = false;
    delivery.begin(this.#parts.cluster.nowMs());
    this.#parts.group?.pulled();
    return isDue;
  }
}
