/**
 * The transport over gRPC. Calls and streams to a broker share a connection, but fetches and queues
 * have their own, so that no commit or heartbeat waits behind their records.
 */
import { type Client, Metadata, type ServiceError, status } from "@grpc/grpc-js";
import { DialingClient } from "../../adapters/http2/dialing-client.ts";
import type { KeepaliveTiming } from "../../adapters/http2/keepalive.ts";
import { watchAttempt, watchResponses } from "../../adapters/http2/receiving.ts";
import { onAbort } from "../../adapters/system/on-abort.ts";
import { formatAddress } from "../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Clock } from "../../ports/clock.ts";
import { abortedError, isDenied } from "../errors.ts";
import { clientSecurity, type SecurityOptions } from "../security.ts";
import { ChannelSecurity, type SharedSecurity } from "./channel-security.ts";
import type { BrokerAddress } from "./core/metadata-cache.ts";
import { RECONNECT_BACKOFF } from "./core/retry-delay.ts";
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
} from "./messages.ts";
import type {
  AttemptOptions,
  ClientStream,
  Connection,
  ProduceStream,
  StreamEvents,
  Transport,
} from "./transport.ts";
import { deserializer, methodPath, serializer } from "./wire.ts";

const LOGIN_CHECK_MS = 2_000;
const MESSAGE_SLACK_BYTES = 64 * 1024;

/** Node's ERR_HTTP2_OUT_OF_STREAMS, of which grpc-js passes on only the message. */
const OUT_OF_STREAMS = "No stream ID is available";

/** A broker that vanished without closing is noticed even if the client only listens. */
const KEEPALIVE: KeepaliveTiming = { checkMs: 2_500, idleMs: 7_500, timeoutMs: 5_000 };

/** A closed connection would release the worker's locks. The queue consumer times its calls itself. */
const SHARE_KEEPALIVE: KeepaliveTiming = { ...KEEPALIVE, timeoutMs: Number.POSITIVE_INFINITY };

/** Binary, because other gRPC metadata must be ASCII. */
const CLIENT_ID_KEY = "ottla-client-id-bin";
/** See `Produce` in ottla.proto. */
const FEEDBACK_KEY = "ottla-produce-feedback";
const identity = (bytes: Buffer): Buffer => bytes;

export class GrpcTransport implements Transport {
  readonly #clock: Clock;
  readonly #metadata = new Metadata();
  readonly #security: SharedSecurity;

  constructor(
    clock: Clock,
    clientId = "",
    security: SecurityOptions = {},
    headers: Readonly<Record<string, string>> = {},
  ) {
    this.#security = { ...clientSecurity(security, () => clock.monotonicMs()), hasWorked: false };
    this.#clock = clock;
    for (const [key, value] of Object.entries(headers)) this.#metadata.set(key, value);
    if (clientId !== "") this.#metadata.set(CLIENT_ID_KEY, Buffer.from(clientId));
  }

  connect(address: BrokerAddress): Connection {
    return new GrpcConnection(address, this.#clock, this.#metadata, this.#security);
  }
}

class GrpcConnection implements Connection {
  readonly #address: string;
  readonly #clock: Clock;
  readonly #newClient: () => Client;
  readonly #metadata: Metadata;
  readonly #security: SharedSecurity;
  readonly #channel: ChannelSecurity;
  readonly #another: (keepalive: KeepaliveTiming) => GrpcConnection;
  #client: Client;
  #fetching: GrpcConnection | undefined;
  #isClosed = false;

  constructor(
    address: BrokerAddress,
    clock: Clock,
    metadata: Metadata,
    security: SharedSecurity,
    keepalive: KeepaliveTiming = KEEPALIVE,
  ) {
    this.#security = security;
    this.#channel = new ChannelSecurity(address, security);
    this.#metadata = metadata;
    this.#address = formatAddress(address);
    this.#clock = clock;
    this.#newClient = () =>
      new DialingClient(address, {
        credentials: this.#channel,
        maxMessageBytes: LIMITS.grpcMessageBytes + MESSAGE_SLACK_BYTES,
        backoff: RECONNECT_BACKOFF,
        keepalive,
      });
    this.#client = this.#newClient();
    this.#another = (timing) => new GrpcConnection(address, clock, metadata, security, timing);
  }

  call<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: AttemptOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    const { login } = this.#security;
    if (login?.isRenewable !== true) return this.#call(name, request, options);
    const { generation } = login;
    return this.#call(name, request, options).catch((error: OttlaError) => {
      // The broker checks the login before it runs a call, so the retry cannot apply it twice.
      if (error.code !== "SASL_AUTHENTICATION_FAILED") throw error;
      login.refuse(generation);
      return this.#call(name, request, options);
    });
  }

  #call<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: AttemptOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    const { signal, timeoutMs, limitMs = timeoutMs } = options;
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(abortedError(signal));
        return;
      }
      // The connection to a broker that left the metadata is closed, even between two calls of one
      // operation. grpc-js would throw a plain Error, which no caller retries.
      if (this.#isClosed) {
        const message = `${name} to ${this.#address}: the connection is closed`;
        reject(new OttlaError("NETWORK_EXCEPTION", message));
        return;
      }
      const call = this.#client.makeUnaryRequest(
        methodPath(name),
        serializer(name),
        deserializer(name),
        request,
        this.#metadata,
        { deadline: this.#clock.wallMs() + Math.max(timeoutMs, limitMs) },
        (error, response) => {
          forget?.();
          if (error === null) this.#security.hasWorked = true;
          // A broker that shuts down also cancels calls. Only the caller's signal means ABORTED.
          if (error !== null && signal?.aborted === true) reject(abortedError(signal));
          else if (error !== null) reject(this.#onError(error, name));
          else resolve(response as UnaryCalls[Name]["response"]);
        },
      );
      const forget = signal === undefined ? undefined : onAbort(signal, () => call.cancel());
      if (limitMs <= timeoutMs) return;
      watchAttempt(call, this.#clock, options, () => {
        const details = `nothing arrived for ${Math.round(timeoutMs)} ms`;
        call.call?.cancelWithStatus(status.DEADLINE_EXCEEDED, details);
      });
    });
  }

  openProduce(events: StreamEvents<ProduceResponse>): ProduceStream<ProduceRequest> {
    const metadata = this.#metadata.clone();
    metadata.set(FEEDBACK_KEY, "1");
    return this.#open("Produce", events, metadata);
  }

  openFetch(events: StreamEvents<FetchResponse>): ClientStream<FetchRequest> {
    if (!this.#isClosed) this.#fetching ??= this.#another(KEEPALIVE);
    return (this.#fetching ?? this).#open("Fetch", events);
  }

  openSession(events: StreamEvents<GroupAnswersMessage>): ClientStream<GroupCallsMessage> {
    return this.#open("Session", events);
  }

  /** The stream has a connection of its own, which ends with it. */
  openShare(events: StreamEvents<ShareResponse>): ClientStream<ShareRequest> {
    const own = this.#another(SHARE_KEEPALIVE);
    const stream = own.#open("ShareSession", {
      onMessage: (response) => events.onMessage(response),
      onReceiving: events.onReceiving,
      onEnd: (error) => {
        own.close();
        events.onEnd(error);
      },
    });
    const close = (): void => {
      stream.close();
      own.close();
    };
    return { ...stream, close };
  }

  async ready(timeoutMs: number): Promise<void> {
    await Promise.all([this.#ready(timeoutMs), this.#fetching?.ready(timeoutMs)]);
  }

  #ready(timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#client.waitForReady(this.#clock.wallMs() + timeoutMs, (error) => {
        if (error === undefined) resolve();
        else
          reject(
            new OttlaError("NETWORK_EXCEPTION", `${this.#address} does not accept connections`),
          );
      });
    });
  }

  mayBeQueued(): boolean {
    return this.#channel.mayBeQueued;
  }

  close(): void {
    this.#isClosed = true;
    this.#client.close();
    this.#fetching?.close();
  }

  #onError(error: ServiceError, name: string): OttlaError {
    // An HTTP/2 connection has ids for 2^30 calls. grpc-js keeps it after that, and fails every call.
    if (error.message.includes(OUT_OF_STREAMS) && !this.#isClosed) {
      this.#client.close();
      this.#client = this.#newClient();
    }
    return this.#channel.errorOf(error, `${name} to ${this.#address}`);
  }

  /**
   * A broker ends a stream when its token expires or its user changes. A call with the current
   * credentials shows whether the stream can be opened again.
   */
  async #afterLogout(error: OttlaError): Promise<OttlaError> {
    const failure = await this.#checkLogin();
    if (failure !== undefined && isDenied(failure)) return failure;
    return new OttlaError("NETWORK_EXCEPTION", error.message, { cause: error });
  }

  #checkLogin(): Promise<OttlaError | undefined> {
    const request = { topics: [], noTopics: true, allowAutoTopicCreation: false };
    const checked = this.call("Metadata", request, { timeoutMs: LOGIN_CHECK_MS });
    return checked.then(() => undefined, toOttlaError);
  }

  /**
   * Resolves once a new stream has passed its login, or has ended. Not every broker sends headers at
   * once, but each refuses a stream before it answers a later call.
   */
  async #loggedIn(headers: Promise<unknown>, hasEnded: () => boolean): Promise<void> {
    const accepted = headers.then(() => undefined);
    while (!hasEnded()) {
      const failure = await Promise.race([accepted, this.#checkLogin()]);
      if (failure?.code !== "REQUEST_TIMED_OUT") return;
    }
  }

  #open<Name extends StreamName>(
    name: Name,
    events: StreamEvents<Calls[Name]["response"]>,
    metadata: Metadata = this.#metadata,
  ): ProduceStream<Calls[Name]["request"]> {
    const serialize = serializer(name);
    // Requests are serialized in `send`, because the caller reuses its buffers before the stream
    // writes them.
    const call = this.#client.makeBidiStreamRequest(
      methodPath(name),
      identity,
      deserializer(name),
      metadata,
      {},
    );
    const { login } = this.#security;
    const generation = login?.generation ?? 0;
    let ended = false;
    let closed = false;
    const end = (error: OttlaError, isClean = false) => {
      if (ended) return;
      ended = true;
      // A broker ends a Produce stream cleanly when its login ends.
      if (isClean && name === "Produce") login?.refuse(generation);
      if (error.code !== "SASL_AUTHENTICATION_FAILED") events.onEnd(error, isClean);
      else {
        login?.refuse(generation);
        void this.#afterLogout(error).then((last) => (closed ? undefined : events.onEnd(last)));
      }
    };
    let loggedIn: Promise<void> | undefined;
    const headers = new Promise<Metadata>((resolve) => call.once("metadata", resolve));
    call.on("data", (response: Calls[Name]["response"]) => {
      if (!ended) events.onMessage(response);
    });
    if (events.onReceiving !== undefined)
      watchResponses(call, this.#clock, () => (ended ? undefined : events.onReceiving?.()));
    call.on("error", (error: ServiceError) => end(this.#onError(error, name)));
    call.on("end", () => {
      end(new OttlaError("NETWORK_EXCEPTION", `${this.#address} ended the ${name} stream`), true);
    });
    return {
      send: (request, handedOver) => {
        if (ended) return;
        const bytes = serialize(request);
        if (handedOver === undefined) call.write(bytes);
        else {
          const report = () => setImmediate(() => (ended ? undefined : handedOver()));
          // The callback also runs after a failed write. In that case the stream ends in the same
          // turn.
          const write = () => void (ended || call.write(bytes, report));
          // A request waits for the login, so that the caller can resend it if the token is refused.
          if (login?.isRenewable) loggedIn ??= this.#loggedIn(headers, () => ended);
          if (loggedIn === undefined) write();
          else void loggedIn.then(write);
        }
      },
      finish: () => {
        call.end();
      },
      close: () => {
        ended = true;
        closed = true;
        call.cancel();
      },
    };
  }
}
