/** Runs one subtopology as a runtime would, with commits and aborts under the test's control. */
import { systemTimers } from "../../src/adapters/system/system-timers.ts";
import type {
  BatchResult,
  Processor,
  ProcessorOptions,
  StateChange,
} from "../../src/streams/plan.ts";
import { compile } from "../../src/streams/processor/compile.ts";
import { MemoryState } from "../../src/streams/processor/memory-state.ts";
import type { Topology } from "../../src/streams/topology/index.ts";
import type { CaseRecord } from "../../tools/differential/streams/cases.ts";

type Options = Partial<
  Omit<ProcessorOptions, "clock"> & { clock: Partial<ProcessorOptions["clock"]> }
>;

const bytes = (text: string | null): Buffer | null => (text === null ? null : Buffer.from(text));

export class StreamTask {
  readonly state = new MemoryState();
  readonly #options: Options;
  readonly #topology: Topology;
  readonly #index: number;
  processor!: Processor;

  constructor(topology: Topology, options: Options = {}, index = 0) {
    this.#index = index;
    this.#topology = topology;
    this.#options = options;
    this.restart();
  }

  /** Loses the queued records and the uncommitted state. */
  restart(topology = this.#topology): void {
    this.processor = compile(topology, "app").subtopologies[this.#index]!.createProcessor({
      partition: 0,
      tasksOf: () => 1,
      state: this.state,
      readGlobal: (topic, keys) => this.state.getMany(topic, keys),
      hasUnfetched: () => false,
      collectsFailures: false,
      timers: systemTimers,
      ...this.#options,
      clock: { monotonicMs: () => 0, wallMs: () => 0, ...this.#options.clock },
    });
  }

  add(topic: string, records: readonly Omit<CaseRecord, "topic">[], firstOffset = 0): void {
    const inputs = records.map(({ key, value, timestamp }, index) => {
      const offset = firstOffset + index;
      return {
        topic,
        partition: 0,
        offset,
        timestamp,
        key: bytes(key),
        value: bytes(value),
        headers: [],
      };
    });
    void this.processor.inputs.add(topic, inputs);
  }

  step(signal = new AbortController().signal): Promise<BatchResult> {
    return this.processor.process(signal);
  }

  commit(changes = this.processor.takeChanges()): readonly StateChange[] {
    this.state.apply(changes);
    this.processor.changesStored();
    return changes;
  }

  /** Commits after each batch. */
  async drain(): Promise<BatchResult[]> {
    const batches: BatchResult[] = [];
    while (this.processor.hasWork) {
      batches.push(await this.step());
      this.commit();
    }
    return batches;
  }
}
