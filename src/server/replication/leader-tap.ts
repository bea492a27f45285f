/** Records when a leader's offsets advance, so that the path of one record can be shown. */
import type { BrokerId, Offset } from "../../core/model/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { RecordStep } from "../../ports/replica-probe.ts";
import type { AckWaiter } from "./ack-queue.ts";

/** A tap ends this long after its last renewal. */
export const TAP_MS = 10_000;
/** A full tap drops the older half of its events. */
export const TAP_EVENTS_COUNT = 2_048;

interface TapEvent extends RecordStep {
  /** The event covers the offsets from `baseOffset` up to, but not including, `endOffset`. */
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
}

export class LeaderTap {
  readonly #self: BrokerId;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #detach: () => void;
  readonly #events: TapEvent[] = [];
  #untilMs = 0;

  constructor(self: BrokerId, clock: Pick<Clock, "monotonicMs">, detach: () => void) {
    this.#self = self;
    this.#clock = clock;
    this.#detach = detach;
    this.renew();
  }

  renew(): void {
    this.#untilMs = this.#clock.monotonicMs() + TAP_MS;
  }

  onAppended(baseOffset: Offset, endOffset: Offset): void {
    this.#record("appended", this.#self, baseOffset, endOffset);
  }

  onReached(
    type: "durable" | "replicated" | "committed",
    endOffset: Offset,
    brokerId = this.#self,
  ): void {
    this.#record(type, brokerId, 0, endOffset);
  }

  /** Returns a waiter that also records its acknowledgement. */
  watch(waiter: AckWaiter): AckWaiter {
    const { deadlineMs, endOffset } = waiter;
    const settle: AckWaiter["settle"] = (error) => {
      // An acknowledgement covers its own batch only, because batches may differ in `acks`.
      const batch = this.#appendOf(endOffset - 1);
      if (error === undefined && batch !== undefined) {
        this.#record("acknowledged", this.#self, batch.baseOffset, endOffset);
      }
      waiter.settle(error);
    };
    return { deadlineMs, endOffset, settle };
  }

  /** In the order in which they happened. Empty if the tap does not hold the record's append. */
  stepsOf(offset: Offset): readonly RecordStep[] {
    const append = this.#appendOf(offset);
    if (append === undefined) return [];
    const steps = new Map<string, RecordStep>();
    for (const event of this.#events) {
      const { atMs, brokerId, type } = event;
      const key = `${type} ${brokerId}`;
      if (covers(event, offset) && !steps.has(key)) {
        steps.set(key, { type, brokerId, atMs: atMs - append.atMs });
      }
    }
    return [...steps.values()];
  }

  #appendOf(offset: Offset): TapEvent | undefined {
    return this.#events.findLast((event) => event.type === "appended" && covers(event, offset));
  }

  #record(
    type: RecordStep["type"],
    brokerId: BrokerId,
    baseOffset: Offset,
    endOffset: Offset,
  ): void {
    const atMs = this.#clock.monotonicMs();
    if (atMs > this.#untilMs) {
      this.#detach();
      return;
    }
    if (this.#events.length >= TAP_EVENTS_COUNT) this.#events.splice(0, TAP_EVENTS_COUNT / 2);
    this.#events.push({ type, brokerId, atMs, baseOffset, endOffset });
  }
}

function covers({ baseOffset, endOffset }: TapEvent, offset: Offset): boolean {
  return baseOffset <= offset && offset < endOffset;
}
