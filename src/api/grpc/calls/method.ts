/** A unary method of the gRPC API. */

import type { MessageType } from "../../../adapters/grpc/messages.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { CallerApi } from "../../../server/access/caller-api.ts";

export interface AdminCall {
  readonly broker: CallerApi;
  readonly ports: Pick<Ports, "hashes" | "random" | "turns">;
  /** The time until the client's deadline, at most `request.timeout.ms`. */
  readonly timeoutMs: number;
}

/** A unary method: its message types and its handler. */
export interface AdminMethod<Request, Response> {
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
  handle(request: Request, call: AdminCall): Promise<Response>;
}

export function method<Request, Response>(
  request: MessageType<Request>,
  response: MessageType<Response>,
  handle: (request: Request, call: AdminCall) => Promise<Response>,
): AdminMethod<Request, Response> {
  return { request, response, handle };
}
