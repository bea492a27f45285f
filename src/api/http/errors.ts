/** Errors in HTTP form: a status, and the row of the error table as JSON. */
import {
  ERRORS,
  type ErrorCode,
  type GrpcStatus,
  OttlaError,
  toOttlaError,
} from "../../core/model/errors.ts";

/** A refusal whose status is more specific than that of its code. */
export class HttpError extends OttlaError {
  readonly status: number;

  constructor(status: number, code: ErrorCode, message: string, field?: string) {
    super(code, message, field === undefined ? {} : { field });
    this.status = status;
  }
}

const BY_GRPC_STATUS: Partial<Record<GrpcStatus, number>> = {
  INVALID_ARGUMENT: 400,
  OUT_OF_RANGE: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
  ALREADY_EXISTS: 409,
  FAILED_PRECONDITION: 409,
  ABORTED: 409,
  RESOURCE_EXHAUSTED: 429,
  CANCELLED: 503,
  UNAVAILABLE: 503,
  DEADLINE_EXCEEDED: 504,
};

const BY_CODE: Partial<Record<ErrorCode, number>> = {
  MESSAGE_TOO_LARGE: 413,
  RECORD_LIST_TOO_LARGE: 413,
  DEDUPLICATION_CONFLICT: 422,
  // The gateway's clients close only when the broker shuts down.
  CLOSED: 503,
  DISK_FULL: 507,
};

export function statusOf(error: OttlaError): number {
  if (error instanceof HttpError) return error.status;
  return BY_CODE[error.code] ?? BY_GRPC_STATUS[ERRORS[error.code].grpc] ?? 500;
}

/** The error for a write whose records all failed. A status below 500 promises that none was written. */
export function errorOfAll(errors: readonly OttlaError[]): OttlaError | undefined {
  return errors.find((error) => statusOf(error) >= 500) ?? errors[0];
}

/** The client gets no details of an unexpected error. */
export function errorBody(thrown: unknown) {
  const { action, code, field = null, message: given, retriable } = toOttlaError(thrown);
  const message =
    code === "UNKNOWN_SERVER_ERROR" ? "the broker failed; its log has the cause" : given;
  return { error: { code, message, field, retriable, action } };
}

/** The response to a request that failed. */
export interface Refusal {
  readonly status: number;
  readonly mediaType: string;
  readonly body: unknown;
}

export function refusalOf(error: OttlaError): Refusal {
  const mediaType = "application/json; charset=utf-8";
  return { status: statusOf(error), mediaType, body: errorBody(error) };
}

export function invalid(field: string, value: unknown, allowed: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", `${field} is ${shown(value)}; ${allowed}`, { field });
}

const SHOWN_CHARACTERS = 100;

export function shown(value: unknown): string {
  if (value === undefined) return "missing";
  if (typeof value === "object" && value !== null) {
    return Array.isArray(value) ? "a list" : "an object";
  }
  const text = JSON.stringify(value);
  return text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}...` : text;
}
