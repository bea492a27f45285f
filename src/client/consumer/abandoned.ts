/**
 * Puts back the message or batch that a loop had when it ended. An iterator cannot tell `break` from
 * a throw, so the message is not known to be processed. Repeats are reported, and a spin fails.
 */
import { OttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset } from "../../core/model/ids.ts";
import type { OffsetRange } from "./core/outstanding.ts";
import { nameOf, type PartitionState } from "./core/partition-state.ts";
import { Delivery, type Processed } from "./core/unacknowledged.ts";
import { type FailureParts, isAssigned } from "./failures.ts";

interface Abandoned {
  readonly state: PartitionState;
  readonly from: Offset;
  /** A copy of the delivery, which takes later acknowledgements. */
  readonly rest: Delivery;
  /** How many loops in a row have ended at `from`. */
  readonly count: number;
  /** `commit()` has warned of it, or it is outstanding and has reports of its own. */
  readonly isReported: boolean;
  readonly isLoop: boolean;
}

/** A spin is this many repeats after which the next loop began without a wait. */
const SPIN = { repeatsCount: 20, waitMs: 5 } as const;
const ACKNOWLEDGE = "if it is processed, call consumer.acknowledge(message) before break";
const ADVICE =
  "call consumer.acknowledge(message) before break, or wait before the next loop if the body has failed";

export class AbandonedMessages {
  readonly #parts: FailureParts;
  /** The last one of each partition, by its name. */
  readonly #last = new Map<string, Abandoned>();
  /** The repeat that no loop has followed yet. */
  #repeat: { readonly abandoned: Abandoned; readonly endedMs: number } | undefined;
  #spinsCount = 0;

  constructor(parts: FailureParts) {
    this.#parts = parts;
  }

  /** Makes `from` the next offset to deliver, unless the partition is already there or before it. */
  putBack(state: PartitionState, from: Offset, epochBefore: number = NONE): void {
    const { driver } = this.#parts;
    if (!isAssigned(this.#parts, state) || from >= (state.position ?? 0)) return;
    driver.core.reposition(state, from, epochBefore);
    driver.touch();
  }

  /** The delivery's iteration has ended. */
  add(delivery: Delivery, isLoop = true): void {
    const { end, epochBefore, from, isHandler, state } = delivery;
    if (state === undefined || from >= end) return;
    this.putBack(state, from, epochBefore);
    if (isHandler) return;
    const last = this.#last.get(nameOf(state));
    const count = last?.from === from ? last.count + 1 : 1;
    const rest = Object.assign(new Delivery(false), delivery);
    const abandoned = {
      state,
      from,
      rest,
      count,
      isLoop,
      isReported: delivery.wantsCommit || !isLoop,
    };
    this.#last.set(nameOf(state), abandoned);
    if (count === 1) {
      this.#spinsCount = 0;
      this.reportUncommitted(delivery);
    } else this.#repeat = { abandoned, endedMs: this.#parts.cluster.nowMs() };
    if (count === 2) this.report(state, from, repeatText(abandoned));
  }

  /** A reader that is no loop has ended, and this is its oldest outstanding range. */
  addOutstanding(state: PartitionState, { epochBefore, from }: OffsetRange): void {
    this.add(
      Object.assign(new Delivery(false), { state, from, end: from + 1, epochBefore }),
      false,
    );
  }

  /** A program that calls `commit()` and then stops expects its last message to be committed. */
  reportUncommitted({ end, from, isHandler, state, wantsCommit }: Delivery): void {
    if (state === undefined || !wantsCommit || isHandler || from >= end) return;
    const problem = "commit() did not include this message, because the loop's body had not ended";
    const advice = "call consumer.acknowledge(message) first if it is processed";
    this.report(state, from, `${nameOf(state)} at offset ${from}: ${problem}; ${advice}`);
  }

  acknowledge(state: PartitionState, offsets: readonly Offset[]): void {
    const last = this.#last.get(nameOf(state));
    if (last?.state !== state) return;
    last.rest.from = last.rest.acknowledge(offsets);
    this.advance(state, { offset: last.rest.from });
  }

  /** Passes what was put back, as far as the application has committed or acknowledged it since. */
  advance(state: PartitionState, { offset }: Pick<Processed, "offset">): void {
    if (this.#last.size === 0) return;
    const last = this.#last.get(nameOf(state));
    const { position = offset } = state;
    if (last?.state !== state) return;
    const next = Math.min(offset, last.rest.end);
    if (position < last.from || position >= next) return;
    this.#parts.driver.core.reposition(state, next, NONE);
    this.#parts.driver.touch();
  }

  /** A message that the application has asked for again is no repeat. Default: for all partitions. */
  forget(state?: PartitionState): void {
    if (state === undefined) this.#last.clear();
    else this.#last.delete(nameOf(state));
  }

  /** Throws if loops spin on a message. The loop after that gets the message again. */
  checkSpin(nowMs: number): void {
    const repeat = this.#repeat;
    if (repeat === undefined) return;
    this.#repeat = undefined;
    if (nowMs - repeat.endedMs >= SPIN.waitMs || ++this.#spinsCount < SPIN.repeatsCount) return;
    this.#spinsCount = 0;
    throw new OttlaError("MESSAGE_ABANDONED", repeatText(repeat.abandoned));
  }

  warnings(): string[] {
    return this.#waiting()
      .filter(({ count }) => count > 1)
      .map(repeatText);
  }

  /** A program that takes one message in each run repeats it without a second loop in any of them. */
  reportAtClose(): void {
    for (const { count, from, isReported, state } of this.#waiting()) {
      if (count > 1 || isReported) continue;
      const problem = "a loop ended at this message, so the group gets it again";
      this.report(state, from, `${nameOf(state)} at offset ${from}: ${problem}; ${ACKNOWLEDGE}`);
    }
  }

  #waiting(): Abandoned[] {
    const { deliveries, driver } = this.#parts;
    return [...this.#last.values()].filter(({ from, state: { partition, topic } }) => {
      const state = driver.core.state(topic, partition);
      return state !== undefined && deliveries.processed(state)?.offset === from;
    });
  }

  report({ partition, topic }: PartitionState, offset: Offset, message: string): void {
    const { observer } = this.#parts.cluster;
    const error = new OttlaError("MESSAGE_ABANDONED", message);
    observer.emit("error", { operation: "stall", error, topic, partition, offset });
    observer.warnUnlessHeard("error", message);
  }
}

function repeatText({ count, from, isLoop, state }: Abandoned): string {
  if (!isLoop) {
    return `${nameOf(state)} at offset ${from}: ${count} readers in a row have ended without acknowledging this message, so it is delivered again; call consumer.acknowledge(message) when it is processed`;
  }
  return `${nameOf(state)} at offset ${from}: ${count} loops in a row have ended at this message, so it is delivered again; ${ADVICE}`;
}
