/** Turns a request frame into a response: decodes it, calls the handler and encodes the result. */

import { readInt16 } from "../../base/bytes.ts";
import { ANONYMOUS, anonymousCaller } from "../../broker/caller.ts";
import type { BrokerAccess } from "../../broker/caller-api.ts";
import { APIS, type ApiName } from "../../kafka-wire/api-keys.ts";
import {
  decodeRequest,
  decodeRequestHeader,
  encodeResponse,
  type RequestHeader,
  type ResponseInputs,
  readdressResponse,
} from "../../kafka-wire/messages.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ByteRateKey } from "../../security/quota/rates.ts";
import type { Answer, Connection, RequestServer } from "./connection.ts";
import { Disconnect, type Handler, type Handlers, type ServerState } from "./handler.ts";
import { apiVersionsRefusal } from "./handlers/api-versions.ts";

/** The broker times Produce itself, and the duration of a Fetch is mostly its wait for data. */
const NOT_TIMED: ReadonlySet<ApiName> = new Set(["Produce", "Fetch", "ShareFetch"]);
const PRODUCE_KEY = APIS.Produce.key;
/**
 * Requests that a client may send just before it disconnects, without waiting for a response. EndTxn
 * must not be one: served late, it could end the client's next transaction (KAFKA-17754).
 */
const CHANGES: ReadonlySet<number> = new Set([
  PRODUCE_KEY,
  APIS.OffsetCommit.key,
  APIS.LeaveGroup.key,
]);
const HEARTBEATS: ReadonlySet<number> = new Set([
  APIS.ConsumerGroupHeartbeat.key,
  APIS.ShareGroupHeartbeat.key,
]);

const QUOTAS: Partial<Record<ApiName, ByteRateKey>> = {
  Produce: "producer_byte_rate",
  Fetch: "consumer_byte_rate",
  ShareFetch: "consumer_byte_rate",
};

export class KafkaRequests implements RequestServer {
  readonly #ports: Ports;
  readonly #broker: BrokerAccess;
  readonly #server: ServerState;
  readonly #handlers: Handlers;
  /** Encoded Metadata responses, keyed by the response object. */
  readonly #encoded = new WeakMap<object, readonly Uint8Array[]>();

  constructor(
    ports: Ports,
    options: {
      readonly broker: BrokerAccess;
      readonly server: ServerState;
      readonly handlers: Handlers;
    },
  ) {
    this.#ports = ports;
    this.#broker = options.broker;
    this.#server = options.server;
    this.#handlers = options.handlers;
  }

  pipelines(frame: Uint8Array): boolean {
    return readInt16(frame, 0) === PRODUCE_KEY;
  }

  changes(frame: Uint8Array): boolean {
    const key = readInt16(frame, 0);
    return CHANGES.has(key) || (HEARTBEATS.has(key) && leavesGroup(frame));
  }

  serve(frame: Uint8Array, connection: Connection): Answer | Promise<Answer> {
    const header = decodeRequestHeader(frame);
    if (!header.ok) return { close: `malformed request header: ${header.reason}` };
    const { api, apiKey, apiVersion, supported, correlationId } = header.value;
    const handler = api === undefined ? undefined : this.#handlers[api];
    if (api === undefined || handler === undefined) {
      return { close: `API ${apiKey} is not supported` };
    }
    if (!supported) {
      if (api === "ApiVersions") {
        // A newer client learns the supported versions from a version 0 response.
        const body = apiVersionsRefusal();
        return { chunks: encodeResponse({ api, version: 0, correlationId, body }) };
      }
      return { close: `version ${apiVersion} of ${api} is not supported` };
    }
    return this.#handle(api, handler as Handler<ApiName>, header.value, frame, connection);
  }

  #handle<Name extends ApiName>(
    api: Name,
    handler: Handler<Name>,
    header: RequestHeader,
    frame: Uint8Array,
    connection: Connection,
  ): Answer | Promise<Answer> {
    const { apiVersion: version, correlationId, clientId, bodyAt } = header;
    const request = decodeRequest(api, version, frame, bodyAt);
    if (!request.ok) return { close: `malformed ${api} request: ${request.reason}` };
    const startedMs = this.#ports.clock.monotonicMs();
    const answer = (body: ResponseInputs[Name] | undefined): Answer => {
      this.#time(api, startedMs);
      const quota = QUOTAS[api];
      const throttleMs = quota === undefined ? 0 : broker.throttleMs(quota);
      if (body === undefined) return { chunks: undefined, throttleMs };
      const sent = throttleMs === 0 ? body : { ...body, throttleTimeMs: throttleMs };
      const chunks = this.#encode(api, version, correlationId, sent);
      const { throttleTimeMs = 0 } = sent as { readonly throttleTimeMs?: number };
      return { chunks, throttleMs: throttleTimeMs };
    };
    const { listenerName, principal = ANONYMOUS, stream } = connection;
    const anonymous = anonymousCaller(listenerName, stream.remoteHost, clientId ?? "");
    const caller = principal === ANONYMOUS ? anonymous : { ...anonymous, principal };
    const broker = this.#broker.as(caller);
    try {
      const served = handler(request.value, {
        broker,
        ports: this.#ports,
        server: this.#server,
        connection,
        version,
      });
      return served instanceof Promise ? served.then(answer).catch(closeOf) : answer(served);
    } catch (thrown) {
      return closeOf(thrown);
    }
  }

  /** Metadata returns the same object to callers with the same view, and it is encoded once. */
  #encode<Name extends ApiName>(
    api: Name,
    version: number,
    correlationId: number,
    body: ResponseInputs[Name],
  ): readonly Uint8Array[] {
    const known = this.#encoded.get(body);
    if (known !== undefined) return readdressResponse(known, correlationId);
    const chunks = encodeResponse({ api, version, correlationId, body });
    if (api === "Metadata") this.#encoded.set(body, chunks);
    return chunks;
  }

  #time(api: ApiName, startedMs: number): void {
    if (NOT_TIMED.has(api)) return;
    const { clock, meter } = this.#ports;
    const seconds = (clock.monotonicMs() - startedMs) / 1_000;
    meter.observe("ottla_request_duration_seconds", { request: api }, seconds);
  }
}

/**
 * Only a heartbeat that leaves is served after a disconnect. One that joins would make a member that
 * holds partitions until its session expires.
 */
function leavesGroup(frame: Uint8Array): boolean {
  const header = decodeRequestHeader(frame);
  if (!header.ok) return false;
  const { api, apiVersion, bodyAt } = header.value;
  if (api !== "ConsumerGroupHeartbeat" && api !== "ShareGroupHeartbeat") return false;
  const request = decodeRequest(api, apiVersion, frame, bodyAt);
  return request.ok && request.value.memberEpoch < 0;
}

/** Any exception other than `Disconnect` is a bug, and is rethrown. */
function closeOf(thrown: unknown): Answer {
  if (thrown instanceof Disconnect) return { close: thrown.message };
  throw thrown;
}
