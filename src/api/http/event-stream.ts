/** Server-sent events. */
import { errorBody } from "./errors.ts";
import type { Exchange } from "./exchange.ts";

export interface ServerEvent {
  readonly event: string;
  /** A browser sends the last id as `Last-Event-ID` when it reconnects. */
  readonly id?: string;
  /** JSON in one line, or its pieces. */
  readonly data: string | Iterable<string>;
}

/** Keeps proxies from closing an idle stream, and reveals a client that has vanished. */
const COMMENT_MS = 15_000;
const RECONNECT_MS = 1_000;

/**
 * Takes the next event only when the client has read the previous one. An error before the first
 * event becomes the response; a later one is sent as a `failure` event.
 */
export async function sendEvents(
  exchange: Exchange,
  events: AsyncIterable<ServerEvent>,
): Promise<void> {
  const { context, response } = exchange;
  exchange.reserveStream();
  let isIdle = false;
  const comments = context.ports.timers.every(COMMENT_MS, () => {
    if (isIdle && !response.writableNeedDrain) response.write(":\n\n");
  });
  try {
    for await (const event of events) {
      isIdle = false;
      if (!response.headersSent) {
        // The second header turns off response buffering in nginx.
        response.writeHead(200, { "content-type": "text/event-stream", "x-accel-buffering": "no" });
        if (exchange.method === "HEAD") break;
        response.write(`retry: ${RECONNECT_MS}\n\n`);
      }
      await exchange.writePieces(encode(event));
      isIdle = true;
    }
    response.end();
  } catch (thrown) {
    // No event can follow half of another.
    if (isIdle && !exchange.signal.aborted) {
      const data = JSON.stringify(errorBody(thrown));
      response.end([...encode({ event: "failure", data })].join(""));
    }
    throw thrown;
  } finally {
    comments.cancel();
  }
}

function* encode({ data, event, id }: ServerEvent): Generator<string> {
  yield `event: ${event}\n${id === undefined ? "" : `id: ${id}\n`}data: `;
  yield* typeof data === "string" ? [data] : data;
  yield "\n\n";
}
