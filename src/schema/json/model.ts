/** A JSON Schema of any draft, restated in the keywords of 2020-12 and without annotations. */
import type { SchemaError } from "../../core/model/schema-types.ts";

export type Draft = 4 | 6 | 7 | 2019 | 2020;

export type Node = boolean | Keywords;

export interface Keywords {
  readonly [keyword: string]: unknown;
  /** A function, because schemas can be recursive. Throws if the reference leads nowhere. */
  readonly $ref?: () => Node;
  readonly type?: readonly string[];
  readonly enum?: readonly unknown[];
  readonly allOf?: readonly Node[];
  readonly anyOf?: readonly Node[];
  readonly oneOf?: readonly Node[];
  readonly not?: Node;
  readonly properties?: Readonly<Record<string, Node>>;
  readonly patternProperties?: Readonly<Record<string, Node>>;
  readonly additionalProperties?: Node;
  readonly required?: readonly string[];
  readonly dependentRequired?: Readonly<Record<string, readonly string[]>>;
  readonly prefixItems?: readonly Node[];
  readonly items?: Node;
}

export interface JsonSchema {
  readonly text: string;
  readonly draft: Draft;
  readonly root: Node;
  /** Each pattern of the schema itself, with a path where it is used. */
  readonly patterns: ReadonlyMap<string, string>;
  readonly unresolved: readonly SchemaError[];
}
