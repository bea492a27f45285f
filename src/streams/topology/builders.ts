/** Implements the interfaces of types.ts. Each method checks its arguments and adds a step. */
import { checkArray, invalidArgument } from "../../client/arguments.ts";
import { integer, optional } from "../../client/shapes.ts";
import { assert } from "../../core/base/assert.ts";
import { type Codecs, checkFunction, topic } from "../codecs.ts";
import type { Mapper, Operator } from "../core/operator.ts";
import * as stateless from "../core/operators/stateless.ts";
import { globalJoin, type JoinRule, streamTableJoin } from "../core/operators/tables.ts";
import {
  GRAPHS,
  type GraphTopic,
  STEPS,
  type StatefulStep,
  type Step,
} from "../processor/graph.ts";
import { mapAsync } from "../processor/map-async.ts";
import {
  addStep,
  type Callback,
  callback,
  exactly,
  foreignInput,
  graphTopic,
  positiveDuration,
  stepName,
  stepOf,
} from "./arguments.ts";
import {
  aggregateStep,
  COUNT,
  joinLabel,
  processStep,
  streamJoinStep,
  tableJoinStep,
  windowedSteps,
} from "./stateful-steps.ts";
import type { MapAsyncOptions, Stream, Table, WindowedTable } from "./types.ts";

/** The same members as the typed interface. */
type Untyped<Typed> = Record<keyof Typed & string, unknown>;

const asyncOptions = exactly<MapAsyncOptions>("options", {
  concurrency: optional(integer(1, 1_000)),
  timeoutMs: optional(positiveDuration),
});
const globalJoinOptions = exactly<{ key: Mapper | undefined }>("options", {
  key: optional(callback),
});

function joinRule(joiner: unknown, isLeftJoin: boolean): JoinRule {
  return { joiner: callback(joiner, "joiner"), isLeftJoin };
}

function through(from: readonly object[], label: string, operator: Operator): StreamBuilder {
  return new StreamBuilder(addStep(from, { kind: "stateless", label, operator: () => operator }));
}

export class StreamBuilder implements Untyped<Stream<unknown, unknown>> {
  constructor(step: Step) {
    STEPS.set(this, step);
  }

  filter(predicate: unknown): StreamBuilder {
    return through([this], "filter", stateless.filter(callback(predicate, "predicate")));
  }

  map(mapper: unknown): StreamBuilder {
    return through([this], "map", stateless.map(callback(mapper, "mapper")));
  }

  flatMap(mapper: unknown): StreamBuilder {
    const call = callback(mapper, "mapper");
    const operator = stateless.flatMap((value, info) => {
      const values = call(value, info);
      checkArray("the result of flatMap's function", values);
      return values as readonly unknown[];
    });
    return through([this], "flatMap", operator);
  }

  mapAsync(mapper: Callback, options: unknown = {}): StreamBuilder {
    checkFunction("mapper", mapper);
    const { concurrency = 16, timeoutMs = 5_000 } = asyncOptions(options);
    const step = addStep([this], {
      kind: "stateless",
      label: "mapAsync",
      concurrency,
      operator: (task) => mapAsync({ mapper, concurrency, timeoutMs }, task),
    });
    return new StreamBuilder(step);
  }

  merge(other: unknown): StreamBuilder {
    if (!(other instanceof StreamBuilder)) throw invalidArgument("other", other, "a stream");
    return through([this, other], "merge", stateless.merge());
  }

  keyBy(name: unknown, selector: unknown, codecs: Codecs<unknown, unknown>): StreamBuilder {
    const { graph } = stepOf(this);
    const repartition = { isRepartition: true, ...topic(stepName(name), codecs) };
    if (graph.reads(repartition)) {
      throw invalidArgument("name", name, "a name that no other keyBy of the topology has");
    }
    through([this], "keyBy", stateless.selectKey(callback(selector, "selector"))).to(repartition);
    return new StreamBuilder(
      graph.add([], { kind: "source", label: "source", source: repartition, time: {} }),
    );
  }

  aggregate(name: unknown, options: unknown): TableBuilder {
    return new TableBuilder(addStep([this], aggregateStep(name, options)));
  }

  count(name: unknown): TableBuilder {
    return this.aggregate(name, COUNT);
  }

  window(windows: unknown): Record<"aggregate" | "count", Callback> {
    const define = windowedSteps(windows);
    const aggregate = (name: unknown, options: unknown): WindowedTableBuilder =>
      new WindowedTableBuilder(addStep([this], define(name, options)));
    return { aggregate, count: (name) => aggregate(name, COUNT) };
  }

  join(other: unknown, joiner: unknown, options: unknown): StreamBuilder {
    return new StreamBuilder(this.#join(other, joinRule(joiner, false), options));
  }

  leftJoin(other: unknown, joiner: unknown, options: unknown): StreamBuilder {
    return new StreamBuilder(this.#join(other, joinRule(joiner, true), options));
  }

  process(name: unknown, options: unknown): StreamBuilder {
    return new StreamBuilder(addStep([this], processStep(name, options)));
  }

  to(output: unknown): void {
    addStep([this], { kind: "sink", label: "to", sink: graphTopic(output) });
  }

  #join(other: unknown, rule: JoinRule, options: unknown): Step {
    const label = joinLabel(rule);
    if (other instanceof StreamBuilder)
      return addStep([this, other], streamJoinStep(rule, options));
    if (other instanceof TableBuilder) {
      if (options !== undefined) {
        throw invalidArgument(
          "options",
          options,
          "none; to join by another key, use keyBy or a global table",
        );
      }
      const table = stepOf(other);
      assert(table.kind === "stateful", "a table has a store");
      return addStep([this, other], {
        kind: "lookup",
        label,
        needsOrder: true,
        table,
        operator: (task, step) => streamTableJoin(task.store(table), rule, task.history(step)),
      });
    }
    if (!(other instanceof GlobalTableBuilder)) {
      throw invalidArgument("other", other, "a stream, table or global table of this topology");
    }
    if (GRAPHS.get(other.topology) !== stepOf(this).graph) throw foreignInput(label);
    const keyOf: Mapper = globalJoinOptions(options ?? {}).key ?? ((_, { key }) => key);
    return addStep([this], {
      kind: "stateless",
      label,
      global: other.topic,
      operator: (task) => globalJoin(task.global(other.topic), keyOf, rule),
    });
  }
}

class StoreBuilder {
  readonly name: string;

  constructor(step: StatefulStep) {
    STEPS.set(this, step);
    this.name = step.store.name;
  }
}

export class TableBuilder extends StoreBuilder implements Untyped<Table<unknown, unknown>> {
  toStream(): StreamBuilder {
    return through([this], "toStream", stateless.merge());
  }

  join(other: unknown, joiner: unknown, options: unknown): TableBuilder {
    return this.#join(other, joinRule(joiner, false), options);
  }

  leftJoin(other: unknown, joiner: unknown, options: unknown): TableBuilder {
    return this.#join(other, joinRule(joiner, true), options);
  }

  #join(other: unknown, rule: JoinRule, options: unknown): TableBuilder {
    if (!(other instanceof TableBuilder)) throw invalidArgument("other", other, "a table");
    return new TableBuilder(addStep([this, other], tableJoinStep(rule, options)));
  }
}

class WindowedTableBuilder
  extends StoreBuilder
  implements Untyped<WindowedTable<unknown, unknown>>
{
  toStream(): StreamBuilder {
    return through([this], "toStream", stateless.windowResults("updates"));
  }

  final(): StreamBuilder {
    return through([this], "final", stateless.windowResults("final"));
  }
}

export class GlobalTableBuilder {
  readonly topology: object;
  readonly topic: GraphTopic;

  constructor(topology: object, source: GraphTopic) {
    this.topology = topology;
    this.topic = source;
  }
}
