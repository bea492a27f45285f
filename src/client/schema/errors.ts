/** Converts the registry's errors and the codecs' errors to OttlaError. */
import { type ErrorCode, OttlaError } from "../../core/model/errors.ts";
import { SchemaError } from "../../core/model/schema-types.ts";

/** An error response of the registry. */
export class SchemaRegistryError extends OttlaError {
  /** The HTTP status. */
  readonly status: number;
  /** Confluent's `error_code`, such as 40401. Undefined if the response has none. */
  readonly registryCode: number | undefined;

  constructor(status: number, registryCode: number | undefined, message: string) {
    super(codeOf(status, registryCode), message);
    this.status = status;
    this.registryCode = registryCode;
  }
}

/** Subject, version or schema not found, or soft-deleted. Other 404s may come from a wrong URL. */
const NOT_FOUND = [40401, 40402, 40403, 40404, 40406];
const INVALID = [42201, 42209];

function codeOf(status: number, registryCode = 0): ErrorCode {
  if (NOT_FOUND.includes(registryCode)) return "SCHEMA_NOT_FOUND";
  if (INVALID.includes(registryCode)) return "INVALID_SCHEMA";
  if (status === 409) return "INCOMPATIBLE_SCHEMA";
  const isTemporary = status >= 500 || status === 408 || status === 429;
  return isTemporary ? "SCHEMA_REGISTRY_UNAVAILABLE" : "SCHEMA_REGISTRY_REFUSED";
}

/** Resolves to undefined if the registry lacks the route, or what the route names. */
export async function unlessMissing<Result>(work: Promise<Result>): Promise<Result | undefined> {
  try {
    return await work;
  } catch (thrown) {
    if (thrown instanceof SchemaRegistryError && [404, 405].includes(thrown.status))
      return undefined;
    throw thrown;
  }
}

/** Converts a `SchemaError`, and returns any other error as it is. */
export function codecError(thrown: unknown, prefix: string): unknown {
  if (!(thrown instanceof SchemaError)) return thrown;
  const isOfRecord = thrown.kind === "INVALID_VALUE" || thrown.kind === "UNDECODABLE";
  const field = thrown.path === undefined ? {} : { field: thrown.path };
  const code = isOfRecord ? "INVALID_RECORD" : "INVALID_SCHEMA";
  return new OttlaError(code, `${prefix}: ${thrown.message}`, { cause: thrown, ...field });
}
