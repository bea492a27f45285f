/** The messages between `SchemaWorker` and its thread. */
import type {
  CheckOptions,
  DescribeOptions,
  EncodeOptions,
  SchemaErrorKind,
  SchemaSource,
} from "../core/model/schema-types.ts";

export type SchemaJob = { readonly source: SchemaSource } & (
  | { readonly kind: "describe"; readonly options: DescribeOptions }
  | { readonly kind: "inline" }
  | { readonly kind: "canRead"; readonly writer: SchemaSource; readonly options: CheckOptions }
  | { readonly kind: "decode"; readonly payloads: readonly Uint8Array[] }
  | { readonly kind: "encode"; readonly texts: readonly string[]; readonly options: EncodeOptions }
);

export interface Failure {
  readonly kind: SchemaErrorKind;
  readonly message: string;
  readonly path: string | undefined;
}

export type Outcome<Value> = { readonly value: Value } | { readonly error: Failure };
