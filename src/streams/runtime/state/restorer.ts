/** Reads topics into their local copies. */
import { abortable } from "../../../client/abort.ts";
import { ChangeSignal } from "../../../client/change-signal.ts";
import type { PartitionState } from "../../../client/consumer/core/partition-state.ts";
import { hasUntaken } from "../../../client/consumer/partition-feed.ts";
import { abortedError } from "../../../client/errors.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { CHECK_INTERVAL_MS, type Clients } from "../clients.ts";
import { type CopiedTopic, type LogEnd, whyUnusable } from "../core/checkpoint.ts";
import { together } from "../signals.ts";
import type { TopicCopy } from "./topic-copy.ts";

const WRITE_RECORDS = 10_000;
/** Contact is noted only at intervals, so a shorter absence cannot be told from a quiet topic. */
const MIN_ABSENCE_MS = 3 * CHECK_INTERVAL_MS;

export class Restorer {
  readonly #clients: Clients;
  readonly #copy: TopicCopy;
  readonly #reading = new Map<PartitionState, number>();
  /** The copy's checkpoint moves when a write begins. */
  readonly #writes = new Set<Promise<void>>();
  readonly #written = new ChangeSignal();
  /** By the wall clock, because the monotonic one stops while a machine is suspended. */
  #contactMs = 0;

  constructor(clients: Clients, copy: TopicCopy) {
    this.#clients = clients;
    this.#copy = copy;
  }

  /** The offsets that are known to be left to read. */
  get remaining(): number {
    let sum = 0;
    for (const [{ lastStableOffset, position = 0 }, end] of this.#reading) {
      sum += Math.max(0, (Number.isFinite(end) ? end : lastStableOffset) - position);
    }
    return sum;
  }

  /** Opens the copy and reads up to `ends`. A copy that cannot continue is rebuilt, once. */
  async restore(topic: CopiedTopic, ends: readonly LogEnd[], signal: AbortSignal): Promise<void> {
    const copy = this.#copy;
    this.#contactMs = this.#clients.wallMs();
    let reason: string | undefined;
    try {
      await copy.open();
      reason =
        copy.failure?.message ??
        (copy.checkpoint && (await this.#whyUnusable(topic, ends, signal)));
      if (reason === undefined) return await this.read(topic, ends, signal);
    } catch (thrown) {
      if (!this.needsRebuild(thrown)) throw thrown;
      reason = toOttlaError(thrown).message;
    }
    this.#clients.warn({ topic: topic.name, reason }, "rebuilding a local store");
    try {
      await copy.clear();
      await this.read(topic, ends, signal);
    } catch (cause) {
      if (copy.failure === undefined) throw cause;
      const message = `cannot keep ${topic.name} in stateDir: ${copy.failure.message}`;
      throw new OttlaError("DIRECTORY_DAMAGED", message, { cause, field: "stateDir" });
    }
  }

  /** Resolves when `read` has brought the copy of that topic up to `ends`. */
  async reach(topicId: string, ends: readonly LogEnd[], signal: AbortSignal): Promise<void> {
    const isBehind = ({ offset, partition }: LogEnd): boolean => {
      const { checkpoint } = this.#copy;
      const position =
        checkpoint?.topicId === topicId ? checkpoint.positions[partition] : undefined;
      return (position?.offset ?? 0) < offset;
    };
    while (ends.some(isBehind)) await abortable(this.#written.next, signal);
    await Promise.allSettled(this.#writes);
  }

  /** The cluster has answered. After a long absence, only `restore` lets the copy follow again. */
  noteContact(topic: CopiedTopic): void {
    if (!this.#wasAbsent(topic)) this.#contactMs = this.#clients.wallMs();
  }

  needsRebuild(thrown: unknown): boolean {
    return this.#copy.failure !== undefined || toOttlaError(thrown).code === "OFFSET_OUT_OF_RANGE";
  }

  /** With an end of Infinity, it follows the partition until the signal aborts. */
  read(topic: CopiedTopic, ends: readonly LogEnd[], signal: AbortSignal): Promise<void> {
    return together(ends, signal, async ({ offset: end, partition }, stop) => {
      const { feed } = this.#clients;
      const start = this.#copy.checkpoint?.positions[partition]?.offset;
      if ((start ?? 0) >= end) return;
      const state = feed.add(topic.name, partition, start ?? "beginning", topic.id);
      this.#reading.set(state, end);
      try {
        await this.#readPartition(topic, state, end, stop);
      } finally {
        this.#reading.delete(state);
        feed.remove(state);
      }
    });
  }

  /** A machine's clock can resume where it stopped, so the cluster time must confirm the copy's age. */
  async #whyUnusable(
    topic: CopiedTopic,
    ends: readonly LogEnd[],
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const clients = this.#clients;
    const at = (wallMs: number) => whyUnusable(this.#copy.checkpoint!, topic, ends, wallMs);
    const isUsableAtAnyAge = at(Infinity) === undefined;
    if (isUsableAtAnyAge) return undefined;
    const ownMs = clients.wallMs();
    return at(ownMs) ?? at(Math.max(ownMs, await clients.admin.clusterTime({ signal })));
  }

  /** Whether the process was frozen or cut off for so long that tombstones may be gone. */
  #wasAbsent({ deleteRetentionMs }: CopiedTopic): boolean {
    return this.#clients.wallMs() - this.#contactMs >= Math.max(deleteRetentionMs, MIN_ABSENCE_MS);
  }

  async #readPartition(
    topic: CopiedTopic,
    state: PartitionState,
    end: number,
    signal: AbortSignal,
  ): Promise<void> {
    const clients = this.#clients;
    const copy = this.#copy;
    const { deletedOffsets, id: topicId, name, rewindEpoch } = topic;
    const { partition } = state;
    let { offset, wallMs } = copy.checkpoint?.positions[partition] ?? {
      offset: 0,
      wallMs: clients.wallMs(),
    };
    while (offset < end) {
      if (signal.aborted) throw abortedError(signal);
      if (copy.failure !== undefined) throw copy.failure;
      if (state.failed) throw state.lastError;
      if (state.readyBytes === 0 && (state.position ?? 0) <= offset) {
        await abortable(clients.feed.change.next, signal);
        continue;
      }
      const records = await clients.feed.take(state, WRITE_RECORDS);
      if (state.topicId !== topicId) {
        throw new OttlaError("OFFSET_OUT_OF_RANGE", `${name} was deleted and recreated`);
      }
      if (!Number.isFinite(end) && this.#wasAbsent(topic)) {
        throw new OttlaError("OFFSET_OUT_OF_RANGE", `${name} was not read for delete.retention.ms`);
      }
      this.noteContact(topic);
      // The last offsets may be markers, or aborted, compacted or deleted records.
      offset = Math.min(state.position ?? offset, end);
      if (offset === end || !hasUntaken(state)) wallMs = clients.wallMs();
      const rows = records.filter((record) => record.offset < end);
      const positions = { ...copy.checkpoint?.positions, [partition]: { offset, wallMs } };
      const write = copy.write(rows, { topicId, rewindEpoch, deletedOffsets, positions });
      this.#writes.add(write);
      await write.finally(() => this.#writes.delete(write));
      this.#written.notify();
      if (Number.isFinite(end)) clients.restoredRecords += rows.length;
    }
  }
}
