import { invalidArgument } from "../../client/arguments.ts";
import { optional } from "../../client/shapes.ts";
import type { Topic } from "../codecs.ts";
import { GRAPHS, Graph, type GraphTopic, type SourceTime, type Step } from "../processor/graph.ts";
import { callback, duration, exactly, graphTopic } from "./arguments.ts";
import { GlobalTableBuilder, StreamBuilder, TableBuilder } from "./builders.ts";
import { mermaid } from "./mermaid.ts";
import { tableStep } from "./stateful-steps.ts";
import type {
  GlobalTableSource,
  SourceOptions,
  SourcePartitioner,
  Stream,
  Table,
} from "./types.ts";

const sourceOptions = exactly<SourceTime>("options", {
  timestamp: optional(callback),
  maxAheadMs: optional(duration),
  maxBehindMs: optional(duration),
  partitioner: optional((value, field) => {
    if (value === "murmur2" || value === "crc32" || typeof value === "function")
      return value as SourcePartitioner;
    throw invalidArgument(field, value, '"murmur2", "crc32" or a function');
  }),
});

/** Describes what an application computes. `Streams` runs it on a cluster, and `TestDriver` without. */
export class Topology {
  readonly #graph = new Graph();

  constructor() {
    GRAPHS.set(this, this.#graph);
  }

  stream<Key, Value>(
    topic: Topic<Key, Value>,
    options: NoInfer<SourceOptions<Key, Value>> = {},
  ): Stream<Key, Value> {
    return new StreamBuilder(this.#source(graphTopic(topic), options)) as unknown as Stream<
      Key,
      Value
    >;
  }

  /** The latest value of each key, in a store with the topic's name. A tombstone deletes its key. */
  table<Key, Value>(
    topic: Topic<Key, Value>,
    options: NoInfer<SourceOptions<Key, Value | null>> = {},
  ): Table<Key, NonNullable<Value>> {
    const source = graphTopic(topic);
    const step = this.#graph.add([this.#source(source, options)], tableStep(source));
    return new TableBuilder(step) as unknown as Table<Key, NonNullable<Value>>;
  }

  /** Joins with it need no co-partitioning, but use the row of the moment, whatever its timestamp. */
  globalTable<Key, Value>(topic: Topic<Key, Value>): GlobalTableSource<Key, Value> {
    const source = graphTopic(topic);
    this.#graph.globals.push(source);
    return new GlobalTableBuilder(this, source) as GlobalTableSource<Key, Value>;
  }

  /** Returns a Mermaid flowchart of the topics, steps and stores. */
  describe(): string {
    return mermaid(this.#graph);
  }

  #source(source: GraphTopic, options: unknown): Step {
    if (this.#graph.reads(source)) {
      const allowed = "a topic that the topology does not read yet; reuse its stream or table";
      throw invalidArgument("topic", source.name, allowed);
    }
    return this.#graph.add([], {
      kind: "source",
      label: "source",
      source,
      time: sourceOptions(options),
    });
  }
}
