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
  .registerFunction("string.mentions(string): bool", mentions)
  // It stands in for `matches`, which the library does not let us replace.
  .registerFunction("string.re2find(string): bool", re2Find);

/** What the library's type check adds to the node of an operator. */
interface Checked {
  handle: (left: unknown, right: unknown, ...rest: unknown[]) => unknown;
}

/** Throws if the expression is invalid or cannot be true or false. */
export function parseFilter(expression: string): ParseResult {
  const { error, type, valid } = ENVIRONMENT.check(expression);
  if (!valid) throw new Error(error?.message);
  if (type !== "bool" && type !== "dyn") {
    throw new Error(`its type is ${type}; expected a condition such as value.total > 100`);
  }
  const filter = ENVIRONMENT.parse(
    nodesOf(ENVIRONMENT.parse(expression).ast).reduce(withRe2, expression),
  );
  filter.check();
  for (const node of nodesOf(filter.ast)) {
    checkPattern(node);
    if (["==", "!=", "in"].includes(node.op)) refuseMixedTypes(node as ASTNode & Checked);
  }
  return filter;
}

/** The names that lead from `value` to each object in which `has` looks for a field. */
export function pathsOfHas({ ast }: ParseResult): readonly (readonly string[])[] {
  const namesOf = ({ args, op }: ASTNode): readonly string[] =>
    op === "." ? [...namesOf(args[0]), args[1]] : [String(args)];
  return nodesOf(ast)
    .flatMap(({ args, op }) => (op === "call" && args[0] === "has" ? args[1].map(namesOf) : []))
    .flatMap((names) => (names[0] === "value" ? [names.slice(1, -1)] : []));
}

/** The nodes of a syntax tree, each before its operands. */
function nodesOf(tree: unknown): readonly ASTNode[] {
  if (Array.isArray(tree)) return tree.flatMap(nodesOf);
  if (typeof tree !== "object" || tree === null || !("op" in tree)) return [];
  return [tree as ASTNode, ...nodesOf((tree as ASTNode).args)];
}

/** Both names have the same length, so the positions of all nodes stay valid. */
function withRe2(source: string, { args, op }: ASTNode): string {
  if (op !== "rcall" || args[0] !== "matches") return source;
  const { end } = args[1].range;
  return source.slice(0, end) + source.slice(end).replace("matches", "re2find");
}

/** Throws if a pattern is written out and invalid, because the filter would fail on every record. */
function checkPattern({ args, op }: ASTNode): void {
  const pattern = op === "rcall" && args[0] === "re2find" ? args[2][0] : undefined;
  if (pattern?.op === "value") re2Find("", String(pattern.args));
}

/** Two values that differ in their type are not known to be unequal: "42" may stand for 42. */
function refuseMixedTypes(node: ASTNode & Checked): void {
  const { handle, op } = node;
  node.handle = (left, right, ...rest) => {
    const result = handle(left, right, ...rest);
    if (result !== (op === "!=")) return result;
    if (op !== "in") checkTypes(left, right);
    else
      for (const item of Array.isArray(right) ? right : entriesOf(right).keys())
        checkTypes(left, item);
    return result;
  };
}

/** Null goes with every type. Lists and maps are compared by their parts. */
function checkTypes(left: unknown, right: unknown): void {
  const [one, other] = [kindOf(left), kindOf(right)];
  if (one === undefined || other === undefined) return;
  if (one !== other) {
    throw new Error(
      `it compares ${one} with ${other}; convert one side, as with int() or string()`,
    );
  }
  if (typeof left !== "object") return;
  const parts = entriesOf(right);
  for (const [name, part] of entriesOf(left)) checkTypes(part, parts.get(name));
}

/** Undefined for null, and for the types that no record has. */
function kindOf(value: unknown): string | undefined {
  if (typeof value === "string") return "text";
  if (typeof value === "number" || typeof value === "bigint") return "a number";
  if (typeof value === "boolean") return "true or false";
  if (Array.isArray(value)) return "a list";
  if (typeof value !== "object" || value === null) return undefined;
  const isPlain = [Object.prototype, null].includes(Object.getPrototypeOf(value));
  return isPlain || value instanceof Map ? "an object" : undefined;
}

function entriesOf(parts: unknown): ReadonlyMap<unknown, unknown> {
  return parts instanceof Map ? parts : new Map(Object.entries(parts as object));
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
