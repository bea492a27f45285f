/**
 * Resets a stream at once (RST_STREAM), whatever is queued for the client. Every way that grpc-js
 * offers to end a stream waits until the client has read the queue, which a stalled client never
 * does. So this uses the underlying HTTP/2 stream.
 */
import type { ServerDuplexStream } from "@grpc/grpc-js";
import { assert } from "../../core/base/assert.ts";

/** ENHANCE_YOUR_CALM of RFC 9113: the peer may cause excessive load. */
export const ENHANCE_YOUR_CALM = 11;

interface Http2Stream {
  readonly session?: { readonly socket?: object };
  readonly destroyed: boolean;
  close(code: number): void;
  once(event: "close", listener: () => void): void;
}

/** The internals of grpc-js that lead from a call, through any interceptors, to its HTTP/2 stream. */
interface CallLayer {
  readonly call?: CallLayer;
  readonly nextCall?: CallLayer;
  readonly stream?: Http2Stream;
}

/** `call` is the call of a handler or of an interceptor. */
export function findStream(call: object): Http2Stream | undefined {
  let layer: CallLayer | undefined = call;
  while (layer !== undefined && layer.stream === undefined) layer = layer.call ?? layer.nextCall;
  return layer?.stream;
}

/** For the client listener, whose limits cannot work without the stream. */
export function streamOf(call: object): Http2Stream {
  const stream = findStream(call);
  assert(stream !== undefined, "a call of grpc-js has an HTTP/2 stream");
  return stream;
}

export function cutOff<Request, Response>(call: ServerDuplexStream<Request, Response>): void {
  streamOf(call).close(ENHANCE_YOUR_CALM);
  call.destroy();
}
