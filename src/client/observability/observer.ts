/**
 * Passes one client's events to its listeners, logger, diagnostics channels and metrics. It uses no
 * timer and no randomness, so observing a client does not change what the client does.
 */
import type { Diagnostics, DiagnosticsChannel } from "../../ports/diagnostics.ts";
import { invalidArgument } from "../arguments.ts";
import {
  type AllEvents,
  type ClientIdentity,
  type ClientKind,
  EVENT_NAMES,
  type EventName,
  LOG_LINES,
  type LogLevel,
} from "./events.ts";
import { ClientMetrics, checkMetricNames } from "./metrics.ts";
import {
  type ClientLogger,
  checkObservability,
  type MetricsOptions,
  type ObservabilityOptions,
} from "./options.ts";
import type { ClientStatus } from "./status.ts";
import { Tracing } from "./tracing.ts";

type Listener = (event: never) => unknown;

export interface ObserverOptions extends ObservabilityOptions {
  readonly clientId?: string | undefined;
  readonly groupId?: string | undefined;
}

export class Observer {
  readonly tracing: Tracing | undefined;
  /** Set by `start` if metrics are on. */
  metrics: ClientMetrics | undefined;
  readonly #logger: ClientLogger | undefined;
  readonly #metricsOptions: MetricsOptions | undefined;
  readonly #diagnostics: Diagnostics;
  readonly #channels = new Map<EventName, DiagnosticsChannel>();
  /** A list is replaced, never changed, so an event goes to the listeners that it was emitted for. */
  readonly #listeners = new Map<EventName, readonly { readonly listener: Listener }[]>();
  #identity: ClientIdentity;
  #hasWarned = false;

  /** Throws INVALID_ARGUMENT. */
  constructor(options: ObserverOptions, diagnostics: Diagnostics) {
    const { clientId = "ottla", groupId, logger, metrics, openTelemetry } = options;
    checkObservability({ logger, metrics, openTelemetry });
    if (metrics !== undefined) checkMetricNames(metrics);
    this.#logger = logger;
    this.#metricsOptions = metrics;
    this.#diagnostics = diagnostics;
    this.#identity = { client: "admin", clientId };
    this.tracing = openTelemetry && new Tracing(openTelemetry, clientId, groupId);
  }

  /** Called last in a client's constructor, so that a rejected option leaves no metrics behind. */
  start(client: ClientKind, status: () => ClientStatus): void {
    this.#identity = { ...this.#identity, client };
    for (const name of EVENT_NAMES[client]) {
      this.#channels.set(name, this.#diagnostics.channel(`ottla:${name}`));
    }
    if (this.#metricsOptions === undefined) return;
    this.metrics = new ClientMetrics(this.#metricsOptions, this.#identity, status);
  }

  /** Adds an event listener. Returns a function that removes it. Throws INVALID_ARGUMENT. */
  on(name: EventName, listener: Listener): () => void {
    const names = EVENT_NAMES[this.#identity.client];
    if (!names.includes(name)) throw invalidArgument("event", name, `one of ${names.join(", ")}`);
    if (typeof listener !== "function") throw invalidArgument("listener", listener, "a function");
    const entry = { listener };
    const current = () => this.#listeners.get(name) ?? [];
    this.#listeners.set(name, [...current(), entry]);
    return () => {
      this.#listeners.set(
        name,
        current().filter((each) => each !== entry),
      );
    };
  }

  /** Whether anything receives this event. */
  wants(name: EventName): boolean {
    return this.metrics !== undefined || this.#isHeard(name);
  }

  /** Makes a process warning of an event that no logger, listener or channel receives. */
  warnUnlessHeard(name: EventName, message: string): void {
    if (!this.#isHeard(name)) this.#diagnostics.warn(message);
  }

  #isHeard(name: EventName): boolean {
    return (
      this.#logger !== undefined ||
      (this.#listeners.get(name)?.length ?? 0) > 0 ||
      this.#channels.get(name)?.hasSubscribers === true
    );
  }

  emit<Name extends EventName>(
    name: Name,
    fields: Omit<AllEvents[Name], keyof ClientIdentity>,
  ): void {
    if (!this.wants(name)) return;
    const event = { ...this.#identity, ...fields } as AllEvents[Name];
    this.metrics?.onEvent(event);
    const listeners = this.#listeners.get(name) ?? [];
    // The application's code runs in a microtask, because it may call the client, which is in the
    // middle of a step here.
    this.#later("logger", () => {
      const [level, message] = LOG_LINES[name](event);
      const { error: err, ...rest } = event as { readonly error?: unknown };
      return this.#log(level, err === undefined ? rest : { ...rest, err }, message);
    });
    this.#later("channel", () => this.#channels.get(name)?.publish(event));
    for (const { listener } of listeners)
      this.#later(`${name} listener`, () => listener(event as never));
  }

  /** For what the application must learn even without a logger. It then becomes a process warning. */
  alert(message: string): void {
    if (this.#logger === undefined) this.#diagnostics.warn(message);
    else this.#later("logger", () => this.#log("warn", this.#identity, message));
  }

  close(): void {
    this.metrics?.close();
    this.metrics = undefined;
  }

  #log(level: LogLevel, fields: object, message: string): unknown {
    return this.#logger?.[level](fields, message);
  }

  #later(what: string, call: () => unknown): void {
    Promise.resolve()
      .then(call)
      .catch((err: unknown) => {
        if (this.#logger === undefined || what === "logger") throw err;
        return this.#log("error", { ...this.#identity, err }, `${what} threw`);
      })
      .catch((err: unknown) => {
        if (this.#hasWarned) return;
        this.#hasWarned = true;
        const why = err instanceof Error ? `: ${err.message}` : "";
        this.#diagnostics.warn(`the ${this.#identity.client}'s ${what} threw${why}`);
      });
  }
}
