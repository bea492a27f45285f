const MIB = 1024 * 1024;

export const SCHEMA_LIMITS = {
  /** The text of one schema. */
  schemaBytes: MIB,
  /** A schema and all its references. */
  totalBytes: 8 * MIB,
  /** Direct and indirect references. */
  references: 200,
  /** Nested brackets in a schema's text. */
  schemaDepth: 200,
  /** Nested objects and arrays in a value. */
  valueDepth: 500,
  /** Array items that take no bytes, such as nulls, in one Avro array. */
  emptyItems: 100_000,
  /** The differences that one comparison reports. */
  differences: 100,
  /** The JSON or the encoded bytes of one value. */
  valueBytes: 16 * MIB,
  /** A job that decodes or encodes ends with the value that takes its answer to this size. */
  answerBytes: MIB,
  /** The largest buffer that an encoder keeps for its next value. */
  spareBytes: MIB,
  workerHeapMb: 256,
  /** CPU time. */
  workerJobMs: 5_000,
  workerQueuedJobs: 1_000,
  workerIdleMs: 60_000,
  workerCachedSchemas: 500,
  /** The text of the cached schemas. Their parsed forms are many times larger. */
  workerCachedBytes: 4 * MIB,
} as const;

/** Only an import can take a higher id, and new ids do not continue from it. */
export const HIGHEST_ASSIGNED_ID = 2_000_000_000;

export function isAssignable(id: number): boolean {
  return id <= HIGHEST_ASSIGNED_ID;
}
