/** Puts mutants into the functions that they change, so that a running process can switch them on. */
import { parseSync, type Span, Visitor } from "oxc-parser";
import { applyMutant, type Mutant } from "./mutant.ts";

export interface SwitchedSource {
  /** Each changed function starts with `if (MUTANT === "name") { the changed body; return; }`. */
  readonly contents: string;
  /** The mutants outside any function body, such as those of a constant. They have no switch. */
  readonly outside: readonly Mutant[];
}

export function withSwitches(source: string, mutants: readonly Mutant[]): SwitchedSource {
  const bodies = functionBodies(source);
  const outside: Mutant[] = [];
  const switches: { readonly at: number; readonly text: string }[] = [];
  for (const mutant of mutants) {
    const mutated = applyMutant(source, mutant);
    const at = source.indexOf(mutant.find);
    const body = bodies.findLast(({ start, end }) => start < at && at + mutant.find.length < end);
    if (body === undefined) {
      outside.push(mutant);
      continue;
    }
    const changed = mutated.slice(body.start, body.end + mutated.length - source.length);
    const text = `if (MUTANT === "${mutant.name}") { ${changed} return; }`;
    switches.push({ at: body.start + 1, text });
  }
  const contents = switches
    .sort((left, right) => right.at - left.at)
    .reduce((code, { at, text }) => code.slice(0, at) + text + code.slice(at), source);
  return { contents, outside };
}

/** The bodies with braces. An outer one comes before those inside it. */
function functionBodies(source: string): readonly Span[] {
  const bodies: Span[] = [];
  const add = ({ body }: { readonly body: (Span & { readonly type: string }) | null }): void => {
    if (body?.type === "BlockStatement") bodies.push(body);
  };
  new Visitor({
    ArrowFunctionExpression: add,
    FunctionDeclaration: add,
    FunctionExpression: add,
  }).visit(parseSync("source.ts", source).program);
  return bodies;
}
