/** Compiles and evaluates record filters, which are CEL expressions. A broker runs them in its filter thread. */
import { Environment } from "@marcbachmann/cel-js";
import { parse, parseNumberAndBigInt } from "lossless-json";
import type { FilterInput, Verdict } from "./search.ts";

/** A reason can quote a part of the record. */
const REASON_LENGTH = 200;

const ENVIRONMENT = new Environment({ homogeneousAggregateLiterals: false })
  .registerVariable("key", "dyn")
  .registerVariable("value", "dyn")
  .registerVariable("text", "string")
  .registerVariable("headers", "map<string, dyn>")
  .registerVariable("partition", "int")
  .registerVariable("offset", "int")
  .registerVariable("timestamp", "int");

/**
 * Throws if the expression is invalid or cannot be true or false. A record for which the evaluation
 * fails, such as one without a field that the expression reads, gets the reason.
 */
export function compileFilter(expression: string): (record: FilterInput) => Verdict {
  const { error, type, valid } = ENVIRONMENT.check(expression);
  if (!valid) throw new Error(error?.message);
  if (type !== "bool" && type !== "dyn") {
    throw new Error(`its type is ${type}; expected a condition such as value.total > 100`);
  }
  const evaluate = ENVIRONMENT.parse(expression);
  const readsValue = expression.includes("value");
  return ({ headers, key, offset, partition, timestamp, value }) => {
    try {
      const variables = {
        key,
        value: readsValue ? jsonOrText(value) : null,
        text: value ?? "",
        headers: new Map(headers),
        partition: BigInt(partition),
        offset: BigInt(offset),
        timestamp: BigInt(timestamp),
      };
      const result: unknown = evaluate(variables);
      return typeof result === "boolean" ? result : "the filter gave neither true nor false";
    } catch (thrown) {
      const { message, summary = message } = thrown as Error & { summary?: string };
      return `the filter failed: ${summary.slice(0, REASON_LENGTH)}`;
    }
  };
}

/** Integers become CEL's 64-bit `int`, so large ids compare exactly. */
function jsonOrText(text: string | null): unknown {
  if (text === null) return null;
  try {
    return parse(text, null, parseNumberAndBigInt);
  } catch {
    return text;
  }
}
