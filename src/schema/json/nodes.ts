/** Operations on the nodes of a JSON Schema. */
import type { Keywords, Node } from "./model.ts";
import { matches } from "./patterns.ts";

const ALL_TYPES = ["null", "boolean", "number", "string", "array", "object"];
/** The meaning of a keyword depends on the others of its group. */
const GROUPS = [
  ["prefixItems", "items"],
  ["patternProperties", "additionalProperties"],
  ["if", "then", "else"],
  ["contains", "minContains", "maxContains"],
];

export function typesOf(node: Node): readonly string[] {
  if (typeof node === "boolean") return node ? ALL_TYPES : [];
  return node.type ?? (node.$ref === undefined ? ALL_TYPES : typesOf(node.$ref()));
}

export function isUnconstrained(node: Node): boolean {
  return typeof node === "boolean" ? node : Object.keys(node).every((key) => key === "default");
}

export function without(node: Keywords, ...keys: readonly string[]): Keywords {
  return Object.fromEntries(Object.entries(node).filter(([key]) => !keys.includes(key)));
}

export function ownOf<Value>(
  map: Readonly<Record<string, Value>> | undefined,
  key: string,
): Value | undefined {
  return map !== undefined && Object.hasOwn(map, key) ? map[key] : undefined;
}

/** All the schemas that a property's value must satisfy. */
export function schemasOfProperty(node: Keywords, name: string): Node[] {
  const matching = Object.entries(node.patternProperties ?? {}).filter(([pattern]) =>
    matches(pattern, name),
  );
  const schemas = [ownOf(node.properties, name) ?? [], matching.map(([, each]) => each)].flat();
  return schemas.length > 0 ? schemas : [node.additionalProperties ?? true];
}

/** A schema that accepts at least the values that both accept. */
export function conjunction(a: Node, b: Node): Node {
  if (a === false || b === false) return false;
  if (a === true || isUnconstrained(a)) return b;
  if (b === true || isUnconstrained(b)) return a;
  if (a.$ref !== undefined) return conjunction(conjunction(a.$ref(), without(a, "$ref")), b);
  if (b.$ref !== undefined) return conjunction(a, conjunction(b.$ref(), without(b, "$ref")));
  const replaced = GROUPS.filter((group) => group.some((key) => key in b)).flat();
  const merged: Record<string, unknown> = { ...without(a, ...replaced), ...b };
  if (a.required && b.required) merged["required"] = [...new Set([...a.required, ...b.required])];
  if (a.allOf && b.allOf) merged["allOf"] = [...a.allOf, ...b.allOf];
  if (a.properties && b.properties) {
    const both = Object.entries(b.properties).map(([name, node]) => {
      const other = ownOf(a.properties, name);
      return [name, other === undefined ? node : { allOf: [other, node] }];
    });
    merged["properties"] = { ...a.properties, ...Object.fromEntries(both) };
  }
  return merged;
}

/** Deep equality that follows references. */
export function isSame(
  a: unknown,
  b: unknown,
  assumed = new Map<unknown, Set<unknown>>(),
): boolean {
  if (a === b) return true;
  if (typeof a === "function" && typeof b === "function") {
    const others = assumed.get(a) ?? new Set();
    if (others.has(b)) return true;
    assumed.set(a, others.add(b));
    return isSame(a(), b(), assumed);
  }
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  const entries = Object.entries(a);
  return (
    Array.isArray(a) === Array.isArray(b) &&
    entries.length === Object.keys(b).length &&
    entries.every(([key, value]) => isSame(value, ownOf(b as Keywords, key), assumed))
  );
}
