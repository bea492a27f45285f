/** This broker's copy of the registry. It holds committed records only. */
import { createHash } from "node:crypto";
import { REGISTRY_LIMITS } from "../../../core/registry/limits.ts";
import { RegistryState } from "../../../core/registry/state.ts";
import type { Hash } from "../../../core/registry/types.ts";
import type { Timer } from "../../../ports/clock.ts";
import { type Caller, internalCaller } from "../../../server/operations/caller.ts";
import type { LogPage, LogPosition, SchemaLog } from "../../../server/operations/schema-log.ts";
import { callLeader, type LeaderLinkOptions } from "./leader-link.ts";

/** A permanently deleted id stops resolving on every broker within this time. */
const POLL_MS = 1_000;
/** Compaction may have removed tombstones that an older copy has not seen, so it is rebuilt. */
const STALE_MS = 3_600_000;

export const hash: Hash = (algorithm, parts) =>
  parts.reduce((digest, part) => digest.update(part), createHash(algorithm)).digest("hex");

export class LogFollower {
  state = new RegistryState(hash);
  /** Undefined while the topic does not exist. */
  position: LogPosition | undefined;
  isWritable = true;
  readonly #link: LeaderLinkOptions;
  readonly #log: SchemaLog;
  readonly #caller: Caller;
  #readMs = 0;
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<void> | undefined;
  #poll: Timer | undefined;
  #closed = false;

  constructor(link: LeaderLinkOptions, log: SchemaLog) {
    this.#link = link;
    this.#log = log;
    this.#caller = internalCaller(link.interBrokerListenerName, "ottla-registry");
  }

  /** Applies everything that was committed before this call. Concurrent callers share one read. */
  catchUp(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    const next = this.#last.then(() => {
      this.#next = undefined;
      return this.#read();
    });
    this.#next = next;
    this.#last = next.catch(() => undefined).then(() => this.#schedule());
    return next;
  }

  close(): void {
    this.#closed = true;
    this.#poll?.cancel();
  }

  #schedule(): void {
    if (this.#closed || this.#poll !== undefined || this.position === undefined) return;
    this.#poll = this.#link.ports.timers.after(POLL_MS, () => {
      this.#poll = undefined;
      // Requests report an unavailable leader; the poll only tries again.
      this.catchUp().catch(() => undefined);
    });
  }

  async #read(): Promise<void> {
    const { clock, logger, meter, timers } = this.#link.ports;
    const topic = await this.#log.topic();
    if (topic === undefined) {
      if (this.position !== undefined) this.state = new RegistryState(hash);
      this.position = undefined;
      this.isWritable = true;
      return;
    }
    const target = { caller: this.#caller, topic, timeoutMs: REGISTRY_LIMITS.requestMs };
    const leader = { topicId: topic.id, leaderEpoch: topic.partitions[0]?.leaderEpoch ?? -1 };
    let { state } = this;
    let from = clock.wallMs() - this.#readMs > STALE_MS ? undefined : this.position;
    for (;;) {
      const page = (await callLeader(this.#link, target, { read: { ...leader, from } })) as LogPage;
      if (page.isFirst) state = new RegistryState(hash);
      const skipped = page.records.filter((record) => !state.apply(record));
      if (skipped.length > 0) {
        meter.count("ottla_registry_skipped_records_total", {}, skipped.length);
        const fields = { count: skipped.length, firstKey: skipped[0]?.[0].slice(0, 200) };
        logger.warn("skipping malformed records of _schemas", fields);
      }
      from = page.next;
      const isComplete = from.offset >= page.highWatermark;
      // A copy that is being rebuilt replaces the old one only when it is complete.
      if (isComplete || state === this.state) {
        this.state = state;
        this.position = from;
        this.isWritable = page.isWritable;
        this.#readMs = clock.wallMs();
      }
      if (isComplete) return;
      await timers.yield();
    }
  }
}
