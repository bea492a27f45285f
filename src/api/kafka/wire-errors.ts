/** Maps Ottla's error codes to the numbers of the Kafka protocol. */
import type { ItemError } from "../../core/metadata/commands.ts";
import { ERRORS, type ErrorCode } from "../../core/model/errors.ts";

/**
 * Ottla-specific errors map to the closest Kafka error. Kafka clients would read them as
 * UNKNOWN_SERVER_ERROR, and give up where a retry would succeed.
 */
const STAND_INS: Partial<Record<ErrorCode, ErrorCode>> = {
  NO_QUORUM: "REQUEST_TIMED_OUT",
  // Java's clients give up at BROKER_NOT_AVAILABLE, and ask another broker at this one.
  SHUTTING_DOWN: "NOT_CONTROLLER",
  // A log is closed when its replica leaves this broker.
  CLOSED: "NOT_LEADER_OR_FOLLOWER",
  DISK_FULL: "KAFKA_STORAGE_ERROR",
  DIRECTORY_LOCKED: "KAFKA_STORAGE_ERROR",
  DIRECTORY_DAMAGED: "KAFKA_STORAGE_ERROR",
  REMOTE_STORAGE_UNAVAILABLE: "KAFKA_STORAGE_ERROR",
  REMOTE_OBJECT_DAMAGED: "CORRUPT_MESSAGE",
  INVALID_ARGUMENT: "INVALID_REQUEST",
  LIMIT_EXCEEDED: "POLICY_VIOLATION",
};

/** 0 without an error. */
export function errorNumber(error: ErrorCode | Pick<ItemError, "code"> | null | undefined): number {
  if (error === null || error === undefined) return 0;
  const code = typeof error === "string" ? error : error.code;
  return ERRORS[STAND_INS[code] ?? code].kafka;
}
