/** Does the work that `SchemaWorker` hands out. */
import { SCHEMA_LIMITS } from "../core/model/schema-limits.ts";
import { SchemaError } from "../core/model/schema-types.ts";
import { canRead, parseForDecoding } from "./formats.ts";
import type { Outcome, SchemaJob } from "./jobs.ts";
import { SchemaCache } from "./schema-cache.ts";

const cache = new SchemaCache(SCHEMA_LIMITS.workerCachedSchemas, SCHEMA_LIMITS.workerCachedBytes);

function run(job: SchemaJob): unknown {
  const schema =
    job.kind === "decode"
      ? parseForDecoding(job.source, (source) => cache.parse(source))
      : cache.parse(job.source);
  switch (job.kind) {
    case "describe":
      return schema.describe(job.options);
    case "inline":
      return schema.inlined();
    case "canRead":
      return canRead(schema, cache.parse(job.writer), job.options);
    case "decode":
      return firstOutcomes(job.payloads, (payload) => schema.decodeJson(payload));
    case "encode":
      // The copy keeps Buffer's shared pool out of the message.
      return firstOutcomes(
        job.texts,
        (text) => new Uint8Array(schema.encodeJson(text, job.options)),
      );
  }
}

/** A value can be far larger than its input, so the answer may cover only the first inputs. */
function firstOutcomes<Input, Value extends { readonly length: number }>(
  inputs: readonly Input[],
  work: (input: Input) => Value,
): Outcome<Value>[] {
  const outcomes: Outcome<Value>[] = [];
  let bytes = 0;
  for (const input of inputs) {
    const outcome = outcomeOf(() => {
      const value = work(input);
      const { valueBytes } = SCHEMA_LIMITS;
      if (value.length <= valueBytes) return value;
      throw new SchemaError("TOO_LARGE", `the value would have more than ${valueBytes} bytes`);
    });
    outcomes.push(outcome);
    bytes += "value" in outcome ? outcome.value.length : outcome.error.message.length;
    if (bytes >= SCHEMA_LIMITS.answerBytes) break;
  }
  return outcomes;
}

function outcomeOf<Value>(work: () => Value): Outcome<Value> {
  try {
    return { value: work() };
  } catch (thrown) {
    if (!(thrown instanceof SchemaError)) throw thrown;
    return { error: { kind: thrown.kind, message: thrown.message, path: thrown.path } };
  }
}

export function runJob(job: SchemaJob): Outcome<unknown> {
  return outcomeOf(() => run(job));
}
