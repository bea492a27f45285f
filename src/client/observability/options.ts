/**
 * The observability options of all clients. The application passes its libraries in, and their types
 * are described by shape, so that the SDK loads and compiles without them.
 */
import { invalidArgument } from "../arguments.ts";
import { LOG_LEVELS } from "./events.ts";

/** A logger with pino's argument order. An error is in the field `err`. */
export interface ClientLogger {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

/** The part of a prom-client `Registry` that the SDK uses. */
export interface MetricsRegistry {
  getSingleMetric(name: string): unknown;
  removeSingleMetric(name: string): void;
}

type MetricClass = new (configuration: never) => object;

/** The part of the `prom-client` module that the SDK uses. */
export interface PromClient {
  readonly Counter: MetricClass;
  readonly Gauge: MetricClass;
  readonly Histogram: MetricClass;
  readonly register: MetricsRegistry;
}

export interface MetricsOptions {
  /** The `prom-client` module. */
  readonly promClient: PromClient;
  /** Clients may share a registry. Default: prom-client's global one. */
  readonly registry?: MetricsRegistry | undefined;
}

/** The part of the `@opentelemetry/api` module that the SDK uses. */
export interface OpenTelemetryApi {
  readonly context: {
    active(): unknown;
    with(context: unknown, run: () => unknown): unknown;
  };
  readonly propagation: {
    inject(context: unknown, carrier: unknown): void;
    extract(context: unknown, carrier: unknown): unknown;
  };
  readonly trace: {
    getTracer(name: string): unknown;
    getSpanContext(context: unknown): unknown;
    setSpan(context: unknown, span: unknown): unknown;
  };
  readonly ROOT_CONTEXT: unknown;
}

export interface ObservabilityOptions {
  /** Receives a line for each event. A pino logger or `console` fits. */
  readonly logger?: ClientLogger | undefined;
  /** Registers the client's Prometheus metrics until it is closed. */
  readonly metrics?: MetricsOptions | undefined;
  /**
   * The `@opentelemetry/api` module. The client then creates spans and carries trace context in
   * record headers.
   */
  readonly openTelemetry?: OpenTelemetryApi | undefined;
}

function hasFunctions(value: unknown, ...names: readonly string[]): boolean {
  const members = value as Readonly<Record<string, unknown>> | null | undefined;
  return names.every((name) => typeof members?.[name] === "function");
}

/** Throws INVALID_ARGUMENT. */
export function checkObservability({ logger, metrics, openTelemetry }: ObservabilityOptions): void {
  if (logger !== undefined && !hasFunctions(logger, ...LOG_LEVELS)) {
    throw invalidArgument("logger", logger, "an object with debug, info, warn and error methods");
  }
  if (metrics !== undefined) {
    if (!hasFunctions(metrics?.promClient, "Counter", "Gauge", "Histogram")) {
      const expected = "{ promClient, registry? }, where promClient is the prom-client module";
      throw invalidArgument("metrics", metrics, expected);
    }
    const registry = metrics.registry ?? metrics.promClient.register;
    if (!hasFunctions(registry, "getSingleMetric", "removeSingleMetric")) {
      throw invalidArgument("metrics.registry", registry, "a prom-client Registry");
    }
  }
  if (openTelemetry === undefined) return;
  const isApi =
    hasFunctions(openTelemetry?.trace, "getTracer") &&
    hasFunctions(openTelemetry.context, "active") &&
    hasFunctions(openTelemetry.propagation, "inject") &&
    openTelemetry.ROOT_CONTEXT !== undefined;
  if (isApi) return;
  const expected = "the @opentelemetry/api module";
  throw invalidArgument("openTelemetry", openTelemetry, expected);
}
