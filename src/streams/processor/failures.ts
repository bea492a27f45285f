/** Tells the errors of a record from those of the setup, and says what they are about. */
import { type ErrorCode, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Binary } from "../core/rows.ts";
import type { InputRecord } from "../plan.ts";
import { binaryOf, bytesOf } from "./formats.ts";

const SHOWN_KEY_CHARACTERS = 100;
const SETUP_ERRORS: readonly ErrorCode[] = [
  "SCHEMA_REGISTRY_UNAVAILABLE",
  "SCHEMA_REGISTRY_REFUSED",
  "SUBJECT_AUTHORIZATION_FAILED",
  "INCOMPATIBLE_SCHEMA",
  "MISSING_PACKAGE",
];

/** It says nothing about the record. Every record would follow it to the dead-letter topic. */
export function isSetupError(error: unknown): boolean {
  return SETUP_ERRORS.includes(toOttlaError(error).code);
}

export function explain(context: string, cause: unknown): OttlaError {
  return new OttlaError("INVALID_RECORD", `${context}: ${toOttlaError(cause).message}`, { cause });
}

export function recordName({ offset, partition, topic }: InputRecord): string {
  return `the record at offset ${offset} of ${topic}-${partition}`;
}

/** A key that is not UTF-8 is shown in hexadecimal. */
export function keyName(id: Binary): string {
  const text = bytesOf(id).toString();
  const name = binaryOf(text) === id ? JSON.stringify(text) : `0x${bytesOf(id).toString("hex")}`;
  return name.length > SHOWN_KEY_CHARACTERS ? `${name.slice(0, SHOWN_KEY_CHARACTERS)}...` : name;
}
