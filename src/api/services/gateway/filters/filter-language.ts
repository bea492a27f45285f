/**
 * The CEL that filters are written in. Its library answers "no" where a filter is probably mistaken,
 * and a search would then miss records without a word. Here such a filter fails on the record.
 */
import { type ASTNode, Environment, type ParseResult } from "@marcbachmann/cel-js";
import type * as Re2 from "re2js";
import { loadPackage } from "../../../../adapters/system/load-package.ts";

const JSON_ESCAPE = /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])/g;

const ENVIRONMENT: Environment = new Environment({ homogeneousAggregateLiterals: false })
  .registerVariable("key", "dyn")
  .registerVariable("value", "dyn")
  .registerVariable("text", "string")
  .registerVariable("headers", "map<string, dyn>")
  .registerVariable("partition", "int")
  .registerVariable("offset", "int")
  .registerVariable("timestamp", "int")
  .registerOperator("dyn<string> == int", mismatch("a number", "int"))
  .registerOperator("dyn<string> == double", mismatch("a number", "double"))
  .registerOperator("dyn<string> == bool", mismatch("true or false", "bool"))
  .registerFunction("string.mentions(string): bool", mentions)
  // These two stand in for `in` and `matches`, which the library does not let us replace.
  .registerOperator("V <= list<V>", (key: unknown, value: unknown) => isListed({ key, value }))
  .registerFunction("string.re2find(string): bool", re2Find);

const isListed: ParseResult = ENVIRONMENT.parse("value.exists(item, item == key)");

/** Throws if the expression is invalid or cannot be true or false. */
export function parseFilter(expression: string): ParseResult {
  const { error, type, valid } = ENVIRONMENT.check(expression);
  if (!valid) throw new Error(error?.message);
  if (type !== "bool" && type !== "dyn") {
    throw new Error(`its type is ${type}; expected a condition such as value.total > 100`);
  }
  return ENVIRONMENT.parse(nodesOf(ENVIRONMENT.parse(expression).ast).reduce(standIn, expression));
}

/** The nodes of a syntax tree, each before its operands. */
function nodesOf(tree: unknown): readonly ASTNode[] {
  if (Array.isArray(tree)) return tree.flatMap(nodesOf);
  if (typeof tree !== "object" || tree === null || !("op" in tree)) return [];
  return [tree as ASTNode, ...nodesOf((tree as ASTNode).args)];
}

/** A stand-in is as long as its original, so the positions of all nodes stay valid. */
function standIn(source: string, { args, op }: ASTNode): string {
  const replaced = (after: ASTNode, original: string, by: string): string =>
    source.slice(0, after.range.end) + source.slice(after.range.end).replace(original, by);
  if (op === "in" && args[1].op === "list") return replaced(args[0], "in", "<=");
  if (op === "rcall" && args[0] === "matches") return replaced(args[1], "matches", "re2find");
  return source;
}

function mismatch(other: string, conversion: string): () => never {
  return () => {
    throw new Error(`it compares text with ${other}; use quotes, or ${conversion}() on the text`);
  };
}

function mentions(text: string, words: string): boolean {
  const fold = (each: string): string => each.normalize().toLowerCase();
  const has = (each: string): boolean => fold(each).includes(fold(words));
  if (has(text)) return true;
  return text.includes("\\") && has(text.replace(JSON_ESCAPE, (code) => JSON.parse(`"${code}"`)));
}

const patterns = new Map<string, Re2.RE2JS>();
const PATTERNS_COUNT = 100;

/** CEL specifies RE2's syntax, and the library would use JavaScript's. */
function re2Find(text: string, pattern: string): boolean {
  if (patterns.size > PATTERNS_COUNT) patterns.clear();
  const compiled = patterns.get(pattern) ?? loadPackage<typeof Re2>("re2js").RE2JS.compile(pattern);
  patterns.set(pattern, compiled);
  return compiled.test(text);
}
