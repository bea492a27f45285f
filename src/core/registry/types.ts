/** What the registry stores, and the changes that clients ask for. */
import type { SchemaType } from "../model/schema-types.ts";

export const LEVELS = [
  "NONE",
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
] as const;
export type Level = (typeof LEVELS)[number];

export const MODES = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"] as const;
export type Mode = (typeof MODES)[number];

export type JsonObject = Readonly<Record<string, unknown>>;

export interface Reference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

/** Clients interpret these. The registry stores and returns them. */
export interface Annotations {
  readonly metadata?: JsonObject | undefined;
  readonly ruleSet?: JsonObject | undefined;
}

/** What an id stands for. */
export interface Content extends Annotations {
  readonly type: SchemaType;
  readonly schema: string;
  readonly references: readonly Reference[];
}

export interface Version extends Content {
  /** With its context, unless that is the default one. */
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly guid: string;
  readonly deleted: boolean;
}

export interface Config {
  readonly compatibilityLevel?: Level | undefined;
  readonly compatibilityPolicy?: "STRICT" | "LENIENT" | undefined;
  /** A metadata property. Only versions with the same value of it are compared. */
  readonly compatibilityGroup?: string | undefined;
  readonly normalize?: boolean | undefined;
  /** False lets a new Avro schema have any names and defaults. */
  readonly validateNewSchemas?: boolean | undefined;
  readonly alias?: string | undefined;
  readonly defaultMetadata?: JsonObject | undefined;
  readonly overrideMetadata?: JsonObject | undefined;
  readonly defaultRuleSet?: JsonObject | undefined;
  readonly overrideRuleSet?: JsonObject | undefined;
}

/** Null removes a field. */
export type ConfigChange = { readonly [Field in keyof Config]?: Config[Field] | null };

/** A schema as a client sends it. */
export interface Submission extends Content {
  readonly subject: string;
  /** Default: the subject's config. */
  readonly normalize?: boolean | undefined;
  /** The client does not count the entry types of maps among nested Protobuf messages. */
  readonly skipsMapEntries?: boolean | undefined;
  /** The request had `schema: ""`. An omitted schema is also stored here as empty text. */
  readonly hasEmptyText?: boolean | undefined;
  readonly id?: number | undefined;
  readonly version?: number | undefined;
  /** The GUID that an imported schema had. It is ignored without `id`. */
  readonly guid?: string | undefined;
}

export type VersionName = number | "latest";

/** A subject, `:.context:` for a whole context, or null for the whole registry. */
export type Scope = string | null;

export type Change =
  | { readonly kind: "register"; readonly submission: Submission }
  | { readonly kind: "adopt" }
  | SimpleChange;

export interface Deletion {
  readonly subject: string;
  readonly permanent: boolean;
  /** The deletion is refused unless the subject still has this revision. */
  readonly revision?: string | undefined;
}

/** The changes that can be decided without parsing a schema. */
export type SimpleChange =
  | ({ readonly kind: "deleteSubject" } & Deletion)
  | ({ readonly kind: "deleteVersion"; readonly version: VersionName } & Deletion)
  | { readonly kind: "setConfig"; readonly scope: Scope; readonly config: ConfigChange }
  | { readonly kind: "deleteConfig"; readonly scope: Scope }
  | {
      readonly kind: "setMode";
      readonly scope: Scope;
      readonly mode: Mode;
      readonly force: boolean;
    }
  | { readonly kind: "deleteMode"; readonly scope: Scope };

/** A record of `_schemas`. Both parts are JSON, and a null value is a tombstone. */
export type LogRecord = readonly [key: string, value: string | null];

/** The result holds once the records are committed. */
export interface Decision<Result = unknown> {
  readonly records: readonly LogRecord[];
  readonly result: Result;
}

/** Returns the digest in hexadecimal. Strings count as UTF-8. */
export type Hash = (algorithm: "md5" | "sha256", parts: readonly (string | Uint8Array)[]) => string;
