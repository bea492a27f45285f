/** The lag and health of a consumer's partitions. */
import { type BrokerId, NONE, type Offset } from "../../core/model/ids.ts";
import { describeValue } from "../arguments.ts";
import {
  type ClusterClient,
  PROBE_INTERVAL_MS,
  unhealthyAfterMs,
} from "../cluster/cluster-client.ts";
import { callLeaders, QUICK_ATTEMPT_MS } from "../cluster/leader-calls.ts";
import type { ResetEffect } from "../consumer/core/fetch-effects.ts";
import { nameOf, type PartitionState } from "../consumer/core/partition-state.ts";
import {
  type ConsumerStatus,
  type PartitionStatus,
  type PendingStatus,
  type StatusOptions,
  withProblems,
} from "./status.ts";

const SHOWN_KEY_BYTES = 256;
const SHOWN_RESETS_COUNT = 100;

/**
 * The lookups of one partition's end offset. Fetch responses are not enough: a broker sends none
 * while the partition is paused or the prefetch buffer is full, which is when lag grows.
 */
interface Probe {
  endOffset: Offset;
  startedMs: number;
  inFlight: boolean;
  unansweredSinceMs: number | undefined;
}

export class ConsumerHealth {
  readonly #cluster: ClusterClient;
  readonly #closing: AbortSignal;
  readonly #readCommitted: boolean;
  readonly #probes = new WeakMap<PartitionState, Probe>();
  /** The last failure that was emitted for each partition. */
  readonly #reported = new WeakMap<PartitionState, unknown>();
  /** The latest sentences of `reportReset`. */
  #resets: readonly string[] = [];

  constructor(cluster: ClusterClient, closing: AbortSignal, readCommitted = false) {
    this.#readCommitted = readCommitted;
    this.#cluster = cluster;
    this.#closing = closing;
  }

  /** Emits an error event for each partition that has failed since the last call. */
  reportFailures(states: readonly PartitionState[]): void {
    for (const state of states) {
      if (!state.failed || this.#reported.get(state) === state.lastError) continue;
      const { lastError: error, partition, topic } = state;
      this.#reported.set(state, error);
      this.#cluster.observer.emit("error", { operation: "fetch", error, topic, partition });
    }
  }

  reportReset({ from, partition, to, topic }: ResetEffect): void {
    const { observer } = this.#cluster;
    const name = nameOf({ topic, partition });
    const cause =
      from < to
        ? `offsets ${from} to ${to - 1} were deleted before they were read`
        : `offset ${from} is beyond the end of the log`;
    const sentence = `${name}: ${cause}; reading continues at the oldest record, offset ${to}`;
    this.#resets = [...this.#resets, sentence].slice(-SHOWN_RESETS_COUNT);
    if (from > to) observer.alert(sentence);
    else {
      observer.emit("gap", { topic, partition, fromOffset: from, toOffset: to });
      observer.warnUnlessHeard("gap", sentence);
    }
  }

  status(
    states: readonly PartitionState[],
    groupFailure: Error | undefined,
    options: StatusOptions | undefined,
  ): ConsumerStatus {
    const client = this.#cluster.status(options);
    const nowMs = this.#cluster.nowMs();
    const overdueMs = nowMs - unhealthyAfterMs(options);
    const problems: string[] = [];
    if (groupFailure !== undefined)
      problems.push(`the consumer is not in its group: ${groupFailure.message}`);
    for (const state of states) {
      const name = `${state.topic}-${state.partition}`;
      const sinceMs = this.#probes.get(state)?.unansweredSinceMs ?? nowMs;
      if (state.failed) problems.push(`${name} has stopped: ${state.lastError?.message}`);
      else if (client.healthy && sinceMs < overdueMs) {
        problems.push(`no leader of ${name} has answered for ${Math.round(nowMs - sinceMs)} ms`);
      }
    }
    const partitions = states.map((state) => this.#statusOf(state));
    const isKnown = partitions.every(({ lag }) => lag !== null);
    const lag = isKnown ? partitions.reduce((sum, each) => sum + (each.lag ?? 0), 0) : null;
    this.#startProbes(states, nowMs);
    return {
      ...withProblems(client, problems),
      warnings: [...states.flatMap((state) => waitingOf(state) ?? []), ...this.#resets],
      lag,
      partitions,
    };
  }

  #statusOf(state: PartitionState): PartitionStatus {
    const { partition, paused, position = null, topic } = state;
    const fetched = this.#readCommitted ? state.lastStableOffset : state.highWatermark;
    const end = Math.max(fetched, this.#probes.get(state)?.endOffset ?? NONE);
    const highWatermark = end < 0 ? null : Math.max(end, state.highWatermark);
    const pending = pendingOf(state, this.#cluster.nowMs());
    const from = pending?.offset ?? position;
    const lag = from === null || end < 0 ? null : Math.max(0, end - from);
    return { topic, partition, position, highWatermark, lag, paused, ...(pending && { pending }) };
  }

  /** Each leader is asked separately, so that a dead one does not hide the answers of the others. */
  #startProbes(states: readonly PartitionState[], nowMs: number): void {
    const byLeader = new Map<BrokerId, Map<PartitionState, Probe>>();
    for (const state of states) {
      const last = this.#probes.get(state);
      if (last !== undefined && (last.inFlight || nowMs - last.startedMs < PROBE_INTERVAL_MS))
        continue;
      const probe: Probe = {
        endOffset: last?.endOffset ?? NONE,
        startedMs: nowMs,
        inFlight: true,
        unansweredSinceMs: last?.unansweredSinceMs ?? nowMs,
      };
      this.#probes.set(state, probe);
      byLeader.set(state.leader, (byLeader.get(state.leader) ?? new Map()).set(state, probe));
    }
    for (const probes of byLeader.values()) {
      const done = (): void => {
        for (const probe of probes.values()) probe.inFlight = false;
      };
      this.#ask(probes).then(done, done);
    }
  }

  async #ask(probes: ReadonlyMap<PartitionState, Probe>): Promise<void> {
    const readCommitted = this.#readCommitted;
    const results = await callLeaders(
      this.#cluster,
      {
        items: [...probes.keys()].map(({ partition, topic }) => ({
          topic,
          partition,
          timestamp: -1,
        })),
        attemptMs: QUICK_ATTEMPT_MS,
        send: async (connection, partitions, options) =>
          (await connection.call("ListOffsets", { partitions, readCommitted }, options)).partitions,
      },
      { timeoutMs: this.#cluster.options.requestTimeoutMs, signal: this.#closing },
    );
    for (const [index, probe] of [...probes.values()].entries()) {
      probe.endOffset = results[index]?.offset ?? NONE;
      probe.unansweredSinceMs = undefined;
    }
  }
}

/** Says which failed message the partition waits at, if any. */
export function waitingOf(state: PartitionState): string | undefined {
  const [thrown] = state.thrown;
  if (state.paused && thrown !== undefined) {
    const [offset, error] = thrown;
    return `${nameOf(state)} is paused at offset ${offset} until resume() or skip(): ${causeOf(error)}`;
  }
  const [retrying] = state.retrying;
  if (retrying === undefined) return undefined;
  const [offset, { attempts, error }] = retrying;
  return `${nameOf(state)} is retried at offset ${offset} until the handler succeeds; attempt ${attempts} failed: ${causeOf(error)}`;
}

function causeOf(error: unknown): string {
  return (error as Error | undefined)?.message ?? describeValue(error);
}

function pendingOf({ window }: PartitionState, nowMs: number): PendingStatus | undefined {
  if (window?.oldest === undefined) return undefined;
  const { key, offset, sinceMs } = window.oldest;
  return {
    offset,
    key: key === undefined ? null : keyText(Buffer.from(key, "latin1")),
    ageMs: Math.round(nowMs - sinceMs),
    messages: window.size,
    blocking: window.isFull,
  };
}

function keyText(key: Buffer): string {
  const shown = key.subarray(0, SHOWN_KEY_BYTES);
  const isText = Buffer.from(key.toString()).equals(key);
  return isText ? shown.toString() : `0x${shown.toString("hex")}`;
}
