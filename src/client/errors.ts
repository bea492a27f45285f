/** Converts errors in responses to OttlaError. */
import { isErrorCode, OttlaError } from "../core/model/errors.ts";
import type { ErrorMessage } from "./cluster/messages.ts";

/**
 * A code that this release does not know becomes UNKNOWN_SERVER_ERROR, with the code in the
 * message.
 */
export function errorFrom(error: ErrorMessage, prefix = ""): OttlaError {
  const details = error.field === "" ? {} : { field: error.field };
  if (isErrorCode(error.code)) {
    return new OttlaError(error.code, `${prefix}${error.message}`, details);
  }
  return new OttlaError(
    "UNKNOWN_SERVER_ERROR",
    `${prefix}${error.code}: ${error.message}`,
    details,
  );
}

export function throwIf(error: ErrorMessage | null, prefix = ""): void {
  if (error !== null) throw errorFrom(error, prefix);
}

/** Whether the broker, not the request, is at fault, so that another broker may succeed. */
export function isUnreachable(error: OttlaError): boolean {
  return (
    error.code === "NETWORK_EXCEPTION" ||
    error.code === "REQUEST_TIMED_OUT" ||
    error.code === "SHUTTING_DOWN" ||
    error.code === "NOT_CONTROLLER" ||
    error.code === "BROKER_NOT_AVAILABLE"
  );
}

/** Whether TLS, the login or an ACL refused the client. Retrying would only hide the reason. */
export function isDenied(error: OttlaError): boolean {
  return /_(?:AUTHENTICATION|AUTHORIZATION)_FAILED$/.test(error.code);
}

export function closedError(what: string): OttlaError {
  return new OttlaError("CLOSED", `the ${what} is closed`);
}

export function abortedError(signal: AbortSignal): OttlaError {
  return new OttlaError("ABORTED", "the operation was aborted by its signal", {
    cause: signal.reason,
  });
}

/** Whether a registry client's error says nothing about the record or schema that was asked for. */
export function isRegistryFault(thrown: unknown): thrown is OttlaError {
  if (!(thrown instanceof OttlaError)) return false;
  if (thrown.code === "SSL_AUTHENTICATION_FAILED") return true;
  return thrown.code === "SCHEMA_REGISTRY_UNAVAILABLE" || thrown.code === "SCHEMA_REGISTRY_REFUSED";
}
