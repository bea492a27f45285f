/** Takes batches from a task's inputs and passes them through its operators. */

import { abortedError } from "../../client/errors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { Batch, compareEvents, type Event } from "../core/batch.ts";
import { BatchSize } from "../core/batch-size.ts";
import { InputMerge } from "../core/input-merge.ts";
import type { Operator, Steps } from "../core/operator.ts";
import { LAYOUT_ROW } from "../core/rows.ts";
import type {
  BatchResult,
  InputRecord,
  OutputRecord,
  Processor,
  ProcessorOptions,
  StateChange,
} from "../plan.ts";
import { BatchMeter, keepsUpdates } from "./batch-meter.ts";
import { BufferedRows } from "./buffered-rows.ts";
import { CheckedState } from "./checked-state.ts";
import { drive } from "./drive.ts";
import { type BatchInput, sink, source } from "./endpoints.ts";
import { explain, isSetupError, recordName } from "./failures.ts";
import { binaryOf, bytesOf, TopicFormat } from "./formats.ts";
import { isTableSource, type Step, type TaskParts } from "./graph.ts";
import { internalCodec } from "./internal-codec.ts";
import type { Naming } from "./naming.ts";

/** The rows that one task keeps in memory besides its uncommitted changes. */
const CACHE_BYTES = 4 << 20;
/** How often an idle task with `closeAfterIdleMs` looks for windows to close. */
const IDLE_CHECK_MS = 100;

export class TaskProcessor implements Processor {
  readonly #options: ProcessorOptions;
  readonly #merge: InputMerge<InputRecord>;
  readonly #size: BatchSize;
  readonly #meter: BatchMeter;
  readonly #concurrency: number;
  readonly #stores = new Map<Step, BufferedRows>();
  readonly #operators = new Map<Step, Operator>();
  readonly #closeAfterIdleMs: number;
  #input: (BatchInput & Pick<Batch, "fail">) | undefined;
  /** The first batch has no input. It finds the backlog that an earlier processor left. */
  #isResuming: boolean;
  #lastInputMs: number;
  #lastBatchMs = -Infinity;

  constructor(steps: readonly Step[], naming: Naming, options: ProcessorOptions) {
    this.#options = options;
    const sources = steps
      .filter((step) => step.source !== undefined)
      .sort((one, other) => Number(isTableSource(other)) - Number(isTableSource(one)))
      .map((step) => naming.topic(step.source!));
    this.#merge = new InputMerge(sources, (topic) => options.hasUnfetched(topic));
    this.#size = options.batchSize ?? new BatchSize();
    this.#meter = new BatchMeter(options);
    this.#concurrency = Math.min(...steps.map((step) => step.concurrency ?? Infinity));
    this.#closeAfterIdleMs = Math.min(...steps.map((step) => step.closeAfterIdleMs ?? Infinity));
    this.#lastInputMs = options.clock.monotonicMs();
    const parts = this.#parts(naming);
    for (const step of steps) {
      if (step.store)
        this.#stores.set(step, new BufferedRows(step.store.name, options.state, this.#meter));
      const operator =
        step.operator?.(parts, step) ??
        (step.sink
          ? sink(step.sink, naming, options.limitOf?.(naming.topic(step.sink)))
          : source(step, naming, () => this.#input!));
      this.#operators.set(step, operator);
    }
    this.#isResuming = this.#stores.size > 0;
  }

  add(topic: string, records: readonly InputRecord[]): void {
    this.#merge.add(topic, records);
  }

  queued(topic: string): number {
    return this.#merge.queued(topic);
  }

  get hasWork(): boolean {
    if (this.#merge.isReady || this.#hasBacklog()) return true;
    const nowMs = this.#options.clock.monotonicMs();
    return (
      this.#idleMs(nowMs) >= this.#closeAfterIdleMs && nowMs >= this.#lastBatchMs + IDLE_CHECK_MS
    );
  }

  get changedBytes(): number {
    return [...this.#stores.values()].reduce((sum, rows) => sum + rows.changedBytes, 0);
  }

  describeBatch(): string {
    return this.#meter.describe();
  }

  takeChanges(): readonly StateChange[] {
    const changes = [...this.#stores.values()].map((rows) => rows.takeChanges());
    return ([] as StateChange[]).concat(...changes);
  }

  changesStored(): void {
    for (const rows of this.#stores.values()) rows.changesStored();
  }

  async process(signal: AbortSignal): Promise<BatchResult> {
    const { clock, collectsFailures } = this.#options;
    const startMs = clock.monotonicMs();
    const idleMs = this.#idleMs(startMs);
    const records = this.#hasBacklog() ? [] : this.#merge.take(this.#size.open(this.#concurrency));
    this.#meter.start(records, this.#size.started(records));
    const errors = new Map<number, unknown>();
    const batch = new Batch(idleMs, ({ input, isTimed }, error) => {
      if (signal.aborted) throw abortedError(signal);
      if (isTimed) throw explain("cannot process a result of a closed window or a timer", error);
      if (isSetupError(error)) throw error;
      if (!collectsFailures) throw explain(`cannot process ${recordName(records[input]!)}`, error);
      if (!errors.has(input)) errors.set(input, error);
    });
    this.#trimCache();
    this.#input = { records, signal, fail: batch.fail };
    await drive(this.#checkLayouts(records.length > 0));
    const outputs = await this.#run(batch, signal);
    // A successor may be using the batch size by now.
    if (signal.aborted) throw abortedError(signal);
    this.#input = undefined;
    this.#isResuming = false;
    this.#lastBatchMs = clock.monotonicMs();
    if (records.length > 0) this.#lastInputMs = this.#lastBatchMs;
    this.#size.finished(this.#meter.cost(), this.#concurrency);
    const offsets = new Map<string, number>();
    for (const { topic, offset } of records) offsets.set(topic, offset + 1);
    const failures = [...errors]
      .sort(([one], [other]) => one - other)
      .map(([input, error]) => ({ record: records[input]!, error }));
    return { processed: records.length, offsets, outputs, failures, dropped: batch.dropped };
  }

  async #run(batch: Batch, signal: AbortSignal): Promise<OutputRecord[]> {
    const events = new Map<Step, readonly Event[]>();
    const sent: (readonly Event[])[] = [];
    for (const [step, operator] of this.#operators) {
      const emitted = batch.begin(step.id, keepsUpdates(step));
      this.#meter.enter(step);
      events.set(step, emitted);
      await drive(
        operator.run(
          batch,
          step.inputs.map((input) => events.get(input)!),
        ),
        () => this.#meter.check(signal),
      );
      this.#meter.leave(emitted);
      if (step.sink !== undefined) sent.push(emitted);
    }
    const ordered = sent.length === 1 ? sent[0]! : sent.flat().sort(compareEvents);
    return ordered.map(({ value }) => value as OutputRecord);
  }

  *#checkLayouts(hasInput: boolean): Steps {
    for (const [step, rows] of this.#stores) {
      const { layout, name } = step.store!;
      yield* rows.load([LAYOUT_ROW]);
      const stored = rows.get(LAYOUT_ROW)?.data;
      if (stored === undefined) {
        if (hasInput) rows.set(LAYOUT_ROW, { timestamp: 0, data: layout });
      } else if (stored !== layout) {
        const message = `the store "${name}" holds ${stored}, but the topology uses it for ${layout}; undo the change, or use a new applicationId`;
        throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
      }
    }
  }

  #hasBacklog(): boolean {
    return this.#isResuming || [...this.#operators.values()].some((each) => each.hasBacklog);
  }

  #idleMs(nowMs: number): number {
    return this.#merge.isCaughtUp ? Math.floor(nowMs - this.#lastInputMs) : 0;
  }

  #trimCache(): void {
    const stores = [...this.#stores.values()].sort(
      (one, other) => one.cachedBytes - other.cachedBytes,
    );
    let bytes = 0;
    for (const rows of stores) {
      bytes += rows.cachedBytes;
      if (bytes > CACHE_BYTES) rows.dropCache();
    }
  }

  #parts(naming: Naming): TaskParts {
    const options = this.#options;
    const checked = ({ store }: Step, format: TopicFormat): CheckedState =>
      new CheckedState(
        store!.name,
        format,
        options.limitOf?.(naming.changelog(store!)),
        (event, error) => this.#input!.fail(event, error),
      );
    return {
      timers: options.timers,
      signal: () => this.#input!.signal,
      store: (step) => {
        const { key, value } = naming.storeFormats(step);
        return { rows: this.#stores.get(step)!, key, value: checked(step, value) };
      },
      // The other name gives the codec its own subject in a schema registry.
      otherFormat: (step, codec) =>
        checked(
          step,
          new TopicFormat(internalCodec(codec), `${naming.changelog(step.store!)}-other`),
        ),
      global: (topic) => ({
        ...naming.topicFormats(topic),
        *read(ids) {
          if (ids.length === 0) return new Map();
          const read = options.readGlobal(topic.name, ids.map(bytesOf));
          const values = (yield read) as Awaited<typeof read>;
          return new Map(values.map((value, index) => [ids[index]!, value && binaryOf(value)]));
        },
      }),
    };
  }
}
