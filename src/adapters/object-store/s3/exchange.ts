/** One HTTP request and its response. A body is sent in small steps, so that other work goes on. */
import http from "node:http";
import https from "node:https";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Pace } from "../../../ports/object-store.ts";
import { groupsOf, pacedGroupsOf, sizeOf } from "../store-calls.ts";
import type { Route } from "./route.ts";

export interface HttpRequest {
  readonly method: "GET" | "PUT" | "DELETE";
  readonly url: URL;
  readonly route: Route;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: readonly Uint8Array[];
  /** The largest successful response that is accepted. */
  readonly responseBytes: number;
  readonly pace: Pace;
  /** The time until the deadline, which `pace` and `onMoved` put off. */
  readonly leftMs: () => number;
  /** Reports bytes of either body that the connection has taken or delivered. */
  readonly onMoved: (bytes: number) => void;
  /** The longest time in which the connection may move no byte. */
  readonly idleMs: number;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Hashing or encrypting so many bytes takes about half a millisecond. */
export const STEP_BYTES = 256 * 1024;
/** Each call of `pace` is a message to another thread. */
const PACED_BYTES = 8 * STEP_BYTES;
const ERROR_BYTES = 64 * 1024;

/** Rejects with Node's error if there is no complete response. Redirects are not followed. */
export function exchange(request: HttpRequest): Promise<HttpResponse> {
  const { method, url, headers, leftMs, idleMs } = request;
  const { agent, ca } = request.route;
  const options = { method, headers, agent, ca, timeout: idleMs };
  const outgoing = (url.protocol === "https:" ? https : http).request(url, options);
  let timer: NodeJS.Timeout;
  const outcome = new Promise<HttpResponse>((resolve, reject) => {
    const fail = (error: unknown): void => {
      reject(error);
      outgoing.destroy();
    };
    const timeoutMs = Math.max(1, Math.round(leftMs()));
    const expire = (): void => {
      if (leftMs() > 0) timer = setTimeout(expire, leftMs());
      else fail(new Error(`no answer within ${timeoutMs} ms`));
    };
    timer = setTimeout(expire, timeoutMs);
    outgoing.on("timeout", () => fail(new Error(`the connection was silent for ${idleMs} ms`)));
    outgoing.on("error", fail);
    outgoing.on("response", (incoming) => {
      receive(incoming, request).then((response) => {
        resolve(response);
        // A store may refuse a request before it has read the body.
        if (!outgoing.writableEnded) outgoing.destroy();
      }, fail);
    });
    // The agent replays only the first bytes of a refused tunnel's response, which would look like a reset.
    outgoing.on("proxyConnect", ({ statusCode: status = 200 }: { statusCode?: number }) => {
      if (status >= 300) resolve({ status, headers: {}, body: Buffer.alloc(0) });
    });
    // A proxy agent rewrites the head until it has a socket. After a refused tunnel, that is read-only.
    outgoing.once("socket", ({ writable }) => {
      if (writable) send(outgoing, request).catch(fail);
    });
  });
  return outcome.finally(() => clearTimeout(timer));
}

async function send(
  outgoing: http.ClientRequest,
  { body, onMoved, pace }: HttpRequest,
): Promise<void> {
  for await (const group of pacedGroupsOf(body, PACED_BYTES, pace)) {
    for (const part of groupsOf(group, STEP_BYTES)) {
      if (outgoing.destroyed) return;
      for (const view of part) outgoing.write(view);
      if (outgoing.writableNeedDrain) await drained(outgoing);
      onMoved(sizeOf(part));
      if (sizeOf(part) === STEP_BYTES) await nextTurn();
    }
  }
  outgoing.end();
}

function drained(outgoing: http.ClientRequest): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      outgoing.off("drain", done).off("close", done);
      resolve();
    };
    outgoing.on("drain", done).on("close", done);
  });
}

/** Node fails the stream if the connection ends before the announced length. */
async function receive(
  incoming: http.IncomingMessage,
  { onMoved, responseBytes }: HttpRequest,
): Promise<HttpResponse> {
  const { statusCode: status = 0, headers } = incoming;
  const limit = status < 300 ? responseBytes : ERROR_BYTES;
  const announced = Number(headers["content-length"]);
  // Copying each chunk as it arrives avoids one long copy at the end.
  const whole = announced <= limit ? Buffer.allocUnsafeSlow(announced) : undefined;
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of incoming as AsyncIterable<Buffer>) {
    if (whole === undefined) chunks.push(chunk);
    else chunk.copy(whole, size);
    size += chunk.length;
    onMoved(chunk.length);
    if (size <= limit) continue;
    if (status < 300) throw new Error(`the response is larger than ${limit} bytes`);
    break;
  }
  return { status, headers, body: whole?.subarray(0, size) ?? Buffer.concat(chunks) };
}
