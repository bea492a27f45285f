/** Decides whether a reader's schema accepts every value that a writer's does. If unsure, it says no. */
import { Report } from "../format.ts";
import { listed, printJson } from "../json-text.ts";
import type { JsonSchema, Keywords, Node } from "./model.ts";
import {
  conjunction,
  isSame,
  isUnconstrained,
  ownOf,
  schemasOfProperty,
  typesOf,
  without,
} from "./nodes.ts";
import { validatorOf } from "./validator.ts";

const COUNTS = { string: "Length", array: "Items", object: "Properties" } as const;
/** Keywords that are compared only for equality. Each group is read together. */
const OPAQUE = [
  ["if", "then", "else"],
  ["contains", "minContains", "maxContains"],
  ["propertyNames"],
  ["dependentSchemas"],
  ["unevaluatedItems"],
  ["unevaluatedProperties"],
];

export function compareJsonSchema(reader: JsonSchema, writer: JsonSchema, report: Report): void {
  new Comparison(report, new Map()).compare(reader.root, writer.root, "#");
}

class Comparison {
  readonly #report: Report;
  /** The pairs that are being compared. Assuming that they are compatible ends a recursion. */
  readonly #open: Map<Node, Set<Node>>;

  constructor(report: Report, open: Map<Node, Set<Node>>) {
    this.#report = report;
    this.#open = open;
  }

  compare(reader: Node, writer: Node, path: string): void {
    if (writer === false || isUnconstrained(reader) || isSame(reader, writer)) return;
    const writers = this.#open.get(reader) ?? new Set();
    if (writers.has(writer)) return;
    this.#open.set(reader, writers.add(writer));
    if (reader === false) this.#narrowed(path, "TYPE_NARROWED", "allows no value here");
    else this.#combine(reader as Keywords, writer === true ? {} : writer, path);
    writers.delete(writer);
  }

  #reads(reader: Node, writer: Node): boolean {
    const trial = new Report(this.#report.options);
    new Comparison(trial, this.#open).compare(reader, writer, "");
    return trial.differences.length === 0;
  }

  /** Takes references, intersections and unions apart. */
  #combine(reader: Keywords, writer: Keywords, path: string): void {
    const union = writer.anyOf === undefined ? "oneOf" : "anyOf";
    if (reader.$ref !== undefined || reader.allOf !== undefined) {
      const parts = [
        reader.$ref?.() ?? true,
        ...(reader.allOf ?? []),
        without(reader, "$ref", "allOf"),
      ];
      for (const part of parts) this.compare(part, writer, path);
    } else if (writer.$ref !== undefined) {
      this.compare(reader, conjunction(writer.$ref(), without(writer, "$ref")), path);
    } else if (writer.allOf !== undefined) {
      if (writer.allOf.some((part) => this.#reads(reader, part))) return;
      this.compare(reader, writer.allOf.reduce(conjunction, without(writer, "allOf")), path);
    } else if (writer[union] !== undefined) {
      const rest = without(writer, union);
      for (const branch of writer[union]) this.compare(reader, conjunction(branch, rest), path);
    } else if (writer.enum !== undefined) {
      this.#values(reader, writer, path);
    } else {
      for (const key of ["anyOf", "oneOf"] as const) {
        if (reader[key] !== undefined) this.#union(reader[key], writer, path);
      }
      this.#keywords(reader, writer, path);
    }
  }

  #union(branches: readonly Node[], writer: Keywords, path: string): void {
    if (branches.some((branch) => this.#reads(branch, writer))) return;
    for (const type of typesOf(writer)) {
      const part = writer.type?.length === 1 ? writer : { ...writer, type: [type] };
      if (part !== writer && branches.some((branch) => this.#reads(branch, part))) continue;
      const alike = branches.filter((branch) => typesOf(branch).includes(type));
      if (alike.length === 1) this.compare(alike[0]!, part, path);
      else this.#narrowed(path, "UNION_NARROWED", `has no alternative for every ${type}`);
    }
  }

  #values(reader: Keywords, writer: Keywords, path: string): void {
    const isSubset = writer.enum!.every((value) => reader.enum?.includes(value));
    if (isSubset && isSame(without(reader, "enum"), without(writer, "enum"))) return;
    const [read, written] = [validatorOf(reader), validatorOf(writer)];
    const lost = writer.enum!.filter(
      (value) => read(value) !== undefined && written(value) === undefined,
    );
    if (lost.length === 0) return;
    this.#narrowed(
      path,
      "ENUM_NARROWED",
      `refuses ${listed(lost.map((value) => printJson(value)))}`,
    );
  }

  #keywords(reader: Keywords, writer: Keywords, path: string): void {
    const readable = typesOf(reader);
    const isRead = (type: string) =>
      readable.includes(type) || (type === "integer" && readable.includes("number"));
    const lost = typesOf(writer).filter((type) => !isRead(type));
    if (lost.length > 0)
      this.#narrowed(path, "TYPE_NARROWED", `refuses the type ${lost.join(", ")}`);
    const types = typesOf(writer).filter(isRead);
    if (reader.enum !== undefined) {
      const finite = types.every((type) => type === "null" || type === "boolean");
      if (finite) this.#values(reader, { ...writer, enum: [null, true, false] }, path);
      else this.#narrowed(path, "ENUM_ADDED", "allows only listed values");
    }
    if (reader.not !== undefined && !this.#reads(writer.not ?? false, reader.not)) {
      this.#narrowed(path, "NOT_EXTENDED", 'excludes more with "not"');
    }
    for (const group of OPAQUE) {
      if (reader[group[0]!] === undefined || group.every((key) => isSame(reader[key], writer[key])))
        continue;
      this.#narrowed(path, "KEYWORD_CHANGED", `has a different "${group[0]}"`);
    }
    for (const [type, unit] of Object.entries(COUNTS)) {
      if (!types.includes(type)) continue;
      this.#bound(reader, writer, `min${unit}`, path);
      this.#bound(reader, writer, `max${unit}`, path);
    }
    if (types.includes("number") || types.includes("integer")) this.#numbers(reader, writer, path);
    if (
      types.includes("string") &&
      reader["pattern"] !== undefined &&
      reader["pattern"] !== writer["pattern"]
    ) {
      this.#narrowed(path, "PATTERN_CHANGED", `requires the pattern ${reader["pattern"]}`);
    }
    if (types.includes("array")) this.#arrays(reader, writer, path);
    if (types.includes("object")) this.#objects(reader, writer, path);
  }

  /** The writer must have the same bound or a tighter one, under `key` or `alternative`. */
  #bound(
    reader: Keywords,
    writer: Keywords,
    key: string,
    path: string,
    alternative?: string,
  ): void {
    const limit = reader[key] as number | undefined;
    if (limit === undefined || (limit === 0 && /^min[A-Z]/.test(key))) return;
    const margin = (name: string) =>
      ((writer[name] as number) - limit) * (/min/i.test(key) ? 1 : -1);
    if (margin(key) >= 0) return;
    if (
      alternative !== undefined &&
      (key.startsWith("exclusive") ? margin(alternative) > 0 : margin(alternative) >= 0)
    )
      return;
    this.#narrowed(path, "BOUND_TIGHTENED", `has "${key}": ${limit}`);
  }

  #numbers(reader: Keywords, writer: Keywords, path: string): void {
    for (const [inclusive, exclusive] of [
      ["minimum", "exclusiveMinimum"],
      ["maximum", "exclusiveMaximum"],
    ] as const) {
      this.#bound(reader, writer, inclusive, path, exclusive);
      this.#bound(reader, writer, exclusive, path, inclusive);
    }
    const step = reader["multipleOf"] as number | undefined;
    const written =
      (writer["multipleOf"] as number | undefined) ??
      (typesOf(writer).includes("number") ? Number.NaN : 1);
    if (step !== undefined && !Number.isInteger(Number((written / step).toPrecision(12)))) {
      this.#narrowed(path, "MULTIPLE_OF_CHANGED", `requires a multiple of ${step}`);
    }
  }

  #arrays(reader: Keywords, writer: Keywords, path: string): void {
    if (reader["uniqueItems"] === true && writer["uniqueItems"] !== true) {
      this.#narrowed(path, "UNIQUE_ITEMS_ADDED", "requires unique items");
    }
    const fixed = Math.max(reader.prefixItems?.length ?? 0, writer.prefixItems?.length ?? 0);
    for (let index = 0; index <= fixed; index++) {
      const item = (node: Keywords): Node => node.prefixItems?.[index] ?? node.items ?? true;
      this.compare(item(reader), item(writer), `${path}/items${index < fixed ? `/${index}` : ""}`);
    }
  }

  #objects(reader: Keywords, writer: Keywords, path: string): void {
    const report = this.#report;
    for (const name of new Set(Object.keys({ ...reader.properties, ...writer.properties }))) {
      this.#property(reader, writer, name, `${path}/properties/${name}`);
    }
    const written = new Set(writer.required);
    for (const name of reader.required ?? []) {
      if (
        written.has(name) ||
        (ownOf(reader.properties, name) as Keywords)?.["default"] !== undefined
      )
        continue;
      report.add(
        `${path}/properties/${name}`,
        "REQUIRED_PROPERTY_ADDED",
        `${report.reader} requires the property, but ${report.writer} does not`,
        'Take it out of "required", or give it a "default"',
        'Keep it in "required"',
      );
    }
    for (const [name, needed] of Object.entries(reader.dependentRequired ?? {})) {
      const given = ownOf(writer.dependentRequired, name) ?? [];
      const added = needed.filter((each) => !given.includes(each) && !written.has(each));
      if (added.length > 0)
        this.#narrowed(path, "DEPENDENCY_ADDED", `requires ${listed(added)} with ${name}`);
    }
    this.#otherProperties(reader, writer, path);
  }

  #property(reader: Keywords, writer: Keywords, name: string, path: string): void {
    const report = this.#report;
    const written = schemasOfProperty(writer, name).reduce(conjunction);
    const lenient = report.options.policy === "LENIENT";
    for (const read of schemasOfProperty(reader, name)) {
      if (ownOf(writer.properties, name) === undefined && isUnconstrained(written)) {
        if (lenient || isUnconstrained(read)) continue;
        report.add(
          path,
          "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
          `only ${report.reader} describes the property, and ${report.writer} allows any value under this name because its object is open`,
          'Set the subject\'s compatibilityPolicy to LENIENT, or start with "additionalProperties": false in the first version',
          "Keep the property, or set the subject's compatibilityPolicy to LENIENT",
        );
      } else if (ownOf(reader.properties, name) === undefined && read === false) {
        if (lenient || written === false) continue;
        report.add(
          path,
          "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
          `${report.writer} can write the property, but ${report.reader} refuses it because its object is closed`,
          "Keep the property, or set the subject's compatibilityPolicy to LENIENT",
          "Leave the property out, or set the subject's compatibilityPolicy to LENIENT",
        );
      } else this.compare(read, written, path);
    }
  }

  /** Compares what the schemas say about names that neither lists. */
  #otherProperties(reader: Keywords, writer: Keywords, path: string): void {
    const read = reader.patternProperties ?? {};
    const written = writer.patternProperties ?? {};
    const rest = writer.additionalProperties ?? true;
    for (const [pattern, node] of Object.entries(read)) {
      const same = ownOf(written, pattern);
      for (const each of same === undefined ? [rest, ...Object.values(written)] : [same]) {
        this.compare(node, each, `${path}/patternProperties/${pattern}`);
      }
    }
    const unmatched = Object.entries(written).filter(([pattern]) => !Object.hasOwn(read, pattern));
    for (const each of [rest, ...unmatched.map(([, node]) => node)]) {
      if (reader.additionalProperties === false && each !== false) {
        this.#narrowed(
          path,
          "ADDITIONAL_PROPERTIES_REMOVED",
          "refuses properties that it does not list",
        );
      } else
        this.compare(reader.additionalProperties ?? true, each, `${path}/additionalProperties`);
    }
  }

  #narrowed(path: string, rule: string, what: string): void {
    const report = this.#report;
    report.add(
      path,
      rule,
      `${report.reader} ${what}, so it cannot read all that ${report.writer} allows`,
      "Allow at least what the old schema allows here, or use a new property",
      "Allow no more than the old schema allows here, or use a new property",
    );
  }
}
