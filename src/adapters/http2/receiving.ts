/** Tells a response that a slow link is delivering from a broker that is silent. */
import type { EventEmitter } from "node:events";
import type { Readable } from "node:stream";
import { SlowMessages } from "../system/slow-messages.ts";

const RECEIVING_MS = 250;

interface Clock {
  monotonicMs(): number;
}

/** The internals of grpc-js that lead from a client's call to its HTTP/2 stream. */
interface CallLayer {
  readonly call?: CallLayer;
  readonly nextCall?: CallLayer;
  readonly child?: CallLayer | null;
  readonly underlyingCalls?: readonly CallLayer[];
  readonly http2Stream?: Readable;
}

/** Calls `onReceiving` repeatedly while one response of a call of grpc-js is arriving. */
export function watchResponses(call: EventEmitter, clock: Clock, onReceiving: () => void): void {
  const slow = new SlowMessages(clock, RECEIVING_MS, onReceiving);
  call.on("data", () => slow.onMessage());
  // The call has no HTTP/2 stream until it is connected, and the headers precede every response.
  call.once("metadata", () => {
    let layer: CallLayer | undefined = call as CallLayer;
    while (layer !== undefined && layer.http2Stream === undefined) {
      layer = layer.call ?? layer.nextCall ?? layer.child ?? layer.underlyingCalls?.at(-1);
    }
    layer?.http2Stream?.on("data", slow.onPiece);
  });
}

/** Calls `onSilent` when a unary call has received nothing for `timeoutMs`. */
export function watchAttempt(
  call: EventEmitter,
  clock: Clock,
  {
    onReceiving,
    timeoutMs,
  }: { readonly timeoutMs: number; onReceiving?: (() => void) | undefined },
  onSilent: () => void,
): void {
  const timer = setTimeout(onSilent, timeoutMs);
  const onHeard = (): void => {
    timer.refresh();
    onReceiving?.();
  };
  call.once("metadata", onHeard).once("status", () => clearTimeout(timer));
  watchResponses(call, clock, onHeard);
}
