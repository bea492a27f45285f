/** One API request and its response, with the limits on bodies, streams and slow readers. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { anonymousCaller, type Caller } from "../../broker/caller.ts";
import type { BrokerAccess, CallerApi } from "../../broker/caller-api.ts";
import type { BrokerConfig } from "../../config/broker-config.ts";
import type { HttpApi } from "../../config/http-config.ts";
import type { Gateway } from "../../gateway/gateway.ts";
import { OttlaError } from "../../model/errors.ts";
import { LIMITS } from "../../model/limits.ts";
import type { Ports } from "../../ports/ports.ts";
import type { Registry } from "../../registry-host/registry.ts";
import { HttpError } from "./errors.ts";
import type { HttpLimits } from "./limits.ts";
import type { HttpLogin } from "./login.ts";

/** What the APIs of one listener work with. */
export interface ApiContext {
  readonly names: readonly HttpApi[];
  readonly listenerName: string;
  readonly broker: BrokerAccess;
  /** Undefined if all clients are anonymous. */
  readonly login?: HttpLogin | undefined;
  readonly ports: Ports;
  readonly config: BrokerConfig;
  readonly limits: HttpLimits;
  readonly version: string;
  /** The built console. */
  readonly consoleDirectory: string;
  /** Loads the gateway at the first call. */
  readonly gateway: () => Promise<Gateway>;
  /** Loads the schema registry at the first call. */
  readonly registry: () => Promise<Registry>;
}

/** What a broker's requests in progress hold. */
export interface Usage {
  streamsCount: number;
  bodiesBytes: number;
  responsesBytes: number;
}

/** A reader counts as slow if it takes less than this within `LIMITS.slowReaderMs`. */
const WRITE_BYTES = 64 * 1024;

export class Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly context: ApiContext;
  /** As it was sent, with its percent escapes. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** Anonymous until the request has logged in. */
  caller: Caller;
  /** The label of the metrics. Clients must not be able to choose it. */
  route = "other";
  isStream = false;
  readonly #usage: Usage;
  readonly #ended = new AbortController();
  #bodyBytes = 0;
  #responseBytes = 0;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    context: ApiContext,
    usage: Usage,
  ) {
    this.request = request;
    this.response = response;
    this.context = context;
    this.#usage = usage;
    const url = request.url ?? "";
    const mark = url.indexOf("?");
    this.path = mark < 0 ? url : url.slice(0, mark);
    this.query = new URLSearchParams(mark < 0 ? "" : url.slice(mark));
    const address = request.socket.remoteAddress ?? "";
    this.caller = anonymousCaller(context.listenerName, address, "ottla-http", "http");
  }

  get method(): string {
    return this.request.method ?? "GET";
  }

  get broker(): CallerApi {
    return this.context.broker.as(this.caller);
  }

  /** Aborts when the client has gone. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** `Content-Type` without its parameters. */
  get mediaType(): string {
    return (this.request.headers["content-type"] ?? "").replace(/;.*/, "").trim().toLowerCase();
  }

  accepts(mediaType: string): boolean {
    return this.request.headers.accept?.toLowerCase().includes(mediaType) === true;
  }

  abort(): void {
    this.#ended.abort(ENDED);
  }

  /** Resolves when the client has taken the whole response, or has been disconnected. */
  async flushed(): Promise<void> {
    if (!this.response.writableFinished && !this.signal.aborted) await this.#until("finish");
  }

  /** Called once, at the end. */
  release(): void {
    this.#usage.responsesBytes -= this.#responseBytes;
    this.#usage.bodiesBytes -= this.#bodyBytes;
    if (this.isStream) this.#usage.streamsCount--;
  }

  /** Rejects as soon as the declared or the received size shows an excess. */
  async body(): Promise<Buffer> {
    const { request, response } = this;
    this.#checkBody(Number(request.headers["content-length"] ?? 0));
    if (request.headers.expect !== undefined) response.writeContinue();
    const chunks: Buffer[] = [];
    try {
      for await (const chunk of request.iterator({ destroyOnReturn: false })) {
        const { length } = chunk as Buffer;
        this.#checkBody(length);
        this.#bodyBytes += length;
        this.#usage.bodiesBytes += length;
        chunks.push(chunk as Buffer);
      }
    } catch (thrown) {
      throw thrown instanceof HttpError ? thrown : ENDED;
    }
    return Buffer.concat(chunks);
  }

  /** Counts this request as an event stream. Throws THROTTLING_QUOTA_EXCEEDED. */
  reserveStream(): void {
    const { streamsCount } = this.context.limits;
    if (this.#usage.streamsCount >= streamsCount) {
      const message = `the broker has ${streamsCount} open event streams, which is its limit; close one or use another broker`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
    this.#usage.streamsCount++;
    this.isStream = true;
  }

  async send(status: number, headers: OutgoingHttpHeaders, body: Buffer | string): Promise<void> {
    const bytes = typeof body === "string" ? Buffer.from(body) : body;
    if (bytes.length > WRITE_BYTES) this.#holdResponse(bytes.length);
    this.response.writeHead(status, { "content-length": bytes.length, ...headers });
    if (bytes.length > WRITE_BYTES) await this.write(bytes);
    this.response.end(bytes.length > WRITE_BYTES ? undefined : bytes);
  }

  /** `json` is already encoded. */
  sendJson(status: number, json: string): Promise<void> {
    return this.send(status, { "content-type": "application/json; charset=utf-8" }, `${json}\n`);
  }

  /**
   * Resolves when the client has taken the bytes, which pauses the sender. A client that stops
   * reading is disconnected. Rejects with ABORTED if the client has gone.
   */
  async write(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length; at += WRITE_BYTES) {
      this.signal.throwIfAborted();
      if (!this.response.write(bytes.subarray(at, at + WRITE_BYTES))) await this.#until("drain");
    }
  }

  #until(event: "drain" | "finish"): Promise<void> {
    const { request, response, signal } = this;
    return new Promise((resolve) => {
      const slow = this.context.ports.timers.after(LIMITS.slowReaderMs, () =>
        request.socket.destroy(),
      );
      const settle = (): void => {
        slow.cancel();
        response.off(event, settle);
        signal.removeEventListener("abort", settle);
        resolve();
      };
      response.on(event, settle);
      signal.addEventListener("abort", settle);
    });
  }

  /** The result of a write is never refused, because the write has already happened. */
  #holdResponse(bytes: number): void {
    const { responsesBytes } = this.context.limits;
    if (this.method === "GET" && this.#usage.responsesBytes >= responsesBytes) {
      const message = `clients have not read ${responsesBytes} bytes of responses; try again`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
    this.#responseBytes += bytes;
    this.#usage.responsesBytes += bytes;
  }

  #checkBody(moreBytes: number): void {
    const { bodiesBytes, bodyBytes } = this.context.limits;
    if (this.#bodyBytes + moreBytes > bodyBytes) {
      const message = `the body has more than ${bodyBytes} bytes, which is the limit; split the request`;
      throw new HttpError(413, "LIMIT_EXCEEDED", message, "body");
    }
    if (this.#usage.bodiesBytes + moreBytes > bodiesBytes) {
      const message = `the bodies of the requests in progress would exceed ${bodiesBytes} bytes; try again`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
  }
}

const ENDED = new OttlaError("ABORTED", "the client has closed the connection");
