/** The values of the registry's API, with Confluent's field names. */
import type { SchemaType } from "../../core/model/schema-types.ts";

export const COMPATIBILITY_LEVELS = [
  "NONE",
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
] as const;
export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number];

export const REGISTRY_MODES = ["READWRITE", "READONLY", "IMPORT"] as const;
export type RegistryMode = (typeof REGISTRY_MODES)[number];

export interface SchemaReference {
  /** Avro: the type's full name. JSON Schema: the `$ref`. Protobuf: the import's path. */
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface Schema {
  readonly schemaType: SchemaType;
  readonly schema: string;
  readonly references?: readonly SchemaReference[] | undefined;
  /** Stored and returned. The SDK does not interpret metadata or run rules. */
  readonly metadata?: unknown;
  readonly ruleSet?: unknown;
}

export interface SchemaVersion extends Schema {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  /** Absent on registries older than Confluent's 8.0. */
  readonly guid?: string | undefined;
}

export interface CompatibilityResult {
  readonly isCompatible: boolean;
  /** What breaks which rule. */
  readonly messages: readonly string[];
}

export interface RegisterOptions {
  readonly normalize?: boolean | undefined;
  /** The id, version and GUID to keep. They require IMPORT mode. */
  readonly id?: number | undefined;
  readonly version?: number | undefined;
  readonly guid?: string | undefined;
}
