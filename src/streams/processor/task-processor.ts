/** Takes batches from a task's inputs and passes them through its operators. */

import { abortedError } from "../../client/errors.ts";
import { Pace } from "../../client/pace.ts";
import { assert } from "../../core/base/assert.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { Batch, type Culprit, compareEvents, type Event } from "../core/batch.ts";
import { BatchSize } from "../core/batch-size.ts";
import { HeldLane } from "../core/held/held-input.ts";
import type { Operator, Steps } from "../core/operator.ts";
import { LAYOUT_ROW } from "../core/rows.ts";
import { TableHistory } from "../core/table-history.ts";
import type { Taken } from "../core/time/input-merge.ts";
import {
  isQuietResult,
  type OpenStep,
  positionStamp,
  type Quiet,
  type Stamp,
} from "../core/time/stamps.ts";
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
import { CheckedState, storedKeys } from "./checked-state.ts";
import { drive } from "./drive.ts";
import { dropsOf, orderWarningOf } from "./drops.ts";
import { type BatchInput, sink, source } from "./endpoints.ts";
import { explain, isSetupError, recordName, recordOf, timedName, timedRecord } from "./failures.ts";
import { binaryOf, bytesOf, TopicFormat } from "./formats.ts";
import type { StatefulStep, Step, TaskParts } from "./graph.ts";
import { HeldEvents } from "./held/held-events.ts";
import { internalCodec } from "./internal-codec.ts";
import type { KeyPlacement } from "./key-placement.ts";
import type { Naming } from "./naming.ts";
import { QuietTime } from "./quiet-time.ts";
import { TaskInputs } from "./task-inputs.ts";
import type { Timing } from "./timing.ts";

/** The rows that one task keeps in memory besides its uncommitted changes. */
const CACHE_BYTES = 4 << 20;

export class TaskProcessor implements Processor {
  readonly inputs: TaskInputs;
  readonly #options: ProcessorOptions;
  readonly #timing: Timing;
  readonly #placement: KeyPlacement;
  readonly #size: BatchSize;
  readonly #pace: Pace;
  readonly #meter: BatchMeter;
  readonly #concurrency: number;
  readonly #stores = new Map<string, BufferedRows>();
  readonly #held: HeldEvents;
  readonly #operators = new Map<Step, Operator>();
  readonly #quiet: QuietTime;
  /** The sources that count as input for `closeAfterIdleMs`. */
  readonly #waking: readonly string[];
  /** Whether the task writes watermarks, and none of its own steps acts on time. */
  readonly #onlyRelaysTime: boolean;
  #input: (BatchInput & Pick<Batch, "fail">) | undefined;
  /** The first batch has no input. It finds the backlog that an earlier processor left. */
  #isResuming: boolean;
  /** Whether the running batch has no input, other than the results of such batches upstream. */
  #isQuietBatch = false;
  #deferredUntilMs = -Infinity;

  constructor(
    steps: readonly Step[],
    naming: Naming,
    timing: Timing,
    options: ProcessorOptions,
    placement: KeyPlacement,
  ) {
    this.#placement = placement;
    this.#options = options;
    this.#timing = timing;
    this.inputs = new TaskInputs(steps, naming, timing, options, placement);
    this.#size = options.batchSize ?? new BatchSize();
    this.#pace = new Pace(options);
    this.#meter = new BatchMeter(options, this.#pace);
    this.#concurrency = Math.min(...steps.map((step) => step.concurrency ?? Infinity));
    this.#waking = timing
      .wakingSources(steps)
      .filter((step) => steps.includes(step))
      .map((step) => naming.topic(step.source));
    this.#quiet = new QuietTime(steps, {
      operators: this.#operators,
      closeAfterIdleMs: (step) => timing.closeAfterIdleMs(step),
      clockMs: (step) => this.inputs.timeOf(step).clock.endMs,
      nowMs: () => options.clock.monotonicMs(),
    });
    const parts = this.#parts(naming, timing);
    for (const name of [
      ...steps.flatMap(({ store }) => store?.name ?? []),
      ...timing.sinkStores(steps),
    ])
      this.#stores.set(name, new BufferedRows(name, options.state, this.#meter));
    this.#held = new HeldEvents({
      steps,
      stores: this.#stores,
      inputs: this.inputs,
      naming,
      timing,
      options,
    });
    for (const step of steps) this.#operators.set(step, this.#operatorOf(step, parts, naming));
    this.#isResuming = this.#stores.size > 0;
    this.#onlyRelaysTime =
      this.inputs.outlets.length > 0 &&
      !steps.some((step) => step.source?.isRepartition || this.#operators.get(step)!.nextDue);
  }

  get hasWork(): boolean {
    if (this.#placement.failure !== undefined) return true;
    if (this.#options.clock.monotonicMs() < this.#deferredUntilMs) return this.inputs.hasDueWork;
    if (this.inputs.hasWork || this.#hasBacklog()) return true;
    return this.#quiet.hasWork && this.#isCaughtUp();
  }

  get awaitsQuiet(): boolean {
    return this.#quiet.isAwaited;
  }

  get openSteps(): OpenStep[] {
    return this.#quiet.openSteps;
  }

  onQuiet(quiet: Quiet): void {
    this.#quiet.confirm(quiet);
  }

  get changedBytes(): number {
    return [...this.#stores.values()].reduce((sum, rows) => sum + rows.changedBytes, 0);
  }

  describeBatch(): string {
    return this.#meter.describe();
  }

  takeChanges(): readonly StateChange[] {
    assert(this.#input === undefined, "only whole batches are committed");
    for (const operator of this.#operators.values()) operator.save?.();
    const changes = [...this.#stores.values()].map((rows) => rows.takeChanges());
    return ([] as StateChange[]).concat(...changes);
  }

  changesStored(): void {
    for (const rows of this.#stores.values()) rows.changesStored();
  }

  passTime(): boolean {
    return this.#onlyRelaysTime && !this.#isResuming && this.inputs.passTime();
  }

  async process(signal: AbortSignal): Promise<BatchResult> {
    const { collectsFailures, partition } = this.#options;
    if (this.#placement.failure !== undefined) throw this.#placement.failure;
    if (this.#pace.isSpent()) await this.#pace.next();
    this.#trimCache();
    this.#deferredUntilMs = -Infinity;
    if (this.#isResuming) await drive(this.#held.load());
    const idleMs = this.inputs.hasWork || !this.#isCaughtUp() ? 0 : this.#quiet.begin();
    const taken = await this.#take();
    if (signal.aborted) throw abortedError(signal);
    const records = taken.map(({ entry }) => entry.record);
    this.#size.started(records);
    this.#isQuietBatch = !this.inputs.hasAdvanced() && !taken.some(isInput);
    const errors = new Map<InputRecord, { input: number; error: unknown }>();
    const timedErrors = new Map<Culprit, BatchResult["failures"][number]>();
    const { steps } = [...this.#operators.keys()][0]!.graph;
    const batch: Batch = new Batch(idleMs, (culprit, error) => {
      const { input, isTimed } = culprit;
      if (signal.aborted) throw abortedError(signal);
      if (isSetupError(error)) throw error;
      if (isTimed) {
        const named = explain(`cannot process ${timedName(culprit, steps[batch.step]!)}`, error);
        if (!collectsFailures) throw named;
        timedErrors.set(culprit, {
          record: timedRecord(culprit, this.#options.partition),
          error: named,
        });
        return;
      }
      const record = recordOf(culprit, taken);
      if (!collectsFailures) throw explain(`cannot process ${recordName(record)}`, error);
      if (!errors.has(record)) errors.set(record, { input, error });
    });
    this.#input = { taken, signal, fail: batch.fail };
    await drive(this.#checkLayouts(records.length > 0 || this.inputs.hasAdvanced()));
    const events = new Map<Step, readonly Event[]>();
    const outputs = await this.#run(batch, events, signal);
    const outOfOrder = batch.outOfOrder.map((each) => orderWarningOf(each, steps[each.step]!));
    const drops = dropsOf(batch.dropped, { taken, events, steps, timing: this.#timing, partition });
    const failures = [...errors]
      .sort(([, one], [, other]) => one.input - other.input)
      .map(([record, { error }]) => ({ record, error }))
      .concat([...timedErrors.values()]);
    const rejects = this.#held.isUsed
      ? await drive(this.#held.finish({ drops, failures }))
      : { drops, failures };
    if (records.length === 0 && this.#mayDeferTime()) await drive(this.#deferTime());
    // A successor may be using the batch size by now.
    if (signal.aborted) throw abortedError(signal);
    this.#input = undefined;
    this.#isResuming = false;
    this.#quiet.finish({
      hadInput:
        this.inputs.hasAdvanced(this.#waking) ||
        taken.some((each) => this.#waking.includes(each.entry.record.topic) && isInput(each)),
      isApplied: batch.idleMs > 0,
    });
    this.inputs.finish(this.#hasBacklog());
    this.#size.finished(this.#meter.cost(), this.#concurrency);
    const processed = this.#held.isUsed
      ? taken.filter(({ lane }) => !(lane instanceof HeldLane))
      : taken;
    return { processed: processed.length, outputs, outOfOrder, ...rejects };
  }

  /** A batch ends where more rows are due than it can handle, so that no record overtakes them. */
  async #take(): Promise<Taken[]> {
    const { inputs } = this;
    const taken = inputs.take(this.#hasBacklog() ? undefined : this.#size.open(this.#concurrency));
    const records = taken.map(({ entry }) => entry.record);
    this.#meter.start(records, this.#size.started(records));
    for (const [step, operator] of this.#operators) {
      if (operator.horizon === undefined) continue;
      const { clock } = inputs.timeOf(step);
      if (clock.endMs > clock.startMs)
        inputs.cut(taken, clock, await drive(operator.horizon(this.#meter.dueLimit)));
    }
    return taken;
  }

  async #run(
    batch: Batch,
    events: Map<Step, readonly Event[]>,
    signal: AbortSignal,
  ): Promise<OutputRecord[]> {
    const check = (): Promise<void> | undefined => this.#meter.check(signal);
    const sent: (readonly Event[])[] = [];
    for (const [step, operator] of this.#operators) {
      const emitted = batch.begin(step.id, keepsUpdates(step));
      this.#meter.enter(step);
      events.set(step, emitted);
      let sides: readonly (readonly Event[])[] = step.inputs.map((input) => events.get(input)!);
      if (this.#held.has(step))
        sides = await drive(this.#held.exchange(step, batch, this.#input!.taken, sides), check);
      await drive(operator.run(batch, sides), check);
      this.#meter.leave(emitted);
      // Later windows close in another batch, when these results have reached them.
      if (this.#timing.closeAfterIdleMs(step) && emitted.length > 0) batch.idleMs = 0;
      if (step.sink !== undefined) sent.push(emitted);
    }
    const ordered = sent.length === 1 ? sent[0]! : sent.flat().sort(compareEvents);
    return ordered.map(({ value }) => value as OutputRecord);
  }

  /** Other tasks wait for an outlet's watermark, and `closeAfterIdleMs` counts each advance as input. */
  #mayDeferTime(): boolean {
    if (!this.#options.deferTimeMs || this.#quiet.followers.length > 0) return false;
    return this.inputs.outlets.length === 0 && !this.#hasBacklog();
  }

  /** Each record of any upstream task moves time here, and most such advances close nothing. */
  *#deferTime(): Steps {
    const due: { step: Step; positionMs: number }[] = [];
    for (const [step, operator] of this.#operators)
      if (operator.nextDue) due.push({ step, positionMs: yield* operator.nextDue() });
    this.inputs.expect(due);
    this.#deferredUntilMs = this.#options.clock.monotonicMs() + this.#options.deferTimeMs!;
  }

  *#checkLayouts(hasInput: boolean): Steps {
    for (const { store } of this.#operators.keys()) {
      if (store === undefined) continue;
      const { layout, name } = store;
      const rows = this.#stores.get(name)!;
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

  #isCaughtUp(): boolean {
    const { inputs } = this;
    return inputs.held.length === 0 && this.#waking.every((topic) => inputs.isCaughtUp(topic));
  }

  #operatorOf(step: Step, parts: TaskParts, naming: Naming): Operator {
    switch (step.kind) {
      case "source":
        return source(step, naming, () => this.#input!);
      case "sink": {
        const stamp = this.#timing.isStamped(step) ? this.#stamper(step) : undefined;
        return sink(step.sink, naming, this.#options.limitOf?.(naming.topic(step.sink)), stamp);
      }
      case "stateless":
        return step.operator(parts);
      case "lookup":
        return step.operator(parts, step);
      case "stateful":
        return step.operator(parts, step);
    }
  }

  #stamper(step: Step): (event: Event) => Stamp {
    const { clock } = this.inputs.timeOf(step);
    const { partition } = this.#options;
    const inOrder = positionStamp(partition, 0);
    return ({ positionMs, timestamp }) => {
      const aheadMs = clock.clamp(positionMs) - timestamp;
      if (this.#isQuietBatch) return positionStamp(partition, aheadMs, true);
      return aheadMs === 0 ? inOrder : positionStamp(partition, aheadMs);
    };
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

  #parts(naming: Naming, timing: Timing): TaskParts {
    const options = this.#options;
    const histories = new Map<Step, TableHistory>();
    const onDecode = (bytes: number): void => this.#meter.onDecode(bytes);
    const checked = ({ store }: StatefulStep, format: TopicFormat): CheckedState =>
      new CheckedState(
        store.name,
        format.metered(onDecode),
        options.limitOf?.(naming.changelog(store)),
        (event, error) => this.#input!.fail(event, error),
        options.alert,
      );
    return {
      timers: options.timers,
      pace: this.#pace,
      signal: () => this.#input!.signal,
      store: (step) => {
        const { key, value } = naming.storeFormats(step);
        const { name } = step.store;
        const rows = this.#stores.get(name)!;
        return { rows, key: storedKeys(name, key), value: checked(step, value) };
      },
      time: (step) => ({
        ...this.inputs.timeOf(step),
        idleReachMs: timing.idleReachMs(step),
        idleLimitMs: () => this.#quiet.limitMs(timing.idleFeeders(step)),
      }),
      closeAfterIdleMs: (step) => timing.closeAfterIdleMs(step),
      laggingTable: (join, side) => this.#held.tableOf(join, side),
      history: (join) => {
        const { table } = join;
        const joins = timing.historyReaders(table);
        if (!joins.includes(join)) return undefined;
        const isGrowing = joins.some((each) => timing.needsHistory(each));
        const times = joins.map((each) => this.inputs.historyReader(each));
        const shared =
          histories.get(table) ??
          new TableHistory(
            this.#stores.get(table.store.name)!,
            times,
            timing.delayOf(table),
            isGrowing,
          );
        histories.set(table, shared);
        const time = this.inputs.timeOf(join);
        return { shared, time, isFirst: join === joins[0], isLast: join === joins.at(-1) };
      },
      // The other name gives the codec its own subject in a schema registry.
      otherFormat: (step, codec) =>
        checked(
          step,
          new TopicFormat(internalCodec(codec), `${naming.changelog(step.store)}-other`),
        ),
      global: (topic) => ({
        key: naming.topicFormats(topic).key,
        value: naming.topicFormats(topic).value.metered(onDecode),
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

/** A held result of a window or timer has no topic. */
function isInput({ entry: { record, refusal } }: Taken): boolean {
  return refusal === undefined && record.topic !== "" && !isQuietResult(record);
}
