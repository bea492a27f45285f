/** Works out from the graph which steps need order, which share a clock, and how far each is behind it. */

import {
  type Graph,
  isSource,
  isTableSource,
  type LookupStep,
  reachable,
  type SourceStep,
  type Step,
  streamInputsOf,
} from "./graph.ts";
import { hostOf } from "./held/holders.ts";
import { inheritedReachMs, withInheritedOptions } from "./inherited-idle.ts";
import { holdsResults } from "./quiet-time.ts";
import { assignStages, type StageRule } from "./stages.ts";

/** Disjoint sets of steps, each named by the id of one member. */
class Groups {
  readonly #parents = new Map<Step, Step>();

  of(step: Step): Step {
    const parent = this.#parents.get(step);
    return parent === undefined ? step : this.of(parent);
  }

  unite(steps: readonly Step[]): void {
    for (const step of steps) {
      if (this.of(step) !== this.of(steps[0]!))
        this.#parents.set(this.of(step), this.of(steps[0]!));
    }
  }
}

export class Timing {
  /** For each timeline, those whose records never meet its own, such as another stream that looks up its table. */
  readonly apartTimelines: ReadonlyMap<number, ReadonlySet<number>>;
  readonly #steps: readonly Step[];
  readonly #ordered: ReadonlySet<Step>;
  readonly #timelines = new Groups();
  readonly #linked = new Groups();
  /** Only the steps whose input can come from a closed window, an expired join or a timer. */
  readonly #delays = new Map<Step, number>();
  readonly #stages = new Map<Step, number>();
  readonly #idleMs: ReadonlyMap<Step, number>;
  readonly #holders = new Set<Step>();

  constructor(graph: Graph) {
    this.#steps = [...graph.steps];
    // A topic that the topology reads back must be written in order.
    const sensitive = this.#steps.filter(
      ({ needsOrder, sink }) => needsOrder || (sink && !sink.isRepartition && graph.reads(sink)),
    );
    this.#ordered = new Set(this.#upstream(sensitive));
    this.setDelays(() => 0);
    this.#idleMs = withInheritedOptions(this.#steps, (step) => this.#feeders(step));
    for (const step of this.#ordered) {
      this.#linked.unite([step, ...this.#feeders(step)]);
      if (!sensitive.includes(step) && !step.source?.isRepartition) continue;
      this.#timelines.unite(reachable([step], (each) => this.#timeFeeders(each)));
    }
    this.#setStages(this.#steps.filter((step) => sensitive.includes(step) || this.isStamped(step)));
    this.apartTimelines = this.#findApart();
  }

  /** Whether the step's subtopology, or one after it, has a step whose results depend on order. */
  isOrdered(step: Step): boolean {
    return this.#ordered.has(step);
  }

  /** Whether a sink writes positions and progress. */
  isStamped(sink: Step): boolean {
    return this.#steps.some((step) => this.writerOf(step) === sink && this.isOrdered(step));
  }

  /** Streams that meet share a timeline. A table that they only look up has its own. */
  timelineOf(step: Step): number {
    return this.#timelines.of(step).id;
  }

  /** Whether a window, a timer or a join of streams follows this source's time. */
  usesTime(source: Step): boolean {
    return this.#steps.some(
      (each) => each.usesTime && this.timelineOf(each) === this.timelineOf(source),
    );
  }

  /** The longest that a step which follows this source's time accepts a record that is out of order. */
  graceMs(source: Step): number | undefined {
    const own = this.#steps.filter((each) => this.timelineOf(each) === this.timelineOf(source));
    const graces = own.flatMap(({ graceMs }) => graceMs ?? []);
    return graces.length === 0 ? undefined : Math.max(...graces);
  }

  /** Whether a source's time only orders its records among those of other partitions or topics. */
  onlyOrders(source: Step): boolean {
    const steps = this.#steps.filter((each) => this.#linked.of(each) === this.#linked.of(source));
    return !this.usesTime(source) && steps.filter((each) => each.source).length > 1;
  }

  /** The step's own option, or that of the windows which get all of its delayed results. */
  closeAfterIdleMs(step: Step): number | undefined {
    return this.#idleMs.get(step);
  }

  /** See `StepTime.idleReachMs`. */
  idleReachMs(step: Step): number | undefined {
    const feeders = (each: Step): Step[] => this.idleFeeders(each);
    return this.#idleMs.has(step) &&
      [step, ...feeders(step)].some(({ label }) => label === "process")
      ? inheritedReachMs(step, feeders, (each) => this.delayOf(each))
      : undefined;
  }

  /** How long after a source's last record its timeline can have a result due. */
  pendingForMs(source: Step): number {
    const spans = this.#steps
      .filter((step) => holdsResults(step) && this.timelineOf(step) === this.timelineOf(source))
      .map((step) =>
        step.label === "process"
          ? Infinity
          : this.delayOf(step) + step.holdsMs!({ label: "final" })!,
      );
    return Math.max(0, ...spans);
  }

  /** The output topics that these steps' subtopology leads to. */
  outputsOf(steps: readonly Step[]): string[] {
    return this.#steps.flatMap((step) =>
      step.sink && !step.sink.isRepartition && this.#upstream([step]).includes(steps[0]!)
        ? step.sink.name
        : [],
    );
  }

  /** The sources whose records keep these steps' windows from closing after `closeAfterIdleMs`. */
  wakingSources(steps: readonly Step[]): SourceStep[] {
    const timelines = steps
      .filter((step) => this.#idleMs.has(step))
      .map((step) => this.timelineOf(step));
    return this.#upstream(steps)
      .filter(isSource)
      .filter((step) => timelines.includes(this.timelineOf(step)));
  }

  /** The steps whose results `closeAfterIdleMs` can send to this one. */
  idleFeeders(window: Step): Step[] {
    if (!this.#idleMs.has(window)) return [];
    const before = reachable([window], (each) => this.#timeFeeders(each));
    return before.filter(
      (step) =>
        this.#idleMs.has(step) &&
        step.outputs.some(
          (reader) => before.includes(reader) && step.holdsMs?.(reader) !== undefined,
        ),
    );
  }

  /** Zero, unless the subtopology reads what it has repartitioned itself. */
  stageOf(step: Step): number {
    return this.#stages.get(step) ?? 0;
  }

  /** `earlierMs` is how long an earlier deployment let a step hold its results. */
  setDelays(earlierMs: (step: Step) => number): void {
    for (const step of this.#steps) {
      const inputs = step.kind === "lookup" ? step.inputs.slice(0, 1) : this.#feeders(step);
      const delays = inputs.flatMap(
        (input) => this.#delayAfter(input, step, earlierMs(input)) ?? [],
      );
      if (delays.length > 0) this.#delays.set(step, Math.max(...delays));
    }
  }

  /** Whether records of an earlier stage reach the step, and have to wait there for their turn. */
  holds(step: Step): boolean {
    return this.#holders.has(step);
  }

  /** The stores that sinks get for their held records. */
  sinkStores(steps: readonly Step[]): string[] {
    return [
      ...new Set(
        steps.filter((step) => step.sink && this.holds(step)).map((step) => hostOf(step)!),
      ),
    ];
  }

  /** Whether a timer leads to the step. It can fire at a time at which the input had no record. */
  followsTimers(step: Step): boolean {
    return reachable([step], (each) => this.#timeFeeders(each)).some(
      ({ label, usesTime }) => label === "process" && usesTime,
    );
  }

  delayOf(step: Step): number {
    return this.#delays.get(step) ?? 0;
  }

  /** Whether the table of a join can be ahead of its stream. */
  needsHistory(join: LookupStep): boolean {
    return this.#delays.has(join) || this.stageOf(join.table) < this.stageOf(join);
  }

  /**
   * The joins that read a table's history. One after a `keyBy` may have been behind the table in an
   * earlier deployment. If no join needs a history, all of them use up what such a deployment left.
   */
  historyReaders(table: Step): LookupStep[] {
    const joins = table.outputs.filter((step) => step.kind === "lookup");
    if (!joins.some((join) => this.needsHistory(join))) return joins;
    return joins.filter(
      (join) =>
        this.needsHistory(join) || streamSourcesOf(join).some((each) => this.writerOf(each)),
    );
  }

  /** The sources whose records reach a step, also through a `keyBy`. */
  recordSources(step: Step): SourceStep[] {
    return reachable<SourceStep>(streamSourcesOf(step), (source) => {
      const writer = this.writerOf(source);
      return writer === undefined ? [] : streamSourcesOf(writer);
    });
  }

  /** The sources in the order in which they win ties: tables, those that feed a joined table, the rest. */
  ranked(steps: readonly Step[]): SourceStep[] {
    return steps.filter(isSource).sort((one, other) => rankOf(one) - rankOf(other));
  }

  /** Held records win a tie, unless it is with a table's row that did not come from their own `keyBy`. */
  yieldsTo(source: Step, holder: Step): boolean {
    const isOwn =
      this.writerOf(source) !== undefined && this.timelineOf(source) === this.timelineOf(holder);
    return (
      this.stageOf(source) === this.stageOf(holder) && (isOwn || rankOf(source) === RANK.stream)
    );
  }

  /** The sources whose tasks exchange progress with this step's. Empty without an ordered `keyBy`. */
  linkedSources(step: Step): SourceStep[] {
    const sources = this.#steps
      .filter(isSource)
      .filter((each) => this.#linked.of(each) === this.#linked.of(step));
    return this.isOrdered(step) && sources.some((each) => this.writerOf(each)) ? sources : [];
  }

  /** The sources of the subtopologies from which records reach these steps through a `keyBy`. */
  upstreamSources(steps: readonly Step[]): SourceStep[] {
    return this.#upstream(steps.flatMap((step) => this.writerOf(step) ?? [])).filter(isSource);
  }

  writerOf({ source }: Step): Step | undefined {
    if (!source?.isRepartition) return undefined;
    return this.#steps.find(({ sink }) => sink?.isRepartition && sink.name === source.name);
  }

  #findApart(): Map<number, Set<number>> {
    const sources = this.#steps.filter(isSource);
    const timelines = sources.map((step) => this.timelineOf(step));
    const apart = new Map(timelines.map((timeline) => [timeline, new Set(timelines)]));
    // Records also meet in a topic that the topology reads back.
    const before = ({ inputs, source }: Step): readonly Step[] =>
      source ? this.#steps.filter(({ sink }) => sink?.name === source.name) : inputs;
    for (const last of this.#steps.filter(({ outputs }) => outputs.length === 0)) {
      const meeting = reachable([last], before).map((step) => this.timelineOf(step));
      for (const one of meeting) for (const other of meeting) apart.get(one)?.delete(other);
    }
    return apart;
  }

  #setStages(sensitive: readonly Step[]): void {
    // The updates of a count need order too, if such a step reads them.
    const before = reachable(sensitive, ({ inputs }) => inputs);
    const strict = before.filter((step) => step.store || sensitive.includes(step));
    const stages = assignStages(this.#stageRules(strict));
    const earliest = new Map<Step, number>();
    for (const step of this.#steps) {
      const { inputs, table } = step;
      const stage = Math.max(stages.get(step) ?? 0, ...inputs.map((each) => this.stageOf(each)));
      const first = Math.min(stage, ...streamInputsOf(step).map((each) => earliest.get(each)!));
      this.#stages.set(step, stage);
      if (strict.includes(step) && first < this.stageOf(table ?? step)) {
        this.#holders.add(step);
        this.#timelines.unite(reachable([step], (each) => this.#timeFeeders(each)));
      }
      earliest.set(step, this.holds(step) ? stage : first);
    }
  }

  #feeders(step: Step): readonly Step[] {
    const writer = this.writerOf(step);
    return writer === undefined ? step.inputs : [writer];
  }

  /** A table that time itself changes must follow the time of the stream that looks it up. */
  #timeFeeders(step: Step): readonly Step[] {
    const isLookup = step.kind === "lookup" && !this.#delays.has(step.table);
    return isLookup ? step.inputs.slice(0, 1) : this.#feeders(step);
  }

  #delayAfter(step: Step, reader: Step, earlierMs: number): number | undefined {
    const heldMs = step.holdsMs?.(reader);
    return heldMs === undefined
      ? this.#delays.get(step)
      : this.delayOf(step) + Math.max(heldMs, earlierMs);
  }

  /** All steps of these steps' subtopologies, and of those before them. */
  #upstream(steps: readonly Step[]): Step[] {
    return reachable(steps, (step) => [...this.#feeders(step), ...step.outputs]);
  }

  /** A loop separates its two ends. All other sources that meet stay together where they can, so that less is held. */
  #stageRules(sensitive: readonly Step[]): StageRule[] {
    const rules = (from: Step, to: Step, gap: 0 | 1): StageRule[] =>
      sourcesOf(from).flatMap((earlier) => sourcesOf(to).map((later) => ({ earlier, later, gap })));
    const together = (sources: readonly Step[]): StageRule[] =>
      sources.flatMap((one) => sources.flatMap((other) => rules(one, other, 0)));
    const loops = [...this.#ordered].flatMap((step) => {
      const writer = this.writerOf(step);
      return writer && this.#upstream([writer]).includes(step) ? rules(writer, step, 1) : [];
    });
    const lookups = sensitive.flatMap(({ inputs, table }) =>
      table ? rules(table, inputs[0]!, 0) : [],
    );
    const meetings = sensitive.map(streamSourcesOf).flatMap(together);
    // These only save a table's history, so they come last.
    const savings = sensitive.map(sourcesOf).flatMap(together);
    return [...loops, ...lookups, ...meetings, ...savings];
  }
}

/** The sources of a step within its subtopology. */
function sourcesOf(step: Step): SourceStep[] {
  return reachable([step], ({ inputs }) => inputs).filter(isSource);
}

/** The same, without the tables that are only looked up. */
function streamSourcesOf(step: Step): SourceStep[] {
  return reachable([step], streamInputsOf).filter(isSource);
}

const RANK = { table: 0, feedsTable: 1, stream: 2 } as const;

function rankOf(source: Step): number {
  if (isTableSource(source)) return RANK.table;
  const after = reachable([source], ({ outputs }) => outputs);
  return after.some(({ table }) => table && after.includes(table)) ? RANK.feedsTable : RANK.stream;
}
