import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";

/** A `GatewayConnection` raises these itself. Every other error is the peer's answer. */
const SILENCE: readonly ErrorCode[] = ["REQUEST_TIMED_OUT", "NETWORK_EXCEPTION"];

/** The error with which a broker answered a call. Undefined if the broker did not answer. */
export function peerRefusal(thrown: unknown): OttlaError | undefined {
  return thrown instanceof OttlaError && !SILENCE.includes(thrown.code) ? thrown : undefined;
}
