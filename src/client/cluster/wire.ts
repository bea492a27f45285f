/**
 * Encodes and decodes messages, and converts a gRPC status to an error. All transports share this
 * code.
 */

import { type ServiceError, status } from "@grpc/grpc-js";
import { plainDetails } from "../../adapters/http2/connection-error.ts";
import { RequestWriter } from "../../adapters/http2/request-writer.ts";
import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { isErrorCode, OttlaError } from "../../core/model/errors.ts";
import { type Calls, METHODS, type ProduceRequest } from "../../gen/ottla.api.js";

/** Room for the numbers, tags and lengths of a message. */
const FIELDS_BYTES = 64;

export function methodPath(name: keyof Calls): string {
  return METHODS[name].path;
}

export function serializer<Name extends keyof Calls>(
  name: Name,
): (request: Calls[Name]["request"]) => Buffer {
  const codec = METHODS[name].request;
  return (request) => {
    const writer = new RequestWriter(name === "Produce" ? sizeOf(request as ProduceRequest) : 0);
    codec.encode(request, writer);
    return bufferOf(writer.finish(true));
  };
}

/** An estimate that is rarely too small. */
function sizeOf({ partitions, transactionalId = "" }: ProduceRequest): number {
  let bytes = FIELDS_BYTES + transactionalId.length;
  for (const { batch, topic } of partitions) bytes += FIELDS_BYTES + topic.length + batch.length;
  return bytes;
}

export function deserializer<Name extends keyof Calls>(
  name: Name,
): (bytes: Uint8Array) => Calls[Name]["response"] {
  const codec = METHODS[name].response;
  // Decode a plain Uint8Array, because `slice` on a Buffer shares memory where callers expect a copy.
  return ({ buffer, byteLength, byteOffset }) =>
    codec.decode(new Uint8Array(buffer, byteOffset, byteLength));
}

/**
 * How grpc-js refuses an unknown method. It uses the same status for a call whose request or response
 * was lost with its connection, and for HTTP status 404.
 */
const UNKNOWN_METHOD = "The server does not implement the method";

/**
 * Returns the broker's error if the trailers name one, or else maps the gRPC status. `what`
 * describes the call.
 */
export function statusError(error: ServiceError, what: string): OttlaError {
  const [named] = error.metadata?.get("ottla-error-code") ?? [];
  if (typeof named === "string" && isErrorCode(named)) {
    const [field] = error.metadata.get("ottla-error-field");
    return new OttlaError(named, error.details, {
      cause: error,
      ...(typeof field === "string" && field !== "" ? { field } : {}),
    });
  }
  const message = `${what}: ${plainDetails(error.details)}`;
  if (error.code === status.UNIMPLEMENTED && error.details.startsWith(UNKNOWN_METHOD)) {
    return new OttlaError(
      "UNSUPPORTED_VERSION",
      `${what}: the broker runs an older release without this call; upgrade it first`,
      { cause: error },
    );
  }
  switch (error.code) {
    case status.DEADLINE_EXCEEDED:
      return new OttlaError("REQUEST_TIMED_OUT", message, { cause: error });
    case status.INVALID_ARGUMENT:
      return new OttlaError("INVALID_REQUEST", message, { cause: error });
    case status.UNAUTHENTICATED:
      return new OttlaError("SASL_AUTHENTICATION_FAILED", message, { cause: error });
    case status.RESOURCE_EXHAUSTED:
      return new OttlaError("LIMIT_EXCEEDED", message, { cause: error });
    default:
      return new OttlaError("NETWORK_EXCEPTION", message, { cause: error });
  }
}
