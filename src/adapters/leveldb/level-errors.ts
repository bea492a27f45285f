import { type ErrorCode, OttlaError } from "../../core/model/errors.ts";

/**
 * LevelDB's errors have either a code or only the operating system's text. The cause is checked
 * too.
 */
export function levelError(thrown: unknown, what: string): OttlaError {
  if (thrown instanceof OttlaError) return thrown;
  const cause = (thrown as { readonly cause?: unknown }).cause ?? thrown;
  const { code } = cause as { readonly code?: unknown };
  const message = cause instanceof Error ? cause.message : String(cause);
  return new OttlaError(errorCode(code, message), `${what}: ${message}`, { cause: thrown });
}

export function damagedError(path: string, reason: string): OttlaError {
  return new OttlaError("DIRECTORY_DAMAGED", `cannot open ${path}: ${reason}`);
}

function errorCode(code: unknown, message: string): ErrorCode {
  if (/no space left on device|disk quota exceeded|not enough space on the disk/i.test(message))
    return "DISK_FULL";
  if (code === "ENOSPC" || code === "EDQUOT") return "DISK_FULL";
  if (code === "LEVEL_LOCKED") return "DIRECTORY_LOCKED";
  if (code === "LEVEL_CORRUPTION") return "DIRECTORY_DAMAGED";
  return "KAFKA_STORAGE_ERROR";
}
