/** Overlaps the calls for different keys, and emits their results in the order of the input. */
import { onAbort } from "../../adapters/system/on-abort.ts";
import { abortedError } from "../../client/errors.ts";
import type { Pace } from "../../client/pace.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Timers } from "../../ports/clock.ts";
import type { Batch, Event } from "../core/batch.ts";
import type { Operator, RecordInfo, Steps } from "../core/operator.ts";

export interface AsyncInfo<Key> extends RecordInfo<Key> {
  /** Aborts at the call's timeout, or when its result is no longer needed. */
  readonly signal: AbortSignal;
}

export interface AsyncRule {
  readonly mapper: (value: unknown, info: AsyncInfo<unknown>) => unknown;
  readonly concurrency: number;
  readonly timeoutMs: number;
}

export interface AsyncHost {
  readonly timers: Pick<Timers, "after">;
  readonly pace: Pace;
  /** The signal of the batch that is running. */
  signal(): AbortSignal;
}

export function mapAsync(rule: AsyncRule, host: AsyncHost): Operator {
  async function call(event: Event, stop: AbortSignal): Promise<unknown> {
    const controller = new AbortController();
    let cancel: (reason: Error) => void;
    const cancelled = new Promise<never>((_, reject) => {
      cancel = (reason) => {
        reject(reason);
        controller.abort(reason);
      };
    });
    const timer = host.timers.after(rule.timeoutMs, () => {
      const message = `a call of mapAsync took longer than its timeoutMs of ${rule.timeoutMs}`;
      cancel(new OttlaError("REQUEST_TIMED_OUT", message));
    });
    const forget = onAbort(stop, () => cancel(abortedError(stop)));
    try {
      const info = { key: event.key, timestamp: event.timestamp, signal: controller.signal };
      return await Promise.race([cancelled, rule.mapper(event.value, info)]);
    } finally {
      timer.cancel();
      forget();
    }
  }

  async function callAll(batch: Batch, events: readonly Event[]): Promise<void> {
    const signal = host.signal();
    if (signal.aborted) throw abortedError(signal);
    const stop = new AbortController();
    const forget = onAbort(signal, () => stop.abort(signal.reason));
    const results = new Map<Event, unknown>();
    const lanes = byKey(events);
    const work = async (): Promise<void> => {
      for (const lane of lanes) {
        for (const event of lane) {
          if (host.pace.isSpent()) await host.pace.next();
          if (stop.signal.aborted) throw abortedError(stop.signal);
          try {
            results.set(event, await call(event, stop.signal));
          } catch (error) {
            batch.fail(event, error);
          }
        }
      }
    };
    try {
      await Promise.all(Array.from({ length: Math.min(rule.concurrency, events.length) }, work));
    } finally {
      forget();
      stop.abort();
    }
    for (const event of events) if (results.has(event)) batch.emit(event, results.get(event));
  }

  return {
    *run(batch, [events = []]): Steps {
      if (events.length > 0) yield callAll(batch, events);
    },
  };
}

/** The workers share this iterator. Records without a key have no order among them. */
function byKey(events: readonly Event[]): IterableIterator<readonly Event[]> {
  const lanes = new Map<unknown, Event[]>();
  for (const event of events) {
    const lane = lanes.get(event.id ?? event);
    if (lane === undefined) lanes.set(event.id ?? event, [event]);
    else lane.push(event);
  }
  return lanes.values();
}
