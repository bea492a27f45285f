/**
 * Admits a listener's API requests and hands each to the API that owns its path. Every API is
 * loaded at its first request, so a broker pays only for those that are used.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { type HttpApi, httpAllowedHosts } from "../../core/config/http-config.ts";
import { type OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Ports } from "../../ports/ports.ts";
import { checkHost, checkOrigin, SECURITY_HEADERS } from "./browser-checks.ts";
import { HttpError, type Refusal, refusalOf, shown } from "./errors.ts";
import { type ApiContext, Exchange } from "./exchange.ts";
import { registryRefusal } from "./registry/errors.ts";
import { Repeats } from "./repeats.ts";
import { discardBody } from "./request-body.ts";
import { restRefusal } from "./rest-proxy/errors.ts";
import { Allowance, newUsage, type Usage } from "./usage.ts";

interface Mount {
  /** It is served if the listener has one of these. */
  readonly apis: readonly HttpApi[];
  readonly paths: RegExp;
  /** Where to begin, for the message of a 404. */
  readonly entry: string;
  readonly load: () => Promise<{ serve(exchange: Exchange): Promise<void> }>;
  /** Served without a login. The console's files show the login form. */
  readonly isPublic?: true;
  /** For an API that has its own form of errors. */
  readonly refusal?: (error: OttlaError) => Refusal;
}

/** The first mount that matches gets the request. */
const MOUNTS: readonly Mount[] = [
  {
    apis: ["records", "admin"],
    paths: /^\/api\/v1(?:\/|$)/,
    entry: "/api/v1",
    load: () => import("./v1/api.ts"),
  },
  {
    apis: ["records"],
    paths: /^\/(?:topics|brokers|consumers)(?:\/|$)/,
    entry: "/topics",
    load: () => import("./rest-proxy/api.ts"),
    refusal: restRefusal,
  },
  {
    apis: ["console"],
    paths: /^\/(?:$|console(?:\/|$))/,
    entry: "/console/",
    isPublic: true,
    load: () => import("./console-files.ts"),
  },
  {
    apis: ["registry"],
    paths:
      /^\/(?:$|(?:subjects|schemas|compatibility|config|mode|contexts|associations|dek-registry|exporters|registry|v1\/metadata)(?:\/|$))/,
    entry: "/subjects",
    load: () => import("./registry/api.ts"),
    refusal: registryRefusal,
  },
];

/** Nginx's status for a client that left before the response. It appears only in the metrics. */
const CLIENT_CLOSED = 499;
/** How long a client may go on sending a body that was refused. */
const DISCARD_MS = 2_000;

/** The listeners of one broker share its memory, so they share the limits on it. */
const USAGES = new WeakMap<Ports, Usage>();

export class Apis {
  readonly #context: ApiContext;
  readonly #mounts: readonly Mount[];
  readonly #loaded = new Map<Mount, ReturnType<Mount["load"]>>();
  readonly #hosts: readonly string[];
  readonly #exchanges = new Set<Exchange>();
  readonly #requests: Allowance;
  readonly #usage: Usage;
  readonly #repeats: Repeats;

  constructor(context: ApiContext) {
    const { config, names } = context;
    this.#context = context;
    this.#repeats = new Repeats(context.ports);
    this.#mounts = MOUNTS.filter(({ apis }) => apis.some((api) => names.includes(api)));
    const listeners = [...config.listeners, ...config.advertisedListeners];
    this.#hosts = [...httpAllowedHosts(config), ...listeners.map(({ host }) => host.toLowerCase())];
    this.#requests = new Allowance({ max: context.limits.requestsCount });
    const usage = USAGES.get(context.ports);
    this.#usage = usage ?? newUsage(context.limits, context.ports.memory.pools);
    if (usage !== undefined) return;
    USAGES.set(context.ports, this.#usage);
    context.ports.meter.onCollect((set) =>
      set("ottla_http_event_streams", {}, this.#usage.streams.total),
    );
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { clock, meter } = this.#context.ports;
    const startedMs = clock.monotonicMs();
    const exchange = new Exchange(request, response, this.#context, this.#usage);
    const abort = (): void => exchange.abort();
    const { socket } = request;
    socket.setMaxListeners(0).once("close", abort);
    if (socket.destroyed) abort();
    for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.setHeader(name, value);
    response.setHeader("cache-control", "no-store");
    this.#repeats.mark(request, response);
    this.#exchanges.add(exchange);
    try {
      await this.#dispatch(exchange);
    } catch (thrown) {
      await this.#refuse(exchange, thrown);
    } finally {
      await exchange.flushed();
      socket.off("close", abort);
      this.#exchanges.delete(exchange);
      this.#requests.release(exchange.client);
      exchange.release();
      const { route } = exchange;
      const status = response.headersSent ? response.statusCode : CLIENT_CLOSED;
      meter.count("ottla_http_requests_total", { route, status }, 1);
      const seconds = (clock.monotonicMs() - startedMs) / 1_000;
      if (!exchange.isStream)
        meter.observe("ottla_http_request_duration_seconds", { route }, seconds);
    }
  }

  /** Ends the event streams, whose clients then reconnect to another broker. */
  endStreams(): void {
    for (const { isStream, response } of this.#exchanges) if (isStream) response.destroy();
  }

  /** The console and the registry share `/`. A registry client asks for JSON, and a browser does not. */
  #mountOf(exchange: Exchange): Mount | undefined {
    const matches = ({ paths }: Mount): boolean => paths.test(exchange.path);
    const wantsRegistry = exchange.path === "/" && exchange.accepts("json");
    return wantsRegistry ? this.#mounts.findLast(matches) : this.#mounts.find(matches);
  }

  async #dispatch(exchange: Exchange): Promise<void> {
    const { broker, method, path, request, response } = exchange;
    if (!this.#requests.take(exchange.client, 1)) {
      response.setHeader("connection", "close");
      const message = `the listener is serving ${this.#requests.limit} requests, which is its limit; try again`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
    // A listener on every interface is advertised under a host that only the metadata has.
    const { endpoints = [] } = broker.image().brokers.get(broker.brokerId) ?? {};
    checkHost(request.headers, [
      ...this.#hosts,
      ...endpoints.map(({ host }) => host.toLowerCase()),
    ]);
    checkOrigin(method, request.headers);
    const mount = this.#mountOf(exchange);
    if (mount === undefined) {
      const entries = this.#mounts.map(({ entry }) => entry).join(", ");
      const message = `the path ${shown(path)} does not exist; this listener serves ${entries}, /metrics and /health/ready`;
      throw new HttpError(404, "INVALID_REQUEST", message, "path");
    }
    const loaded = this.#loaded.get(mount) ?? mount.load();
    this.#loaded.set(mount, loaded);
    const { login } = this.#context;
    if (login !== undefined && !mount.isPublic) exchange.caller = await login.callerOf(request);
    const unwatch = exchange.caller.session?.onEnd(() => endWithSession(exchange));
    try {
      const api = await loaded;
      if (exchange.turns.isSpent) await exchange.turns.next("small");
      await api.serve(exchange);
    } finally {
      unwatch?.();
    }
  }

  async #refuse(exchange: Exchange, thrown: unknown): Promise<void> {
    const { request, response, route, signal } = exchange;
    const { logger, timers } = this.#context.ports;
    if (signal.aborted) return;
    const error = toOttlaError(thrown);
    if (error.code === "UNKNOWN_SERVER_ERROR") {
      logger.error("an HTTP request failed", { route, error: thrown });
    }
    if (response.headersSent) {
      if (!response.writableEnded) request.socket.destroy();
      return;
    }
    if (!request.complete) {
      // Closing at once would reset the connection, and the client could lose the response.
      const late = timers.after(DISCARD_MS, () => request.complete || request.socket.destroy());
      discardBody(request.once("close", () => late.cancel()));
    }
    const mount = this.#mountOf(exchange);
    const { body, mediaType, status } = (mount?.refusal ?? refusalOf)(error);
    if (status === 401) this.#context.login?.challenge(request, response);
    if ((status === 429 || status === 503) && !response.hasHeader("retry-after")) {
      response.setHeader("retry-after", "1");
    }
    // Sending fails only if the client has gone.
    await exchange
      .send(status, { "content-type": mediaType }, `${JSON.stringify(body)}\n`)
      .catch(() => undefined);
  }
}

/** Ends an event stream, or an upload that is still in progress. The client's retry gets a 401. */
function endWithSession({ isStream, request }: Exchange): void {
  if (isStream || !request.complete) request.socket.destroy();
}
