/** The audit log in a file of its own. */
import { appendFileSync } from "node:fs";
import { OttlaError } from "../../core/model/errors.ts";
import type { LogFields, Logger } from "../../ports/logger.ts";

const OWNER_ONLY = 0o600;

/**
 * Opens the file for each line, so it can be rotated by renaming it. A line that cannot be written
 * goes to `fallback`. Throws INVALID_CONFIG if the file cannot be written at the start.
 */
export function auditFile(path: string, fallback: Logger): Pick<Logger, "info"> {
  const append = (text: string): void => appendFileSync(path, text, { mode: OWNER_ONLY });
  try {
    append("");
  } catch (cause) {
    const message = `audit.file is ${path}, which cannot be written: ${(cause as Error).message}`;
    throw new OttlaError("INVALID_CONFIG", message, { field: "audit.file", cause });
  }
  return {
    info: (message: string, fields: LogFields = {}): void => {
      try {
        append(`${JSON.stringify({ time: new Date().toISOString(), message, ...fields })}\n`);
      } catch (thrown) {
        fallback.warn(message, { ...fields, auditFileError: (thrown as Error).message });
      }
    },
  };
}
