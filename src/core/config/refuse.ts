import { OttlaError } from "../model/errors.ts";
import { quoteValue } from "./secrets.ts";

/** Throws INVALID_CONFIG with the key, its value and what is allowed. */
export function refuse(key: string, value: string | undefined, allowed: string): never {
  const given = value === undefined ? "missing" : quoteValue(value);
  throw new OttlaError("INVALID_CONFIG", `${key} is ${given}; expected ${allowed}`, {
    field: key,
  });
}
