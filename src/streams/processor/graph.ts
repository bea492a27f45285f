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
  store(step: Step): Store;
  time(step: Step): StepTime;
  closeAfterIdleMs(step: Step): number | undefined;
  /** For a join with a table that can be ahead of its stream. */
  history(join: Step): JoinHistory | undefined;
  /** For a join of tables that holds updates: one side's rows without those. Ask for it in each batch. */
  laggingTable(join: Step, side: number): TableView["rows"] | undefined;
  /** A second value format for the step's store. */
  otherFormat(step: Step, codec: Codec<unknown>): StateFormat;
  global(topic: GraphTopic): GlobalRows;
}

export interface SourceTime {
  readonly timestamp?: Mapper | undefined;
  readonly maxAheadMs?: number | undefined;
}

export interface StepDefinition {
  /** The method that defined the step. */
  readonly label: string;
  readonly inputs: readonly Step[];
  readonly source?: GraphTopic;
  readonly time?: SourceTime;
  readonly sink?: GraphTopic;
  readonly global?: GraphTopic;
  readonly store?: GraphStore;
  readonly concurrency?: number;
  readonly closeAfterIdleMs?: number | undefined;
  /** Its results depend on the order of its input, or on time. */
  readonly needsOrder?: boolean;
  /** It has windows or timers. */
  readonly usesTime?: boolean;
  /** Its second input is a table in which it looks rows up. */
  readonly joinsTable?: boolean;
  /** If time makes it emit to this reader: how far a result's timestamp can be behind its time. */
  readonly holdsMs?: (reader: Pick<Step, "label">) => number | undefined;
  /** Sources and sinks have none. */
  readonly operator?: (task: TaskParts, step: Step) => Operator;
}

export interface Step extends StepDefinition {
  readonly graph: Graph;
  /** Larger than the ids of its inputs. */
  readonly id: number;
  readonly outputs: Step[];
  /** The source whose codec encodes this step's keys. */
  readonly keyTopic: GraphTopic;
}

export class Graph {
  readonly steps: Step[] = [];
  readonly globals: GraphTopic[] = [];

  add(definition: StepDefinition): Step {
    const { inputs, source, store } = definition;
    if (store !== undefined && this.steps.some((step) => step.store?.name === store.name)) {
      throw invalidArgument("name", store.name, "a name that no other store of the topology has");
    }
    const keyTopic = source ?? inputs[0]!.keyTopic;
    const step: Step = { graph: this, id: this.steps.length, outputs: [], keyTopic, ...definition };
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

export function reachable(from: readonly Step[], next: (step: Step) => readonly Step[]): Step[] {
  const found = new Set(from);
  for (const step of found) for (const each of next(step)) found.add(each);
  return [...found];
}

/** Without a table that is only looked up. */
export function streamInputsOf({ inputs, joinsTable }: Step): readonly Step[] {
  return joinsTable ? inputs.slice(0, 1) : inputs;
}

export function isTableSource(step: Step): boolean {
  return step.outputs[0]?.label === "table";
}

export function stepTitle({ label, sink, source, store }: Step): string {
  if (sink?.isRepartition) return `keyBy "${sink.name}"`;
  const name = (store ?? source)?.name;
  return name === undefined ? label : `${label} "${name}"`;
}
