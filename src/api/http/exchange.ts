/** One API request and its response, with the limits on bodies, streams and slow readers. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import type { JobOwner } from "../../adapters/workers/job-queue.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { HttpApi } from "../../core/config/http-config.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import type { Turns } from "../../ports/turns.ts";
import type { BrokerAccess, CallerApi } from "../../server/access/caller-api.ts";
import { anonymousCaller, type Caller } from "../../server/operations/caller.ts";
import { ClientSpeed } from "../services/gateway/client-speed.ts";
import type { Gateway } from "../services/gateway/gateway.ts";
import { ownerOf } from "../services/gateway/reader.ts";
import type { Registry } from "../services/registry/registry.ts";
import { HttpError } from "./errors.ts";
import { type HttpLimits, WRITE_BYTES } from "./limits.ts";
import type { HttpLogin } from "./login.ts";
import { receiveBody } from "./request-body.ts";
import type { Usage } from "./usage.ts";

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

export const JSON_HEADERS = { "content-type": "application/json; charset=utf-8" } as const;

/** A body or a list of records within this share of its limit is admitted when the limit is used up. */
const SMALL_SHARE = 1 / 1024;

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
  readonly client: ClientSpeed;
  readonly turns: Turns;
  readonly #usage: Usage;
  readonly #ended = new AbortController();
  readonly #receiving = new AbortController();
  #isReceiving = false;
  #bodyBytes = 0;
  #elementsCount = 0;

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
    this.turns = context.ports.turns;
    this.client = new ClientSpeed(context.ports.clock, (reason) => {
      if (this.#isReceiving) this.#receiving.abort(reason);
      else request.socket.destroy();
    });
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

  /** For the jobs that this request gives to worker threads. */
  get owner(): JobOwner {
    return ownerOf(this.caller, this.signal, this.request.socket);
  }

  /** `Content-Type` without its parameters. */
  get mediaType(): string {
    return (this.request.headers["content-type"] ?? "").replace(/;.*/, "").trim().toLowerCase();
  }

  accepts(mediaType: string): boolean {
    return this.request.headers.accept?.toLowerCase().includes(mediaType) === true;
  }

  /** Adds a `Warning` header. Its text is a JSON string in ASCII, so that it can quote any name. */
  warn(text: string): void {
    const ascii = JSON.stringify(text).replace(
      /[^ -~]/g,
      (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
    );
    this.response.appendHeader("warning", `299 - ${ascii}`);
  }

  abort(): void {
    this.#ended.abort(ENDED);
    this.#receiving.abort(ENDED);
  }

  /** Resolves when the client has taken the whole response, or has been disconnected. */
  async flushed(): Promise<void> {
    if (!this.response.writableFinished && !this.signal.aborted) await this.#until("finish");
  }

  /** Called once, at the end. */
  release(): void {
    for (const allowance of Object.values(this.#usage)) allowance.release(this.client);
  }

  /** Rejects as soon as the declared or the received size shows an excess, or the body stops growing. */
  async body(): Promise<Buffer> {
    const { client, request, response } = this;
    const declaredBytes = Number(request.headers["content-length"] ?? 0);
    this.#checkSize(declaredBytes);
    this.#checkRoom(declaredBytes);
    if (request.headers.expect !== undefined) response.writeContinue();
    const wait = (): Timer =>
      this.context.ports.timers.after(LIMITS.slowReaderMs, () => this.#receiving.abort(STALLED));
    let slow = wait();
    let grownBytes = 0;
    const admit = (bytes: number): void => {
      this.#checkSize(this.#bodyBytes + bytes);
      this.holdBytes(bytes);
      if (this.#bodyBytes - grownBytes < LIMITS.slowSenderBytes) return;
      grownBytes = this.#bodyBytes;
      slow.cancel();
      slow = wait();
    };
    this.#isReceiving = true;
    try {
      return await receiveBody(request, { admit, client, signal: this.#receiving.signal });
    } finally {
      slow.cancel();
      this.#isReceiving = false;
    }
  }

  /** Counts bytes of the body, or of what it is encoded to. Throws THROTTLING_QUOTA_EXCEEDED. */
  holdBytes(bytes: number): void {
    this.#checkRoom(bytes);
    this.#bodyBytes += bytes;
    this.#usage.bodies.add(this.client, bytes);
  }

  /** Counts objects that the body is decoded to. Throws THROTTLING_QUOTA_EXCEEDED. */
  holdElements(count: number): void {
    const { elements } = this.#usage;
    this.#elementsCount += count;
    const isSmall = this.#elementsCount <= elements.limit * SMALL_SHARE;
    if (!isSmall && !elements.makeRoom(this.client, count)) {
      const message = `the requests in progress would exceed ${elements.limit} records, headers and other objects; try again`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
    elements.add(this.client, count);
  }

  /** Counts this request as an event stream. Throws THROTTLING_QUOTA_EXCEEDED. */
  reserveStream(): void {
    const { streams } = this.#usage;
    if (!streams.take(this.client, 1)) {
      const message = `the broker has ${streams.limit} open event streams, which is its limit; close one or use another broker`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
    this.isStream = true;
  }

  async send(status: number, headers: OutgoingHttpHeaders, body: Buffer | string): Promise<void> {
    const bytes = typeof body === "string" ? Buffer.from(body) : body;
    if (bytes.length > WRITE_BYTES) this.#holdResponse(bytes.length);
    this.response.writeHead(status, { "content-length": bytes.length, ...headers });
    if (bytes.length > WRITE_BYTES) await this.write(bytes);
    this.response.end(bytes.length > WRITE_BYTES ? undefined : bytes);
  }

  /** Sends a body that is printed only as fast as the client reads it. */
  async sendPieces(headers: OutgoingHttpHeaders, pieces: Iterable<string>): Promise<void> {
    const { response } = this;
    const rest = await this.#writeFull(pieces, () => response.writeHead(200, headers));
    if (response.headersSent) response.end(rest);
    else await this.send(200, headers, rest);
  }

  async writePieces(pieces: Iterable<string>): Promise<void> {
    await this.write(Buffer.from(await this.#writeFull(pieces, () => {})));
  }

  /** `json` is already encoded. */
  sendJson(status: number, json: string): Promise<void> {
    return this.send(status, JSON_HEADERS, `${json}\n`);
  }

  /**
   * Resolves when the client has taken the bytes, which pauses the sender. A client that stops
   * reading is disconnected. Rejects with ABORTED if the client has gone.
   */
  async write(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length; at += WRITE_BYTES) {
      this.signal.throwIfAborted();
      const part = bytes.subarray(at, at + WRITE_BYTES);
      if (!this.response.write(part)) await this.#until("drain");
      this.client.advance(part.length);
    }
  }

  /** Returns the end of the text, which is less than one write. */
  async #writeFull(pieces: Iterable<string>, writeHead: () => void): Promise<string> {
    let text = "";
    for (const piece of pieces) {
      text += piece;
      if (text.length >= WRITE_BYTES) {
        if (!this.response.headersSent) writeHead();
        await this.write(Buffer.from(text));
        text = "";
      }
      if (this.turns.isSpent) await this.turns.next("large");
    }
    return text;
  }

  #until(event: "drain" | "finish"): Promise<void> {
    const { request, response, signal } = this;
    const waiting = new Promise<void>((resolve) => {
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
    return this.client.waitFor(waiting);
  }

  /** The result of a write is never refused, because the write has already happened. */
  #holdResponse(bytes: number): void {
    const { responses } = this.#usage;
    if (this.method === "GET" && !responses.makeRoom(this.client, 1)) {
      const message = `clients have not read ${responses.limit} bytes of responses; try again`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
    responses.add(this.client, bytes);
  }

  #checkSize(bytes: number): void {
    const { bodyBytes } = this.context.limits;
    if (bytes > bodyBytes) {
      const message = `the body has more than ${bodyBytes} bytes, which is the limit; split the request`;
      throw new HttpError(413, "LIMIT_EXCEEDED", message, "body");
    }
  }

  #checkRoom(moreBytes: number): void {
    const { bodiesBytes } = this.context.limits;
    const isSmall = this.#bodyBytes + moreBytes <= bodiesBytes * SMALL_SHARE;
    if (!isSmall && !this.#usage.bodies.makeRoom(this.client, moreBytes)) {
      const message = `the bodies of the requests in progress would exceed ${bodiesBytes} bytes; try again`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
  }
}

const ENDED = new OttlaError("ABORTED", "the client has closed the connection");
const STALLED = new HttpError(
  408,
  "REQUEST_TIMED_OUT",
  `the body grew by less than ${LIMITS.slowSenderBytes} bytes in ${LIMITS.slowReaderMs} ms; send the request again`,
  "body",
);
