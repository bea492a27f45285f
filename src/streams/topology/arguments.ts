/** Checks the arguments of a topology's methods, and erases their types for the graph. */
import { checkObject, invalidArgument, isPromiseLike } from "../../client/arguments.ts";
import { type Fields, integer, object, type Shape } from "../../client/shapes.ts";
import { TOPIC_NAME, TOPIC_NAME_ALLOWED } from "../../client/topic-name.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type Codec, checkCodec, checkFunction, checkTopic } from "../codecs.ts";
import {
  type GraphNode,
  type GraphTopic,
  STEPS,
  type Step,
  type StepDefinition,
} from "../processor/graph.ts";

export type Callback = (first?: unknown, second?: unknown, third?: unknown) => unknown;

export const duration: Shape<number> = integer(0, Number.MAX_SAFE_INTEGER);
export const positiveDuration: Shape<number> = integer(1, Number.MAX_SAFE_INTEGER);

export const codec: Shape<Codec<unknown>> = (value, field) => {
  checkCodec(field, value);
  return value as Codec<unknown>;
};

/** Refuses a promise as the result, which would pass every filter and be written as `{}`. */
export const callback: Shape<Callback> = (value, field) => {
  checkFunction(field, value);
  const refusal = (): OttlaError =>
    new OttlaError("INVALID_ARGUMENT", `${field} returns a promise; only mapAsync waits for one`, {
      field,
    });
  if (Object.prototype.toString.call(value) === "[object AsyncFunction]") throw refusal();
  return (first, second, third) => {
    const result = (value as Callback)(first, second, third);
    if (!isPromiseLike(result)) return result;
    result.then(undefined, () => undefined);
    throw refusal();
  };
};

export function stepName(name: unknown): string {
  if (typeof name === "string" && TOPIC_NAME.test(name)) return name;
  throw invalidArgument("name", name, TOPIC_NAME_ALLOWED);
}

export function graphTopic(topic: unknown): GraphTopic {
  checkTopic("topic", topic);
  return topic as GraphTopic;
}

/** Refuses unknown keys, because a misspelled `graceMs` would silently change the results. */
export function exactly<Value>(call: string, fields: Fields<Value>): (given: unknown) => Value {
  const parse = object(fields);
  const known = Object.keys(fields).join(", ");
  return (given) => {
    checkObject(call, given, `an object with ${known}`);
    const field = Object.keys(given as object).find((key) => !Object.hasOwn(fields, key));
    if (field === undefined) return parse(given, "options");
    throw invalidArgument(`a key of ${call}`, field, `one of ${known}`);
  };
}

export function stepOf(handle: object): Step {
  return STEPS.get(handle)!;
}

/** Adds a step that reads from the given streams or tables. */
export function addStep<Definition extends StepDefinition>(
  from: readonly object[],
  definition: Definition,
): NoInfer<Definition> & GraphNode {
  const inputs = from.map(stepOf);
  const { graph } = inputs[0]!;
  if (inputs.some((input) => input.graph !== graph)) throw foreignInput(definition.label);
  return graph.add(inputs, definition);
}

export function foreignInput(call: string): OttlaError {
  const message = `the two sides of ${call}() belong to different topologies`;
  return new OttlaError("INVALID_ARGUMENT", message, { field: "other" });
}
