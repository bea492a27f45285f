/** Compiles and evaluates record filters, which are CEL expressions. A broker runs them in its filter thread. */
import type { ASTNode } from "@marcbachmann/cel-js";
import { parseFilter, pathsOfHas } from "./filter-language.ts";
import { partsReadBy, textOf, withOnly } from "./filter-reads.ts";
import { filterValue } from "./filter-value.ts";
import type { FilterInput, Verdict } from "./search.ts";

/** A reason can quote a part of the record. */
const REASON_LENGTH = 200;

export interface Filter {
  (record: FilterInput): Verdict;
  /** The members of `value` that it reads. Undefined if it reads the value in another way too. */
  readonly members: readonly string[] | undefined;
}

/**
 * Throws if the expression is invalid or cannot be true or false. A record for which the evaluation
 * fails, such as one without a field that the expression reads, gets the reason.
 */
export function compileFilter(expression: string): Filter {
  const evaluate = parseFilter(expression);
  const reads = partsReadBy(expression);
  const [parses, readsNumbers] = [/value/, /partition|offset|timestamp/].map((names) =>
    names.test(expression),
  );
  const uses = membersReadBy(evaluate.ast);
  const members = uses.includes(undefined) ? undefined : [...new Set(uses as string[])];
  const paths = pathsOfHas(evaluate);
  const test = ({ headers, key, offset, partition, timestamp, value }: FilterInput): Verdict => {
    try {
      const text = reads.value ? textOf(value) : null;
      const json = parses ? withOnly(members, text) : null;
      const variables = {
        key: reads.key && textOf(key),
        value: json === null ? null : filterValue(json),
        text: text ?? "",
        headers: reads.headers && new Map(headers.map(([name, each]) => [name, textOf(each)])),
        partition: readsNumbers && BigInt(partition),
        offset: readsNumbers && BigInt(offset),
        timestamp: readsNumbers && BigInt(timestamp),
      };
      const result: unknown = evaluate(variables);
      // `has` finds no field in text, which may be JSON with a flaw such as NaN.
      if (result === false && paths.some((path) => isTextAt(variables.value, path)))
        return "the filter looks for a field in text";
      return typeof result === "boolean" ? result : "the filter gave neither true nor false";
    } catch (thrown) {
      const { message, summary = message } = thrown as Error & { summary?: string };
      return `the filter failed: ${summary.slice(0, REASON_LENGTH)}`;
    }
  };
  return Object.assign(test, { members });
}

function isTextAt(value: unknown, path: readonly string[]): boolean {
  const part = path.reduce((each, name) => (each as Record<string, unknown> | null)?.[name], value);
  return typeof part === "string";
}

/** The `name` of each `value.name` in a syntax tree, and undefined for each other use of `value` or `text`. */
function membersReadBy(tree: unknown): readonly (string | undefined)[] {
  if (Array.isArray(tree)) return tree.flatMap(membersReadBy);
  if (typeof tree !== "object" || tree === null || !("op" in tree)) return [];
  const isValue = ({ args, op }: ASTNode): boolean => op === "id" && args === "value";
  const node = tree as ASTNode;
  if (isValue(node) || (node.op === "id" && node.args === "text")) return [undefined];
  return node.op === "." && isValue(node.args[0]) ? [node.args[1]] : membersReadBy(node.args);
}
