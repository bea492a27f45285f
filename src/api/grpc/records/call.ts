/** What the methods of the service Records share. */

import { OttlaError } from "../../../core/model/errors.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import type { Gateway } from "../../services/gateway/gateway.ts";
import type { BidiHandlers, BidiStream } from "../calls/bidi-stream.ts";

export interface RecordsCall {
  readonly gateway: Gateway;
  readonly caller: Caller;
  readonly stream: BidiStream<Buffer>;
  /** Aborts when the stream has ended. */
  readonly signal: AbortSignal;
}

export type CallHandlers = Omit<BidiHandlers<Buffer>, "onEnd">;

/** For a method that takes one request. An error of `answer` ends the stream. */
export function oneRequest(
  { stream }: RecordsCall,
  answer: (bytes: Buffer) => Promise<void>,
): CallHandlers {
  let answering: Promise<void> | undefined;
  return {
    onMessage: (bytes) => {
      if (answering !== undefined) throw wrongCount("a second request");
      answering = answer(bytes).catch((thrown: unknown) => stream.fail(thrown));
    },
    answered: () => answering ?? Promise.reject(wrongCount("no request")),
  };
}

function wrongCount(found: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", `the call has ${found}; this method takes exactly one`);
}
