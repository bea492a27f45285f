/** Handles one unary call, independent of the transport. */
import type { CallerApi } from "../../broker/caller-api.ts";
import type { BrokerConfig } from "../../config/broker-config.ts";
import { OttlaError, toOttlaError } from "../../model/errors.ts";
import type { Ports } from "../../ports/ports.ts";
import type { AdminMethod } from "./admin.ts";
import { MALFORMED } from "./decoder.ts";

export interface UnaryContext {
  readonly broker: CallerApi;
  readonly ports: Pick<Ports, "clock" | "hashes" | "meter" | "random">;
  readonly config: Pick<BrokerConfig, "requestTimeoutMs">;
}

export interface UnaryRequest {
  readonly name: string;
  readonly method: AdminMethod<object, object>;
  readonly request: object | typeof MALFORMED;
  /** The time until the client's deadline; Infinity without one. */
  readonly leftMs: number;
}

/** Returns the response message. A rejection becomes the call's status. */
export async function answerUnary(context: UnaryContext, call: UnaryRequest): Promise<object> {
  const { broker, config, ports } = context;
  const { leftMs, method, name, request } = call;
  const startedMs = ports.clock.monotonicMs();
  try {
    if (request === MALFORMED) {
      throw new OttlaError("INVALID_REQUEST", "the message does not follow ottla.proto");
    }
    const timeoutMs = Math.min(config.requestTimeoutMs, Math.max(1, leftMs));
    return await method.handle(request, { broker, ports, timeoutMs });
  } catch (thrown) {
    const error = toOttlaError(thrown).code;
    ports.meter.count("kafka_network_requestmetrics_errors_total", { request: name, error }, 1);
    throw thrown;
  } finally {
    const seconds = (ports.clock.monotonicMs() - startedMs) / 1_000;
    ports.meter.observe("ottla_request_duration_seconds", { request: name }, seconds);
  }
}
