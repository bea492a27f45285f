/** The gRPC server: the public API on one of the broker's listeners. */

import type { Http2Stream } from "node:http2";
import {
  type ChannelOptions,
  Metadata,
  Server,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
} from "@grpc/grpc-js";
import { streamOf } from "../../adapters/grpc/cut-off.ts";
import { DirectWriter, inPieces } from "../../adapters/grpc/direct-writer.ts";
import { type Acceptor, closeServer, listenOn } from "../../adapters/grpc/listener.ts";
import {
  encodeWithin,
  type MessageDecoder,
  type MessageEncoder,
} from "../../adapters/grpc/messages.ts";
import { RequestMemory, readOneAhead } from "../../adapters/grpc/request-memory.ts";
import { WindowBudget } from "../../adapters/http2/receive-window.ts";
import { systemClock } from "../../adapters/system/system-clock.ts";
import type { BrokerConfig, Listener } from "../../core/config/broker-config.ts";
import { configNumber } from "../../core/config/values.ts";
import { CONFIRM_METADATA } from "../../core/model/confirmed-metadata.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { CODECS } from "../../gen/ottla.codecs.js";
import type { Ports } from "../../ports/ports.ts";
import type { BrokerAccess, CallerApi } from "../../server/access/caller-api.ts";
import { type Authenticator, loginOf } from "../../server/access/login/authenticator.ts";
import { AnswerMemory, type AnswerReader } from "../../server/operations/answer-memory.ts";
import type { Gateway } from "../services/gateway/gateway.ts";
import { BidiStream } from "./calls/bidi-stream.ts";
import { limitCalls } from "./calls/call-limit.ts";
import { startCallsInTurns } from "./calls/call-turns.ts";
import { decoder, type Received } from "./calls/decoder.ts";
import { Callers, type ServedCall } from "./calls/login.ts";
import type { AdminMethod } from "./calls/method.ts";
import { serviceError, statusOf } from "./calls/status.ts";
import { answerUnary } from "./calls/unary.ts";
import { UnreadResponses } from "./calls/unread-responses.ts";
import { addDiagnostics, type Diagnostics } from "./diagnostics.ts";
import { GRPC_LIMITS } from "./limits.ts";
import { ADMIN_METHODS } from "./methods/admin.ts";
import { GROUP_METHODS } from "./methods/groups.ts";
import { QUEUE_METHODS } from "./methods/queues.ts";
import { TRANSACTION_METHODS } from "./methods/transactions.ts";
import { LazyRecords } from "./records/lazy.ts";
import { serveFetch } from "./streams/fetch-stream.ts";
import { serveGroups } from "./streams/group-stream.ts";
import { serveProduce } from "./streams/produce-stream.ts";
import { serveShare } from "./streams/share-stream.ts";

/** A fetch response holds what one produce request held, and its envelope. */
const MESSAGE_SLACK_BYTES = 64 * 1024;

const ANSWER_BYTES = LIMITS.grpcMessageBytes + MESSAGE_SLACK_BYTES;

/** How often each stream's backpressure is re-evaluated against the shared memory. */
const BACKPRESSURE_CHECK_MS = 2_000;

/** The reason of an abort. Without one, each would make an exception of its own. */
const CANCELLED = new OttlaError("ABORTED", "the client's call has ended");

/** How long a client that is not blocked may take to answer a ping. */
const PING_MS = 10_000;

/**
 * A client that vanished without closing leaves its streams behind. The checks are frequent because
 * they also tell an uploading client that its data arrives, before it gives the connection up.
 */
const KEEPALIVE = { checkMs: 2_500, idleMs: 30_000 };

const SERVER_OPTIONS = {
  "grpc.max_receive_message_length": LIMITS.grpcMessageBytes,
  "grpc.max_send_message_length": ANSWER_BYTES,
  "grpc.max_concurrent_streams": LIMITS.streamsPerConnectionCount,
  "grpc.max_connection_idle_ms": LIMITS.connectionIdleMs,
  "grpc.enable_channelz": 0,
} as const satisfies ChannelOptions;

export interface GrpcServerOptions {
  readonly broker: BrokerAccess;
  readonly ports: Ports;
  /** Its clients are sent to the other brokers' listeners of the same name. */
  readonly listener: Omit<Listener, "protocol">;
  readonly config: Pick<BrokerConfig, "requestTimeoutMs" | "fetchMaxBytes"> &
    Partial<Pick<BrokerConfig, "properties">>;
  /** Set for a listener with TLS. */
  readonly tls?: Acceptor | undefined;
  /** Needed for a listener with TLS or a login. */
  readonly authenticator?: Authenticator | undefined;
  /** Without it, the service Records is not served. */
  readonly gateway?: { load(): Promise<Gateway> };
}

/** A worker answers no ping while its event loop is blocked, and its locks end with its connection. */
export function keepaliveTimeoutMs({
  properties = new Map(),
}: GrpcServerOptions["config"]): number {
  const longestLockMs = configNumber("broker", "group.share.max.record.lock.duration.ms", {
    properties,
  });
  return longestLockMs + PING_MS;
}

export interface GrpcServer {
  /** The bound port, which the operating system chooses if the listener has port 0. */
  readonly port: number;
  /** Ends open streams with SHUTTING_DOWN. Settles when the port is free. */
  close(): Promise<void>;
}

/** Rejects with PORT_IN_USE, or INVALID_CONFIG if the address is none of this machine's. */
export async function startGrpcServer(options: GrpcServerOptions): Promise<GrpcServer> {
  const { broker, listener, ports } = options;
  const services = new GrpcServices(options);
  const port = await listenOn(services.server, listener, {
    tls: options.tls,
    keepalive: { timeoutMs: keepaliveTimeoutMs(options.config), ...KEEPALIVE },
    windows: services.windows,
  });
  const diagnostics = addDiagnostics(services.server, broker, ports);
  ports.logger.info("clients may connect", { listener: listener.name, host: listener.host, port });
  const checks = ports.timers.every(BACKPRESSURE_CHECK_MS, () => services.checkBackpressure());
  return {
    port,
    close: () => {
      checks.cancel();
      return services.close(diagnostics);
    },
  };
}

function writeDirectly<Request>(
  stream: BidiStream<Request>,
  call: ServerDuplexStream<unknown, Buffer>,
): void {
  const direct = new DirectWriter(call);
  stream.writer = { write: (pieces, onWritten) => direct.write(inPieces(pieces), onWritten) };
}

class GrpcServices {
  readonly server: Server;
  readonly windows = new WindowBudget(
    () => this.#requestMemory.freeBytes * GRPC_LIMITS.windowsShare,
  );
  readonly #options: GrpcServerOptions;
  readonly #callers: Callers;
  readonly #streams = new Set<BidiStream<never>>();
  readonly #responses: UnreadResponses;
  readonly #requestMemory: RequestMemory;
  readonly #answerMemory: AnswerMemory;
  readonly #records: LazyRecords | undefined;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    const { authenticator, config, gateway, listener, ports } = options;
    const login = loginOf(authenticator, listener);
    this.#callers = new Callers({ listenerName: listener.name, logger: ports.logger, login });
    this.#requestMemory = new RequestMemory(
      ports.clock,
      LIMITS.grpcRequestsBytes,
      () =>
        ports.logger.warn(
          "disconnected a client because incomplete and waiting requests exceed the memory limit",
        ),
      ports.memory.pools,
    );
    const memory = new AnswerMemory(
      ports.clock,
      () => this.#readers(),
      GRPC_LIMITS.answersBytes,
      ports.memory,
      "grpc_responses",
    );
    this.#answerMemory = memory;
    this.#responses = new UnreadResponses(ports, memory);
    this.server = new Server({
      ...SERVER_OPTIONS,
      interceptors: [
        this.#requestMemory.interceptor,
        limitCalls(GRPC_LIMITS.callsCount, ports.logger),
        ...this.#callers.interceptors,
      ],
    });
    startCallsInTurns(this.server, ports.turns, ports.memory.pools);
    this.#bidi("Log/Produce", CODECS.ProduceRequest, (stream, broker, call) => {
      stream.givesFeedback = call.metadata.get("ottla-produce-feedback").length > 0;
      // The headers tell the producer that its login was accepted.
      if (stream.givesFeedback) call.sendMetadata(new Metadata());
      serveProduce({ broker, ports, stream });
    });
    this.#bidi("Log/Fetch", CODECS.FetchRequest, (stream, broker, call) => {
      writeDirectly(stream, call);
      serveFetch({ broker, stream, maxBytes: config.fetchMaxBytes, memory });
    });
    this.#bidi("Groups/Session", CODECS.GroupCalls, (stream, broker) =>
      serveGroups({ broker, ports, stream }),
    );
    this.#bidi("Queues/ShareSession", CODECS.ShareRequest, (stream, broker, call) => {
      writeDirectly(stream, call);
      serveShare({ broker, stream, memory });
    });
    for (const [service, methods] of Object.entries({
      Admin: ADMIN_METHODS,
      Groups: GROUP_METHODS,
      Queues: QUEUE_METHODS,
      Transactions: TRANSACTION_METHODS,
    })) {
      for (const [name, method] of Object.entries(methods)) {
        this.#unary(service, name, method);
      }
    }
    this.#records =
      gateway &&
      new LazyRecords(this.server, {
        gateway,
        callerOf: (call) => this.#callers.of(call),
        memory,
        open: (call) => this.#open(call),
      });
  }

  checkBackpressure(): void {
    for (const stream of this.#streams) stream.checkBackpressure();
  }

  *#readers(): Iterable<AnswerReader> {
    yield* this.#streams;
    yield* this.#responses.all;
  }

  async close(diagnostics: Diagnostics): Promise<void> {
    diagnostics.stop();
    const error = new OttlaError("SHUTTING_DOWN", "this broker is shutting down");
    for (const stream of [...this.#streams]) stream.fail(error);
    await Promise.all([closeServer(this.server), this.#records?.close()]);
  }

  #brokerFor(call: ServedCall): CallerApi {
    return this.#options.broker.as(this.#callers.of(call));
  }

  #open<Request>(call: ServerDuplexStream<unknown, Buffer>): BidiStream<Request> {
    readOneAhead(call);
    const stream = new BidiStream<Request>(call, this.#options.ports, {
      http2Stream: streamOf(call) as Http2Stream,
      onTaken: this.#requestMemory.countMessages(call),
      onQueued: (bytes) => this.#answerMemory.onQueued(bytes),
    });
    this.#streams.add(stream);
    const unwatch = this.#callers
      .of(call)
      .session?.onEnd(({ code, message }) => stream.onLogout(new OttlaError(code, message)));
    call.on("close", () => {
      this.#streams.delete(stream);
      unwatch?.();
    });
    return stream;
  }

  #bidi<Request>(
    name: string,
    type: MessageDecoder<Request>,
    serve: (
      stream: BidiStream<Request>,
      broker: CallerApi,
      call: ServerDuplexStream<unknown, Buffer>,
    ) => void,
  ): void {
    const accept = (call: ServerDuplexStream<unknown, Buffer>): void =>
      serve(this.#open(call), this.#brokerFor(call), call);
    const serialize = (message: Buffer): Buffer => message;
    this.server.register(`/ottla.v1.${name}`, accept, serialize, decoder(type), "bidi");
  }

  #unary(service: string, name: string, method: AdminMethod<object, object>): void {
    const answer = (
      call: ServerUnaryCall<Received<object>, object>,
      callback: sendUnaryData<Buffer>,
    ): void => {
      const { config, gateway, ports } = this.#options;
      const context = { broker: this.#brokerFor(call), config, gateway, ports };
      // The client may have held its message back since it logged in.
      const ended = context.broker.caller.session?.ended;
      if (ended !== undefined) {
        callback(serviceError(statusOf(new OttlaError(ended.code, ended.message), ports.logger)));
        return;
      }
      // grpc-js computes the deadline from the machine's clock.
      const leftMs = Number(call.getDeadline()) - systemClock.wallMs();
      const aborter = new AbortController();
      call.once("cancelled", () => aborter.abort(CANCELLED));
      const onTaken = this.#requestMemory.countMessages(call);
      answerUnary(context, {
        name,
        method,
        request: call.request,
        leftMs,
        confirmsMetadata: call.metadata.get(CONFIRM_METADATA).length > 0,
        signal: aborter.signal,
        check: () => this.#responses.check(call),
      })
        .finally(onTaken)
        .then(async (response) => {
          // Calls that waited for the same commit all resume in one turn.
          if (ports.turns.isSpent) await ports.turns.next("small", call.getPeer());
          return encoded(method.response, response);
        })
        .then(
          (response) => {
            callback(null, response);
            this.#responses.add(call, response.length);
          },
          (thrown: unknown) => callback(serviceError(statusOf(thrown, ports.logger))),
        );
    };
    this.server.register(
      `/ottla.v1.${service}/${name}`,
      answer,
      (response: Buffer) => response,
      decoder(method.request),
      "unary",
    );
  }
}

/** Throws LIMIT_EXCEEDED. grpc-js would refuse it, too, but only once it is in memory whole. */
function encoded(type: MessageEncoder<object>, response: object): Buffer {
  const bytes = encodeWithin(type, response, ANSWER_BYTES);
  if (bytes !== undefined) return bytes;
  const message = `the response has more than ${ANSWER_BYTES} bytes; ask for less in one request`;
  throw new OttlaError("LIMIT_EXCEEDED", message);
}
