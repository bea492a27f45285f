/** Settings with units, such as `retention.ms=7d`. They are stored as plain numbers, the only form that Kafka's requests take. */

import { EXPECTED, measureOf, parseQuantity } from "../base/quantities.ts";
import { type ConfigScope, configKeys } from "./definitions.ts";
import { quoteValue } from "./secrets.ts";

const PLAIN = /^\s*[+-]?\d+\s*$/;
/** No quantity is longer, and the parser's cost grows with the square of the length. */
const MOST_CHARACTERS = 100;

function needsParsing(scope: ConfigScope, key: string, value: string): boolean {
  const type = configKeys(scope).get(key)?.type;
  return (type === "int" || type === "long") && measureOf(key) !== "count" && !PLAIN.test(value);
}

/** The value without its unit. One that cannot be read is returned as it is, for validation to refuse. */
export function plainValue(scope: ConfigScope, key: string, value: string): string {
  if (!needsParsing(scope, key, value) || value.length > MOST_CHARACTERS) return value;
  return String(parseQuantity(value, measureOf(key)) ?? value);
}

/** Why a duration or a size cannot be read. Undefined for any other value. */
export function unitProblem(scope: ConfigScope, key: string, value: string): string | undefined {
  if (!needsParsing(scope, key, plainValue(scope, key, value))) return undefined;
  return `${key} is ${quoteValue(value, MOST_CHARACTERS)}; expected ${EXPECTED[measureOf(key)]}`;
}
