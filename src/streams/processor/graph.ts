/** A topology without its types: the steps that the builder records and that `compile` reads. */

import { invalidArgument } from "../../client/arguments.ts";
import type { Codec, Topic } from "../codecs.ts";
import type {
  Mapper,
  Operator,
  Rows,
  StateFormat,
  Steps,
  Store,
  Windowed,
} from "../core/operator.ts";
import type { GlobalRows, TableView } from "../core/operators/tables.ts";
import type { Binary } from "../core/rows.ts";
import type { JoinHistory } from "../core/table-history.ts";
import type { StepTime } from "../core/time/task-clock.ts";
import type { SourcePartitioner } from "../topology/types.ts";
import type { AsyncHost } from "./map-async.ts";

export interface GraphTopic extends Topic<unknown, unknown> {
  /** `name` is then the one given to `keyBy`. */
  readonly isRepartition?: boolean;
}

export interface GraphStore {
  readonly name: string;
  /** Everything that decides what the rows mean. A store with another layout cannot be reused. */
  readonly layout: string;
  readonly value: Codec<unknown>;
  /** For a join of streams, the codec of the right side. */
  readonly otherValue?: Codec<unknown>;
  /** The topic that the codec is told. Default: the changelog. */
  readonly valueTopic?: string;
  readonly isQueryable?: boolean;
  readonly findWindows?: (
    rows: Rows,
    id: Binary,
    range: Readonly<Record<"fromMs" | "toMs", number>>,
  ) => Steps<Windowed<Binary>[] | undefined>;
}

/** What a task gives to the operators that it creates. */
export interface TaskParts extends AsyncHost {
  store(step: StatefulStep): Store;
  time(step: Step): StepTime;
  closeAfterIdleMs(step: Step): number | undefined;
  /** For a join with a table that can be ahead of its stream. */
  history(join: LookupStep): JoinHistory | undefined;
  /** For a join of tables that holds updates: one side's rows without those. Ask for it in each batch. */
  laggingTable(join: Step, side: number): TableView["rows"] | undefined;
  /** A second value format for the step's store. */
  otherFormat(step: StatefulStep, codec: Codec<unknown>): StateFormat;
  global(topic: GraphTopic): GlobalRows;
}

export interface SourceTime {
  readonly timestamp?: Mapper | undefined;
  readonly maxAheadMs?: number | undefined;
  readonly maxBehindMs?: number | undefined;
  readonly partitioner?: SourcePartitioner | undefined;
}

interface SourceFields {
  readonly kind: "source";
  readonly source: GraphTopic;
  readonly time: SourceTime;
}

interface SinkFields {
  readonly kind: "sink";
  readonly sink: GraphTopic;
}

interface StatelessFields {
  readonly kind: "stateless";
  readonly global?: GraphTopic;
  readonly concurrency?: number;
  readonly operator: (task: TaskParts) => Operator;
}

/** A join of a stream with a table. */
interface LookupFields {
  readonly kind: "lookup";
  /** Also its second input. */
  readonly table: StatefulStep;
  readonly needsOrder: true;
  readonly operator: (task: TaskParts, step: LookupStep) => Operator;
}

interface StatefulFields {
  readonly kind: "stateful";
  readonly store: GraphStore;
  readonly closeAfterIdleMs?: number | undefined;
  /** Its results depend on the order of its input, or on time. */
  readonly needsOrder?: boolean;
  /** It has windows or timers. */
  readonly usesTime?: boolean;
  readonly graceMs?: number;
  /** If time makes it emit to this reader: how far a result's timestamp can be behind its time. */
  readonly holdsMs?: (reader: { readonly label: string }) => number | undefined;
  readonly operator: (task: TaskParts, step: StatefulStep) => Operator;
}

type Fields = SourceFields | SinkFields | StatelessFields | LookupFields | StatefulFields;
type KeysOf<Union> = Union extends unknown ? keyof Union : never;

/** A field of another kind cannot be set and reads as undefined, so testing it also narrows a step. */
type Defined<Own> = Own extends unknown
  ? Own & { readonly [Key in Exclude<KeysOf<Fields>, keyof Own>]?: undefined } & {
      /** The method that defined the step. */
      readonly label: string;
    }
  : never;

export type StepDefinition = Defined<Fields>;
export type StatefulDefinition = Defined<StatefulFields>;

/** A step's place in its graph. */
export interface GraphNode {
  readonly graph: Graph;
  /** Larger than the ids of its inputs. */
  readonly id: number;
  readonly inputs: readonly Step[];
  readonly outputs: Step[];
  /** The source whose codec encodes this step's keys. */
  readonly keyTopic: GraphTopic;
}

export type Step = StepDefinition & GraphNode;
export type SourceStep = Defined<SourceFields> & GraphNode;
export type LookupStep = Defined<LookupFields> & GraphNode;
export type StatefulStep = StatefulDefinition & GraphNode;

export function isSource(step: Step): step is SourceStep {
  return step.kind === "source";
}

export function isStateful(step: Step): step is StatefulStep {
  return step.kind === "stateful";
}

export class Graph {
  readonly steps: Step[] = [];
  readonly globals: GraphTopic[] = [];

  add<Definition extends StepDefinition>(
    inputs: readonly Step[],
    definition: Definition,
  ): Definition & GraphNode {
    const { source, store } = definition;
    if (store !== undefined && this.steps.some((step) => step.store?.name === store.name)) {
      throw invalidArgument("name", store.name, "a name that no other store of the topology has");
    }
    const keyTopic = source ?? inputs[0]!.keyTopic;
    const node: GraphNode = { graph: this, id: this.steps.length, inputs, outputs: [], keyTopic };
    const step = { ...node, ...definition };
    for (const input of inputs) input.outputs.push(step);
    this.steps.push(step);
    return step;
  }

  reads({ name, isRepartition }: GraphTopic): boolean {
    return this.steps.some(
      ({ source }) => source?.name === name && source.isRepartition === isRepartition,
    );
  }

  /** The groups of steps that are connected without a topic between them, each in order. */
  subtopologies(): Step[][] {
    const groups: Set<Step>[] = [];
    for (const first of this.steps) {
      if (groups.some((group) => group.has(first))) continue;
      const group = new Set([first]);
      for (const step of group)
        for (const next of [...step.inputs, ...step.outputs]) group.add(next);
      groups.push(group);
    }
    return groups.map((group) => this.steps.filter((step) => group.has(step)));
  }
}

/** These keep the graph out of the public types. */
export const GRAPHS = new WeakMap<object, Graph>();
export const STEPS = new WeakMap<object, Step>();

export function reachable<Found extends Step = Step>(
  from: readonly NoInfer<Found>[],
  next: (step: NoInfer<Found>) => readonly NoInfer<Found>[],
): NoInfer<Found>[] {
  const found = new Set(from);
  for (const step of found) for (const each of next(step)) found.add(each);
  return [...found];
}

/** Without a table that is only looked up. */
export function streamInputsOf({ inputs, table }: Step): readonly Step[] {
  return table ? inputs.slice(0, 1) : inputs;
}

export function isTableSource(step: Step): boolean {
  return step.outputs[0]?.label === "table";
}

export function stepTitle({ label, sink, source, store }: Step): string {
  if (sink?.isRepartition) return `keyBy "${sink.name}"`;
  const name = (store ?? source)?.name;
  return name === undefined ? label : `${label} "${name}"`;
}
