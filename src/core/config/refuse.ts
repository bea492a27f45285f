import { OttlaError } from "../model/errors.ts";
import { hasJoinedSecret, JOINED_ADVICE, quoteValue } from "./secrets.ts";

/** Throws INVALID_CONFIG with the key, its value and what is allowed. */
export function refuse(key: string, value: string | undefined, allowed: string): never {
  const given = value === undefined ? "missing" : quoteValue(value);
  throw new OttlaError("INVALID_CONFIG", `${key} is ${given}; expected ${allowed}`, {
    field: key,
  });
}

/** For a value that errors of files, OpenSSL or HTTP would repeat. Throws INVALID_CONFIG. */
export function refuseJoinedSecret(key: string, value: string): void {
  if (!hasJoinedSecret(key, value)) return;
  const message = `the value of ${key} contains a secret setting; ${JOINED_ADVICE}`;
  throw new OttlaError("INVALID_CONFIG", message, { field: key });
}
