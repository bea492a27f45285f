/** Turns a topology into the plan that an application or a test driver runs. */

import { invalidArgument } from "../../client/arguments.ts";
import { checkTopicName } from "../../client/topic-name.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { outletId } from "../core/time/stamps.ts";
import type { Plan, PlannedTopic, Subtopology } from "../plan.ts";
import { GRAPHS, type GraphTopic, isSource, STEPS, type Step } from "./graph.ts";
import { KeyPlacement } from "./key-placement.ts";
import { lineageOf } from "./lineage.ts";
import { Naming } from "./naming.ts";
import { holdsResults } from "./quiet-time.ts";
import { type QueryableStore, queryableStore } from "./store-query.ts";
import { TaskProcessor } from "./task-processor.ts";
import { Timing } from "./timing.ts";

export interface QueryablePlan extends Plan {
  /** Takes a table or windowed table of this topology, or its name. Throws INVALID_ARGUMENT. */
  storeOf(table: unknown): QueryableStore;
}

/** Steps that are added to the topology afterwards are not part of the plan. */
export function compile(topology: object, applicationId: string): QueryablePlan {
  const graph = GRAPHS.get(topology);
  if (graph === undefined) throw invalidArgument("topology", topology, "a Topology");
  if (graph.steps.length === 0) {
    const message = "the topology has no input; call its stream() or table() first";
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
  }
  const naming = new Naming(applicationId);
  const timing = new Timing(graph);
  const queryable = new Map<unknown, QueryableStore>();
  const subtopologies = graph.subtopologies().map((steps) => {
    const subtopology = subtopologyOf(steps, naming, timing);
    for (const step of steps) {
      if (step.kind !== "stateful" || !step.store.isQueryable) continue;
      const store = queryableStore(step, subtopology, naming);
      queryable.set(step, store).set(store.name, store);
    }
    return subtopology;
  });
  return {
    subtopologies,
    globalTopics: [...new Set(graph.globals.map(({ name }) => name))],
    lineage: lineageOf(graph.steps, naming, timing),
    storeOf(table) {
      const store = queryable.get(STEPS.get(table as object) ?? table);
      if (store !== undefined) return store;
      throw invalidArgument("table", table, "a table or an aggregate of this topology");
    },
  };
}

function subtopologyOf(steps: readonly Step[], naming: Naming, timing: Timing): Subtopology {
  const planned = (topics: readonly GraphTopic[]): PlannedTopic[] =>
    [...new Map(topics.map((each) => [naming.topic(each), each.isRepartition === true]))].map(
      ([topic, isRepartition]) => ({ topic, isRepartition }),
    );
  const sources = planned(steps.flatMap((step) => step.source ?? []));
  const stores = [
    ...steps.flatMap(({ store }) => store?.name ?? []),
    ...timing.sinkStores(steps),
  ].map((name) => ({ name, changelogTopic: naming.changelog({ name }) }));
  const placement = new KeyPlacement(steps);
  for (const { topic } of sources) checkTopicName(topic);
  for (const { changelogTopic } of stores) checkTopicName(changelogTopic);
  return {
    sources,
    sinks: planned(steps.flatMap((step) => step.sink ?? [])),
    stores,
    isLinked: timing.linkedSources(steps[0]!).length > 0,
    holdsResults: steps.some(holdsResults),
    outputs: timing.outputsOf(steps).map(outletId),
    writers: new Map(
      steps
        .filter(isSource)
        .filter((step) => timing.writerOf(step) && timing.isOrdered(step))
        .map((step) => [naming.topic(step.source), naming.topic(timing.writerOf(step)!.keyTopic)]),
    ),
    wakingTopics: timing.wakingSources(steps).map((step) => naming.topic(step.source)),
    upstreamTopics: timing.upstreamSources(steps).map((step) => naming.topic(step.source)),
    partitionOf: (key, count) => placement.partitionOf(key, count),
    createProcessor: (options) => new TaskProcessor(steps, naming, timing, options, placement),
  };
}
