/**
 * The messages that the application's loops hold. The worker sees no error in a loop, so it never
 * takes a message without an outcome for done.
 */
import { OttlaError } from "../../core/model/errors.ts";
import { type HeldRecord, type Loop, recordName, UNSETTLED_LIMIT } from "./core/held-record.ts";
import type { QueueDriver } from "./driver.ts";

type Driver = Pick<QueueDriver<unknown, unknown>, "core" | "settle" | "touch">;

export class Loops {
  readonly #driver: Driver;
  #isAnyLeft = false;

  constructor(driver: Driver) {
    this.#driver = driver;
  }

  /** The loop asks for another message. */
  moveOn(loop: Loop): void {
    if (loop.record?.state === "begun") loop.holdsSeveral = true;
    loop.record = undefined;
  }

  /** Returns false if it has rejected the record instead of giving it to the loop. */
  admit(loop: Loop, record: HeldRecord): boolean {
    // A pool calls `next` concurrently, so another call may have got a record meanwhile.
    this.moveOn(loop);
    // A batch of a fixed size never runs a record alone, so the broker would spare it forever.
    if (record.isSuspect && record.isLastDelivery && record.unsettledCount >= UNSETTLED_LIMIT) {
      const reason = `its workers died or closed ${record.unsettledCount} times in a row`;
      this.#driver.settle(record, "reject", reason);
      return false;
    }
    record.loop = loop;
    loop.record = record;
    return true;
  }

  /** A `break` or a throw has ended the loop. */
  onLeft(loop: Loop): void {
    loop.isLeft = true;
    this.#isAnyLeft = true;
  }

  /** A new loop or run begins, so the messages of the loops that were left go back to the queue. */
  releaseLeft(): void {
    if (!this.#isAnyLeft) return;
    this.#isAnyLeft = false;
    const { locks } = this.#driver.core;
    for (const record of locks.begun()) {
      if (record.loop?.isLeft !== true) continue;
      const message = `${recordName(record)} had no outcome after a break or a throw ended its loop; call ack, release or reject before the next loop starts`;
      locks.abandon(record, new OttlaError("INVALID_RECORD_STATE", message));
    }
    this.#driver.touch();
  }
}

/** Whether the body of a `for await` is working on the record. */
export function isInBody(record: HeldRecord): boolean {
  const { loop } = record;
  return loop?.isForAwait === true && !loop.isEnded && loop.record === record;
}

/** Whether a `break` or a throw has ended a loop that worked on one message at a time. */
export function isLeftBehind({ loop }: HeldRecord): boolean {
  return loop?.isLeft === true && !loop.holdsSeveral;
}
