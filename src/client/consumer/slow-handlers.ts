/**
 * Watches the time that handlers and loop bodies of a group member take. One that outlasts its limit
 * spends an attempt and is reported. A run goes on without a handler that hangs.
 */
import { OttlaError } from "../../core/model/errors.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { WakeTimer } from "../wake-timer.ts";
import { type Overrun, Overruns, type Range } from "./core/overruns.ts";
import { nameOf, type PartitionState } from "./core/partition-state.ts";
import type { Deliveries, Delivery } from "./core/unacknowledged.ts";
import type { ConsumerDriver } from "./driver.ts";
import type { GroupDriver } from "./group/driver.ts";

export interface SlowHandlerParts {
  readonly cluster: ClusterClient;
  readonly driver: ConsumerDriver;
  readonly deliveries: Deliveries;
  readonly group: GroupDriver;
}

export interface HandlerLimits {
  readonly maxPollIntervalMs: number;
  readonly sessionTimeoutMs: number;
}

/** A slow handler gets this many poll intervals, because the next attempt would run beside it. */
const HUNG_AFTER_INTERVALS = 5;

export class SlowHandlers {
  readonly #parts: SlowHandlerParts;
  readonly #limits: HandlerLimits;
  readonly #overruns = new Overruns();
  readonly #wakeTimer: WakeTimer;
  /** When the group's driver last ran, which it does for each heartbeat. */
  #watchedMs = 0;

  constructor(parts: SlowHandlerParts, limits: HandlerLimits) {
    this.#parts = parts;
    this.#limits = limits;
    this.#wakeTimer = new WakeTimer(parts.cluster.environment.timers, () => parts.group.touch());
  }

  /** Returns the attempts that the delivered message has spent before, if any. */
  spentOn(delivery: Delivery): Overrun | undefined {
    if (this.#overruns.all.length === 0 || delivery.state === undefined) return undefined;
    return this.#overruns.find(rangeOf(delivery, delivery.state));
  }

  /** Forgets the attempts of the delivered message. */
  settle(delivery: Delivery): void {
    if (this.#overruns.all.length === 0 || delivery.state === undefined) return;
    this.#overruns.settle(rangeOf(delivery, delivery.state));
  }

  /** Returns whether the attempt is overdue. Call it when one ends, because it may have blocked `watch`. */
  check(delivery: Delivery, nowMs: number): boolean {
    const { isOverdue, sinceMs, state } = delivery;
    if (isOverdue || state === undefined) return isOverdue;
    const limit = this.#exceeded(delivery, nowMs - sinceMs, nowMs);
    if (limit === undefined || delivery.from >= delivery.end) return false;
    if (!this.#parts.group.isSubscribed) return false;
    delivery.isOverdue = true;
    const range = rangeOf(delivery, state);
    const attempts = Math.max(delivery.attempt, (this.#overruns.find(range)?.attempts ?? 0) + 1);
    const { offset, partition, topic } = range;
    const message = `${nameOf(state)} at offset ${offset}: attempt ${attempts} of the handler ${limit}; shorten the handler or raise that limit`;
    const error = new OttlaError("SLOW_HANDLER", message);
    this.#overruns.add({ ...range, attempts, error });
    const { observer } = this.#parts.cluster;
    observer.emit("error", { operation: "stall", error, topic, partition, offset });
    observer.warnUnlessHeard("error", message);
    return true;
  }

  /** Called before the member decides whether to leave its group. */
  watch(nowMs: number): void {
    const { deliveries, driver } = this.#parts;
    let wakeAtMs = Number.POSITIVE_INFINITY;
    for (const delivery of deliveries.inProgress()) {
      if (!this.check(delivery, nowMs) || delivery.giveUp === undefined) continue;
      const hungAtMs = delivery.sinceMs + HUNG_AFTER_INTERVALS * this.#limits.maxPollIntervalMs;
      if (hungAtMs > nowMs) wakeAtMs = Math.min(wakeAtMs, hungAtMs);
      else delivery.giveUp(new OttlaError("SLOW_HANDLER", runningText(delivery, nowMs)));
    }
    this.#watchedMs = nowMs;
    this.#wakeTimer.arm(wakeAtMs, nowMs);
    this.#overruns.drop(
      ({ end, partition, topic }) => (driver.core.state(topic, partition)?.committed ?? 0) >= end,
    );
  }

  /** Names the overdue handlers that still run, and the messages that must be attempted again. */
  problems(): string[] {
    const { cluster, deliveries, driver, group } = this.#parts;
    const { member } = group.core;
    const nowMs = cluster.nowMs();
    const isOut = member.isOut && member.isSubscribed && member.failure === undefined;
    const problems: string[] = [];
    for (const delivery of deliveries.inProgress()) {
      const { isHandler, isOverdue, state } = delivery;
      if (!isOverdue || state === undefined) continue;
      // An iterator that was dropped does no harm once its partition has moved.
      const isOwned = driver.core.state(state.topic, state.partition) === state;
      if (isHandler || isOwned || isOut) problems.push(runningText(delivery, nowMs));
    }
    if (isOut && problems.length === 0) {
      problems.push(
        "the consumer has left its group, because no message was requested within maxPollIntervalMs",
      );
    }
    for (const { end, error, partition, topic } of this.#overruns.all) {
      const state = driver.core.state(topic, partition);
      if (state !== undefined && (deliveries.processed(state)?.offset ?? 0) < end) {
        problems.push(error.message);
      }
    }
    return problems;
  }

  close(): void {
    this.#wakeTimer.cancel();
  }

  #exceeded({ timeoutMs }: Delivery, tookMs: number, nowMs: number): string | undefined {
    const { maxPollIntervalMs, sessionTimeoutMs } = this.#limits;
    if (tookMs >= maxPollIntervalMs) return `outlasted maxPollIntervalMs (${maxPollIntervalMs} ms)`;
    if (tookMs >= timeoutMs) return `outlasted transactionTimeoutMs (${timeoutMs} ms)`;
    if (tookMs < sessionTimeoutMs || nowMs - this.#watchedMs < sessionTimeoutMs) return undefined;
    return `blocked the event loop beyond sessionTimeoutMs (${sessionTimeoutMs} ms)`;
  }
}

function rangeOf({ end, from }: Delivery, { partition, topic }: PartitionState): Range {
  return { topic, partition, offset: from, end };
}

function runningText({ from, sinceMs, state }: Delivery, nowMs: number): string {
  const place = `${nameOf(state as PartitionState)} at offset ${from}`;
  return `${place}: the handler is overdue, and has not returned for ${Math.round(nowMs - sinceMs)} ms`;
}

/** Calls a handler. The promise also rejects if the handler is given up as hung. */
export function untilGivenUp(delivery: Delivery, handle: () => unknown): unknown {
  const result = handle();
  if (result === undefined) return undefined;
  return new Promise((resolve, reject) => {
    delivery.giveUp = reject;
    Promise.resolve(result).then(resolve, reject);
  });
}
