/** A task whose input partitions and state are in memory, for `TestDriver`. */

import { NO_WATERMARK, type Watermark } from "../core/time/input.ts";
import type {
  BatchResult,
  InputRecord,
  OutputRecord,
  Processor,
  ProcessorOptions,
  Subtopology,
} from "../plan.ts";
import { MemoryState } from "./memory-state.ts";
import { LAST_RECORDS } from "./record-times.ts";

const READ_RECORDS = 2_000;

interface Log {
  /** The records that may be read again. The last has the offset `end - 1`. */
  records: InputRecord[];
  end: number;
  position: number;
}

export class MemoryTask {
  readonly state = new MemoryState();
  readonly subtopology: Subtopology;
  readonly processor: Processor;
  readonly #partition: number;
  readonly #tasksOf: ProcessorOptions["tasksOf"];
  readonly #logs = new Map<string, Log>();

  constructor(subtopology: Subtopology, options: Omit<ProcessorOptions, "state" | "hasUnfetched">) {
    this.subtopology = subtopology;
    this.#partition = options.partition;
    this.#tasksOf = options.tasksOf;
    for (const { topic } of subtopology.sources)
      this.#logs.set(topic, { records: [], end: 0, position: 0 });
    const hasUnfetched = (topic: string): boolean =>
      this.#logs.get(topic)!.position < this.#logs.get(topic)!.end;
    this.processor = subtopology.createProcessor({ state: this.state, hasUnfetched, ...options });
  }

  append({ headers = [], key, timestamp, topic, value }: OutputRecord): void {
    const log = this.#logs.get(topic)!;
    log.records.push({
      topic,
      partition: this.#partition,
      offset: log.end++,
      timestamp,
      key: copy(key),
      value: copy(value),
      headers: headers.map((header) => ({ key: header.key, value: copy(header.value) })),
    });
  }

  lastRecords(topic: string): InputRecord[] {
    return this.#logs.get(topic)!.records.slice(-LAST_RECORDS);
  }

  /** Runs and commits one batch, if there is one. All tasks share `watermarks`, by repartition topic. */
  async step(
    watermarks: Map<string, Watermark[]>,
    signal: AbortSignal,
  ): Promise<BatchResult | undefined> {
    const { processor } = this;
    for (const [topic, log] of this.#logs) {
      await this.#fill(topic, log);
      if (log.position === log.end && watermarks.has(topic))
        processor.inputs.advance(topic, watermarks.get(topic)!);
    }
    if (!processor.hasWork) return undefined;
    const result = await processor.process(signal);
    this.state.apply(processor.takeChanges());
    processor.changesStored();
    for (const { topic, watermark } of processor.inputs.outlets) {
      const all = watermarks.get(topic) ?? Array(this.#tasksOf(topic)).fill(NO_WATERMARK);
      watermarks.set(topic, all.with(this.#partition, watermark));
    }
    return result;
  }

  /** Declares the inputs idle that are read to their ends. Returns whether anything waited for that. */
  markIdle(seen: ReadonlyMap<string, number>): boolean {
    const ends = new Map([...this.#logs].map(([topic, { end }]) => [topic, end]));
    const offers = [...ends.keys()].flatMap(
      (topic) => this.processor.inputs.demand(topic, seen, ends) ?? [],
    );
    for (const markIdle of offers) markIdle();
    return offers.length > 0;
  }

  async #fill(topic: string, log: Log): Promise<void> {
    const { inputs } = this.processor;
    for (let from = inputs.wanted(topic); from !== undefined; from = inputs.wanted(topic)) {
      if (from !== "next") {
        log.position = from;
        inputs.seek(topic, from);
      }
      if (log.position === log.end) break;
      const start = log.records.length - (log.end - log.position);
      const records = log.records.slice(start, start + READ_RECORDS);
      log.position += records.length;
      await inputs.add(topic, records);
    }
    if (log.position === log.end && inputs.pendingOffset(topic) === undefined) log.records = [];
  }
}

export function copy(data: Uint8Array | string | null): Buffer | null {
  return data === null ? null : Buffer.from(data);
}
