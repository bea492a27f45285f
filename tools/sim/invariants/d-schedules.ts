/** D1 to D4: what clients scheduled, against what reached the target topic's logs. */
import { text } from "../../../src/core/base/bytes.ts";
import { readBatchHeader, recordsSection } from "../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../src/core/record/records.ts";
import { WALL_EPOCH_MS } from "../../../src/simulation/world/machine-clock.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { ObservedBatch } from "../observers/logs/observed-batch.ts";
import { wholeLogs } from "../observers/logs/whole-logs.ts";

/** `open`: the client does not know whether the record is pending. */
export type Fate = "open" | "must arrive" | "must not arrive";

interface Scheduled {
  /** By the true time. */
  readonly dueMs: number;
  readonly isDelay: boolean;
  fate: Fate;
}

/** Shorter than any jump of a clock. */
const SAMPLE_MS = 50;

/** Each scheduled record has a value of its own. */
export class ScheduleLedger {
  readonly #cluster: Cluster;
  readonly #topic: string;
  readonly #records = new Map<string, Scheduled>();
  /** The latest time that any broker's clock has shown, or that it can have counted up to. */
  #latestMs = 0;
  /** By node: the lowest lead of its monotonic clock over the true time. */
  readonly #lowestLeadMs = new Map<string, number>();
  #behindMs = 0;
  #aheadMs = 0;
  #isClosed = false;

  /** With `trueTime`, a record is early even if a broker's clock says that it is due. */
  constructor(cluster: Cluster, topic: string, trueTime = false) {
    this.#cluster = cluster;
    this.#topic = topic;
    cluster.logs.observers.push({
      onWritten: (log, batch) => {
        this.#sample();
        if (log.topicId !== cluster.newestImage().topicIds.get(topic)) return;
        for (const value of valuesOf(batch)) this.#checkTime(value, trueTime);
      },
    });
    if (!trueTime) this.#sampleOften();
  }

  get nowMs(): number {
    return WALL_EPOCH_MS + this.#cluster.world.nowMs;
  }

  /** How far any broker's clock has been ahead of the true time. */
  get aheadMs(): number {
    return this.#aheadMs;
  }

  /** Call it before the send. */
  add(value: string, when: { readonly delayMs: number } | { readonly deliverAt: number }): void {
    const isDelay = "delayMs" in when;
    const dueMs = isDelay ? this.nowMs + when.delayMs : when.deliverAt;
    this.#records.set(value, { dueMs, isDelay, fate: "open" });
  }

  settle(value: string, fate: Fate): void {
    const record = this.#records.get(value);
    if (record !== undefined) record.fate = fate;
  }

  /** In the order of each partition. */
  delivered(): string[] {
    return wholeLogs(this.#cluster, this.#topic).flatMap(({ batches }) =>
      batches.flatMap(valuesOf),
    );
  }

  /** D3 waits until this is empty. */
  missing(): string[] {
    const delivered = new Set(this.delivered());
    return [...this.#records].flatMap(([value, { fate }]) =>
      fate === "must arrive" && !delivered.has(value) ? [value] : [],
    );
  }

  /** Needs a cluster at rest. */
  judge(): void {
    this.#isClosed = true;
    const seen = new Set<string>();
    for (const value of this.delivered()) {
      if (seen.has(value)) this.#cluster.fail("D2 a scheduled record is delivered once", value);
      seen.add(value);
      if (this.#records.get(value)?.fate !== "must not arrive") continue;
      this.#cluster.fail("D4 a cancelled, replaced or aborted record is not delivered", value);
    }
    const missing = this.missing();
    if (missing.length > 0)
      this.#cluster.fail("D3 a scheduled record is delivered", missing.join(", "));
  }

  #checkTime(value: string, trueTime: boolean): void {
    const record = this.#records.get(value);
    if (record === undefined) return;
    // A delay counts from a broker's clock, which may have been behind.
    const dueMs = record.dueMs - (record.isDelay && !trueTime ? this.#behindMs : 0);
    const nowMs = trueTime ? this.nowMs : this.#latestMs;
    if (nowMs >= dueMs) return;
    this.#cluster.fail("D1 a scheduled record is not early", `${value}: by ${dueMs - nowMs} ms`);
  }

  #sample(): void {
    for (const { node } of this.#cluster.brokers) {
      const { wallMs, monotonicMs } = node.clock;
      // A broker that ignores its wall clock counts on from the cluster time, at its own pace.
      const leadMs = monotonicMs - this.#cluster.world.nowMs;
      const lowestMs = Math.min(leadMs, this.#lowestLeadMs.get(node.name) ?? leadMs);
      this.#lowestLeadMs.set(node.name, lowestMs);
      this.#latestMs = Math.max(this.#latestMs, wallMs, this.nowMs + leadMs - lowestMs);
      this.#behindMs = Math.max(this.#behindMs, this.nowMs - wallMs);
      this.#aheadMs = Math.max(this.#aheadMs, wallMs - this.nowMs);
    }
  }

  #sampleOften(): void {
    this.#sample();
    if (!this.#isClosed)
      this.#cluster.world.schedule(SAMPLE_MS, "read the clocks", () => this.#sampleOften());
  }
}

function valuesOf({ bytes }: Pick<ObservedBatch, "bytes">): string[] {
  const header = readBatchHeader(bytes);
  return decodeRecords(header, recordsSection({ header, bytes })).flatMap(({ value }) =>
    value === null ? [] : [text(value)],
  );
}
