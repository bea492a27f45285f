/** The server's side of `direct-call.ts`. */
import { type ServerDuplexStream, status } from "@grpc/grpc-js";
import { type ReadOptions, readMessages } from "./direct-call.ts";
import { type OutgoingMessage, streamBelow } from "./direct-writer.ts";

/**
 * Reads the messages of a call that grpc-js has accepted in this turn. grpc-js still reports the end
 * of the call. A malformed message fails the call with INTERNAL.
 */
export function readServedCall<In>(
  call: ServerDuplexStream<unknown, OutgoingMessage>,
  options: ReadOptions<In>,
): void {
  const stream = streamBelow(call);
  if (stream === undefined) {
    call.on("data", options.onMessage);
    return;
  }
  stream.removeAllListeners("data");
  readMessages(stream, options, (details) =>
    call.emit("error", { code: status.INTERNAL, details, message: details }),
  );
  call.resume();
}
