/** Receives or discards the body of a request. */
import type { IncomingMessage } from "node:http";
import type { ClientSpeed } from "../services/gateway/client-speed.ts";

/** Each chunk costs a callback, and a client can make every byte a chunk. */
const DISCARDED_CHUNKS_COUNT = 10_000;

export interface BodyOptions {
  readonly client: ClientSpeed;
  readonly signal: AbortSignal;
  /** Throws if the request may not have this many more bytes. */
  readonly admit: (bytes: number) => void;
}

/** Rejects with the signal's reason. */
export async function receiveBody(request: IncomingMessage, options: BodyOptions): Promise<Buffer> {
  const { admit, client, signal } = options;
  let body = Buffer.alloc(0);
  let length = 0;
  let wake = (): void => {};
  const onEvent = (): void => wake();
  request.on("readable", onEvent).on("end", onEvent);
  signal.addEventListener("abort", onEvent);
  try {
    for (;;) {
      signal.throwIfAborted();
      const chunk = request.read() as Buffer | null;
      if (chunk === null) {
        if (request.complete) return body.subarray(0, length);
        await client.waitFor(new Promise<void>((resolve) => (wake = resolve)));
        continue;
      }
      admit(chunk.length);
      client.advance(chunk.length);
      if (length + chunk.length > body.length) {
        body = Buffer.concat(
          [body.subarray(0, length)],
          Math.max(2 * length, length + chunk.length),
        );
      }
      length += chunk.copy(body, length);
    }
  } finally {
    request.off("readable", onEvent).off("end", onEvent);
    signal.removeEventListener("abort", onEvent);
  }
}

/** Disconnects a client that sends the body in very many pieces. */
export function discardBody(request: IncomingMessage): void {
  let count = 0;
  request.on("data", () => {
    if (++count === DISCARDED_CHUNKS_COUNT) request.socket.destroy();
  });
  request.resume();
}
