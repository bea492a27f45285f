/** Decides when a gRPC request starts, so that no number of requests can stall the event loop. */
import type { Ports } from "../../../ports/ports.ts";
import { type Admitted, admitLarge } from "../../../server/concurrency/admission.ts";
import { MALFORMED, malformed, type Received, Undecoded } from "./decoder.ts";

export type AdmissionPorts = Pick<Ports, "memory" | "timers" | "turns">;

export interface Sender {
  /** The client's address and port. */
  readonly client: string;
  /** Whether a few tiny requests may start even in a spent turn. */
  readonly isUrgent: boolean;
  readonly signal?: AbortSignal | undefined;
}

const NOTHING = (): void => {};

/**
 * Returns a promise if the request must wait. Throws or rejects with INVALID_REQUEST, LIMIT_EXCEEDED
 * or ABORTED.
 */
export function admit<Request>(
  ports: AdmissionPorts,
  received: Received<Request>,
  { client, isUrgent, signal }: Sender,
): Admitted<Request> | Promise<Admitted<Request>> {
  const { turns } = ports;
  if (received === MALFORMED) throw malformed();
  if (received instanceof Undecoded) {
    const request = turns.isSpent ? undefined : received.decodeSmall();
    if (request !== undefined) return { request, release: NOTHING };
    return admitLarge(ports, received.decode, { owner: client, signal });
  }
  const admitted = { request: received, release: NOTHING };
  const mayStart = isUrgent ? turns.admits(client) : !turns.isSpent;
  return mayStart ? admitted : turns.next("small", client).then(() => admitted);
}
