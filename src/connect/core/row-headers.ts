/** The headers with which a source describes a row, and which the sinks read. */

/**
 * A JSON object with each column's type, such as `{"id":"int8","total":"numeric(12,2)","tags":"text[]"}`.
 * A name is one of `COLUMN_TYPES`. A domain has its base type, and any other type is `text`.
 */
export const TYPES_HEADER = "ottla.types";

/** As `pg_type` names them. `numeric` may have `(precision,scale)`, and `time` and `timestamp` `(precision)`. */
export const COLUMN_TYPES: ReadonlySet<string> = new Set([
  ...["bool", "int2", "int4", "int8", "float4", "float8", "numeric", "text", "varchar", "bpchar"],
  ...["uuid", "bytea", "json", "jsonb", "inet", "cidr", "macaddr"],
  ...["date", "time", "timetz", "timestamp", "timestamptz", "interval"],
]);

/** A JSON list of the json and jsonb columns whose `null` is JSON's, not SQL's. Absent if there is none. */
export const JSON_NULLS_HEADER = "ottla.json.nulls";
