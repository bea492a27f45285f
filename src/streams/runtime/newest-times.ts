/**
 * The newest time in all partitions of an input, against which very old times are judged. A task can
 * meet such a time before any other, so the instance also reads the last records of each partition.
 */
import { NO_TIME } from "../core/time/input.ts";
import type { NewestOf } from "../plan.ts";
import type { Clients } from "./clients.ts";
import { lastRecords, QUESTION_TIMEOUT_MS } from "./log-ends.ts";

const REFRESH_MS = 60_000;

interface Reading {
  /** Undefined until the first reading has ended. */
  newestMs: number | undefined;
  dueMs: number;
}

export class NewestTimes {
  readonly #clients: Clients;
  readonly #seenMs: (topic: string) => number;
  readonly #onRead: () => void;
  readonly #readings = new Map<string, Reading>();

  /** `seenMs` gives the largest time that the application's tasks are known to have read. */
  constructor(clients: Clients, seenMs: (topic: string) => number, onRead: () => void) {
    this.#clients = clients;
    this.#seenMs = seenMs;
    this.#onRead = onRead;
  }

  /** Undefined until the topic's last records have been read. */
  of(topic: string, newestOf: NewestOf, signal: AbortSignal): number | undefined {
    const reading = this.#readings.get(topic) ?? { newestMs: undefined, dueMs: -Infinity };
    this.#readings.set(topic, reading);
    if (this.#clients.nowMs() >= reading.dueMs) {
      reading.dueMs = Infinity;
      // Without an answer, the tasks go on with the times that they have seen.
      void this.#read(topic, newestOf, signal)
        .catch(() => NO_TIME)
        .then((newestMs) => {
          reading.dueMs = signal.aborted ? -Infinity : this.#clients.nowMs() + REFRESH_MS;
          if (!signal.aborted) reading.newestMs = Math.max(reading.newestMs ?? NO_TIME, newestMs);
          this.#onRead();
        });
    }
    const { newestMs } = reading;
    return newestMs === undefined ? undefined : Math.max(newestMs, this.#seenMs(topic));
  }

  async #read(topic: string, newestOf: NewestOf, signal: AbortSignal): Promise<number> {
    const clients = this.#clients;
    const call = { signal, timeoutMs: QUESTION_TIMEOUT_MS };
    const { id: topicId, partitions } = (await clients.admin.describeTopics([topic], call))[0]!;
    const offsets = (offset: "beginning" | "end") =>
      clients.admin.listOffsets(
        partitions.map(({ partition }) => ({ topic, partition, offset })),
        { ...call, isolationLevel: "read_committed" },
      );
    const [starts, ends] = await Promise.all([offsets("beginning"), offsets("end")]);
    const times = await Promise.all(
      ends.map(async ({ offset: lastStableOffset, partition }, at) => {
        const position = starts[at]!.offset;
        if (position >= lastStableOffset) return NO_TIME;
        const range = { topic, topicId, partition, position, lastStableOffset };
        return await newestOf(await lastRecords(clients, range, signal));
      }),
    );
    return Math.max(NO_TIME, ...times);
  }
}
