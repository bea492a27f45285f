/**
 * The SDK's way to brokers over the simulated network: delays, held and reset links, killed and
 * paused brokers all come from there. Each call and each stream has a connection of its own, where
 * gRPC shares one: so calls overtake each other, which HTTP/2 allows as well, and a reset link
 * breaks all of them at times of their own. As a channel of gRPC does, a connection that could not be
 * made refuses calls at once until it is time for the next attempt. What is sent and how an end is
 * told are the code that ships (`src/client/cluster/wire.ts`).
 */

import { Metadata, type ServiceError, status } from "@grpc/grpc-js";
import { onAbort } from "../../adapters/system/on-abort.ts";
import type { BrokerAddress } from "../../client/cluster/core/metadata-cache.ts";
import { RECONNECT_BACKOFF } from "../../client/cluster/core/retry-delay.ts";
import type {
  Calls,
  FetchRequest,
  FetchResponse,
  GroupAnswersMessage,
  GroupCallsMessage,
  ProduceRequest,
  ProduceResponse,
  ShareRequest,
  ShareResponse,
  StreamName,
  UnaryCalls,
  UnaryName,
} from "../../client/cluster/messages.ts";
import type {
  CallOptions,
  Connection,
  ProduceStream,
  StreamEvents,
  Transport,
} from "../../client/cluster/transport.ts";
import { deserializer, serializer, statusError } from "../../client/cluster/wire.ts";
import { abortedError } from "../../client/errors.ts";
import { plainBytes } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Clock, Timer, Timers } from "../../ports/clock.ts";
import type { PeerNetwork } from "../../ports/peer-network.ts";
import { type ClientDown, type ClientEnd, openClientStream } from "./client-channel.ts";

export interface SimTransportOptions {
  readonly network: PeerNetwork;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** By which gRPC's wait grows from one attempt to the next. */
const BACKOFF_GROWTH = 1.6;
const NO_CONNECTION = "no connection was made, and it is too early for another attempt";
/** How the simulated network tells that nobody was reached. */
const NOT_CONNECTED = new Set(["connection refused", "connecting timed out"]);

export class SimTransport implements Transport {
  readonly #options: SimTransportOptions;

  constructor(options: SimTransportOptions) {
    this.#options = options;
  }

  connect(address: BrokerAddress): Connection {
    return new SimConnection(this.#options, address);
  }
}

class SimConnection implements Connection {
  readonly #network: PeerNetwork;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #to: BrokerAddress;
  readonly #address: string;
  #closed = false;
  /** Before that time nobody tries to connect. */
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #backoffMs: number = RECONNECT_BACKOFF.minMs;

  constructor({ clock, network, timers }: SimTransportOptions, to: BrokerAddress) {
    this.#network = network;
    this.#clock = clock;
    this.#timers = timers;
    this.#to = to;
    this.#address = `${to.host}:${to.port}`;
  }

  call<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
    { signal, timeoutMs }: CallOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    const what = `${name} to ${this.#address}`;
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(abortedError(signal));
        return;
      }
      if (this.#closed) {
        reject(statusError(unavailable("the channel was closed"), what));
        return;
      }
      if (this.#restMs() > 0) {
        const refuse = (): void => reject(statusError(unavailable(NO_CONNECTION), what));
        this.#timers.yield().then(refuse, reject);
        return;
      }
      const stream = openClientStream(this.#network, this.#to);
      const finish = (): void => {
        timer.cancel();
        forget?.();
        stream.close();
      };
      const fail = (error: ServiceError): void => {
        finish();
        reject(statusError(error, what));
      };
      const abort = (): void => {
        finish();
        reject(abortedError(signal as AbortSignal));
      };
      const timer = this.#timers.after(timeoutMs, () =>
        fail(serviceError(status.DEADLINE_EXCEEDED, "the deadline has passed")),
      );
      const forget = signal && onAbort(signal, abort);
      stream.onMessage = (down) => {
        this.#connected();
        if (down.type === "data") return;
        if (down.code !== status.OK || down.bytes === undefined) {
          fail(errorOfStatus(down));
          return;
        }
        finish();
        resolve(deserializer(name)(down.bytes));
      };
      stream.onEnd = (reason) => {
        this.#ended(reason);
        fail(unavailable(reason));
      };
      const bytes = serializer(name)(request);
      stream.send({ type: "unary", method: name, timeoutMs, bytes: plainBytes(bytes) });
    });
  }

  openProduce(events: StreamEvents<ProduceResponse>): ProduceStream<ProduceRequest> {
    return this.#open("Produce", events);
  }

  openFetch(events: StreamEvents<FetchResponse>): ProduceStream<FetchRequest> {
    return this.#open("Fetch", events);
  }

  openSession(events: StreamEvents<GroupAnswersMessage>): ProduceStream<GroupCallsMessage> {
    return this.#open("Session", events);
  }

  openShare(events: StreamEvents<ShareResponse>): ProduceStream<ShareRequest> {
    return this.#open("ShareSession", events);
  }

  /** Tries as often as a channel does, until the time is over. */
  ready(timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      let stream: ClientEnd | undefined;
      let next: Timer | undefined;
      const finish = (): void => {
        deadline.cancel();
        next?.cancel();
        stream?.close();
      };
      const deadline = this.#timers.after(timeoutMs, () => {
        finish();
        reject(new OttlaError("NETWORK_EXCEPTION", `${this.#address} does not accept connections`));
      });
      const attempt = (): void => {
        stream = openClientStream(this.#network, this.#to);
        stream.onMessage = () => {
          this.#connected();
          finish();
          resolve();
        };
        stream.onEnd = () => {
          this.#backOff();
          next = this.#timers.after(this.#restMs(), attempt);
        };
        stream.send({ type: "open", method: "Ping" });
      };
      const restMs = this.#restMs();
      if (restMs > 0) next = this.#timers.after(restMs, attempt);
      else attempt();
    });
  }

  /** Streams that are open go on until they end, as those of a closed channel do. */
  close(): void {
    this.#closed = true;
  }

  #connected(): void {
    this.#retryAtMs = Number.NEGATIVE_INFINITY;
    this.#backoffMs = RECONNECT_BACKOFF.minMs;
  }

  #ended(reason: string): void {
    if (NOT_CONNECTED.has(reason)) this.#backOff();
  }

  /** Attempts that were under way together count as one. */
  #backOff(): void {
    if (this.#restMs() > 0) return;
    this.#retryAtMs = this.#clock.monotonicMs() + this.#backoffMs;
    this.#backoffMs = Math.min(RECONNECT_BACKOFF.maxMs, this.#backoffMs * BACKOFF_GROWTH);
  }

  /** 0: a connection may be made now. */
  #restMs(): number {
    return Math.max(0, this.#retryAtMs - this.#clock.monotonicMs());
  }

  #open<Name extends StreamName>(
    method: Name,
    events: StreamEvents<Calls[Name]["response"]>,
  ): ProduceStream<Calls[Name]["request"]> {
    const serialize = serializer(method);
    const deserialize = deserializer(method);
    const what = `${method} to ${this.#address}`;
    let ended = false;
    const end = (error: OttlaError, isClean = false): void => {
      if (ended) return;
      ended = true;
      events.onEnd(error, isClean);
    };
    if (this.#restMs() > 0) {
      const refuse = (): void => end(statusError(unavailable(NO_CONNECTION), what));
      this.#timers.yield().then(refuse, refuse);
      const close = (): void => {
        ended = true;
      };
      return { send: () => {}, finish: () => {}, close };
    }
    const stream = openClientStream(this.#network, this.#to);
    stream.onMessage = (down) => {
      if (ended) return;
      this.#connected();
      if (down.type === "data") {
        events.onMessage(deserialize(down.bytes));
        return;
      }
      stream.close();
      if (down.code !== status.OK) end(statusError(errorOfStatus(down), what));
      else {
        const message = `${this.#address} ended the ${method} stream`;
        end(new OttlaError("NETWORK_EXCEPTION", message), true);
      }
    };
    stream.onEnd = (reason) => {
      this.#ended(reason);
      end(statusError(unavailable(reason), what));
    };
    stream.send({ type: "open", method });
    return {
      send: (request, handedOver) => {
        if (ended) return;
        stream.send({ type: "data", bytes: plainBytes(serialize(request)) });
        const told = (): void => (ended ? undefined : handedOver?.());
        if (handedOver !== undefined) this.#timers.yield().then(told, told);
      },
      finish: () => {
        stream.send({ type: "end" });
      },
      close: () => {
        ended = true;
        stream.close();
      },
    };
  }
}

function errorOfStatus(down: Extract<ClientDown, { type: "status" }>): ServiceError {
  return serviceError(down.code, down.details, down.metadata);
}

function unavailable(reason: string): ServiceError {
  return serviceError(status.UNAVAILABLE, reason);
}

function serviceError(
  code: number,
  details: string,
  fields: Readonly<Record<string, string>> = {},
): ServiceError {
  const metadata = new Metadata();
  for (const [key, value] of Object.entries(fields)) metadata.set(key, value);
  return Object.assign(new Error(details), { code, details, metadata });
}
