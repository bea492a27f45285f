/**
 * Sends that wait for an async serializer, and later sends to the same topic. They leave in the
 * order of their calls. The order is kept by topic, because the partition depends on the
 * serialized key.
 */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { NONE } from "../../core/model/ids.ts";
import type { Timers } from "../../ports/clock.ts";
import { WakeTimer } from "../wake-timer.ts";
import { Fifo, tooManySends, WAITING_SENDS_COUNT } from "./core/send-queue.ts";
import { Job } from "./send-jobs.ts";

interface Entry {
  readonly job: Pick<Job<unknown>, "deadlineMs" | "abandoned" | "run" | "fail">;
  state: "serializing" | "serialized" | "failed";
  /** Called once this send, and so every earlier one to its topic, has left the queue. */
  onLeft?: (() => void)[];
}

export interface SerializingOptions {
  readonly timers: Timers;
  readonly nowMs: () => number;
  readonly maxBlockMs: number;
  /** Default WAITING_SENDS_COUNT. */
  readonly maxCount?: number;
}

export class SerializingSends {
  readonly #options: SerializingOptions;
  readonly #topics = new Map<string, Fifo<Entry>>();
  readonly #wakeTimer: WakeTimer;
  #count = 0;

  constructor(options: SerializingOptions) {
    this.#options = options;
    this.#wakeTimer = new WakeTimer(options.timers, () => {
      for (const topic of [...this.#topics.keys()]) this.#advance(topic, true);
    });
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** Whether a new send to the topic must queue behind others. */
  has(topic: string): boolean {
    return this.#count > 0 && this.#topics.has(topic);
  }

  /** Throws BUFFER_EXHAUSTED if too many sends wait. Call it before starting a serializer. */
  checkCapacity(): void {
    if (this.#count >= (this.#options.maxCount ?? WAITING_SENDS_COUNT)) {
      throw tooManySends(this.#count);
    }
  }

  /** Calls `submit` once `records` has resolved and all earlier sends to the topic have left. */
  add<Records, Result>(
    topic: string,
    records: Promise<Records>,
    submit: (records: Records) => Promise<Result>,
    signal: AbortSignal | undefined,
  ): Promise<Result> {
    const nowMs = this.#options.nowMs();
    let serialized: Records;
    const deadlineMs = nowMs + this.#options.maxBlockMs;
    const job = new Job({ topic, partition: NONE }, deadlineMs, () => submit(serialized));
    const entry: Entry = { job, state: "serializing" };
    const entries = this.#topics.get(topic) ?? new Fifo();
    this.#topics.set(topic, entries);
    entries.push(entry);
    this.#count++;
    this.#wakeTimer.arm(deadlineMs, nowMs);
    const leave = (state: Entry["state"]): void => {
      if (entry.state !== "serializing") return;
      entry.state = state;
      this.#advance(topic, false);
    };
    records.then(
      (value) => {
        serialized = value;
        leave("serialized");
      },
      (thrown: unknown) => job.fail(toOttlaError(thrown)),
    );
    // A send that failed or was aborted must not block the sends behind it.
    job.done.catch(() => leave("failed"));
    return signal === undefined ? job.done : job.abortable(signal);
  }

  /** Resolves once every send that waits now has been submitted or has failed. */
  async drained(): Promise<void> {
    const lasts = [...this.#topics.values()].flatMap((entries) => entries.last() ?? []);
    await Promise.all(
      lasts.map(
        (last) =>
          new Promise<void>((resolve) => {
            last.onLeft ??= [];
            last.onLeft.push(resolve);
          }),
      ),
    );
  }

  /** Fails all waiting sends. Sends may be added afterwards. */
  close(error: OttlaError): void {
    for (const [topic, entries] of [...this.#topics]) {
      for (const entry of entries.items()) this.#fail(entry, error);
      this.#advance(topic, false);
    }
    this.#wakeTimer.cancel();
  }

  #advance(topic: string, expire: boolean): void {
    const entries = this.#topics.get(topic);
    if (entries === undefined) return;
    for (let entry = entries.peek(); entry !== undefined; entry = entries.peek()) {
      if (entry.state === "serializing" && !(expire && this.#expire(topic, entry))) return;
      entries.shift();
      this.#count--;
      if (entry.state === "serialized" && !entry.job.abandoned) entry.job.run();
      for (const onLeft of entry.onLeft ?? []) onLeft();
    }
    this.#topics.delete(topic);
  }

  /** Fails the send if its deadline has passed, and otherwise sets the timer for it. */
  #expire(topic: string, entry: Entry): boolean {
    const { maxBlockMs } = this.#options;
    const nowMs = this.#options.nowMs();
    if (entry.job.deadlineMs > nowMs) {
      this.#wakeTimer.arm(entry.job.deadlineMs, nowMs);
      return false;
    }
    const message = `a record for ${topic}: the serializer did not finish within maxBlockMs (${maxBlockMs} ms)`;
    this.#fail(entry, new OttlaError("REQUEST_TIMED_OUT", message, { field: "maxBlockMs" }));
    return true;
  }

  #fail(entry: Entry, error: OttlaError): void {
    entry.state = "failed";
    entry.job.fail(error);
  }
}
