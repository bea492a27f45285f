/** Draws a topology. Names have only the characters of topic names, so they need no escaping. */
import type { Graph, GraphTopic, Step } from "../processor/graph.ts";

export function mermaid(graph: Graph): string {
  const topics = new Map<string, string>();
  const topicId = ({ name, isRepartition }: GraphTopic): string => {
    const label = isRepartition ? `${name} (repartition)` : name;
    if (!topics.has(label)) topics.set(label, `topic${topics.size}`);
    return topics.get(label)!;
  };
  const idOf = (step: Step): string => {
    const topic = step.source ?? step.sink;
    return topic === undefined ? `step${step.id}` : topicId(topic);
  };
  const edges = graph.steps.flatMap((step) => [
    ...step.inputs.map((input) => `${idOf(input)} --> ${idOf(step)}`),
    ...(step.global ? [`${topicId(step.global)} -. global .-> ${idOf(step)}`] : []),
  ]);
  const steps = graph.steps
    .filter((step) => step.operator !== undefined)
    .map(
      (step) =>
        idOf(step) + (step.store ? `[("${step.label}: ${step.store.name}")]` : `("${step.label}")`),
    );
  const boxes = [...topics].map(([label, id]) => `${id}[["${label}"]]`);
  return ["flowchart TB", ...boxes, ...steps, ...edges].join("\n  ");
}
