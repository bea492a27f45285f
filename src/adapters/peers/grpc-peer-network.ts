/**
 * Streams between brokers over gRPC, with one bidirectional call for each stream. The calls to a peer
 * share an HTTP/2 connection, but replication has its own. The timeouts are chosen for fast failure
 * detection. A refused or broken connection ends its streams at once, and an unresponsive peer is
 * detected up to 1.5 s after the keepalive timeout.
 */

import {
  type ChannelOptions,
  type Client,
  credentials,
  Server,
  type ServerDuplexStream,
  type ServiceError,
  status,
} from "@grpc/grpc-js";
import type { VerifiedCertificate } from "../../core/model/certificate.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Logger } from "../../ports/logger.ts";
import type { Meter } from "../../ports/meter.ts";
import type {
  PeerAddress,
  PeerChannel,
  PeerChannels,
  PeerHandlers,
  PeerListener,
  PeerNetwork,
  PeerStream,
} from "../../ports/peer-network.ts";
import { cutOff } from "../grpc/cut-off.ts";
import { type Call, connectCall, readServedCall } from "../grpc/direct-call.ts";
import { DirectWriter, type OutgoingMessage, streamBelow } from "../grpc/direct-writer.ts";
import { certificateOfCall, closeServer, listenOn } from "../grpc/listener.ts";
import { plainDetails } from "../http2/connection-error.ts";
import { DialingClient } from "../http2/dialing-client.ts";
import type { KeepaliveTiming } from "../http2/keepalive.ts";
import type { PeerTls } from "../tls/peer-tls.ts";
import { PeerConnections } from "./peer-connections.ts";
import { senderOf } from "./peer-identity.ts";
import { type MessageCodec, PEER_CODECS } from "./peer-messages.ts";

/**
 * `send` returns false above a queue of half the peer's window, within these limits. On a slow link,
 * the sender then chooses late what goes next. `onDrain` is called at half of that.
 */
const FULL_QUEUE_BYTES = { least: 256 * 1024, most: 4 * 1024 * 1024 };
/** The stream is ended above this many queued bytes. The protocols' own windows are far smaller. */
const QUEUE_BYTES_MAX = 64 * 1024 * 1024;
/** How long a peer may take to end its side of a stream that was closed. */
const CLOSE_GRACE_MS = 1_000;
const MESSAGE_SLACK_BYTES = 64 * 1024;
const MESSAGE_BYTES_MAX = LIMITS.grpcMessageBytes + MESSAGE_SLACK_BYTES;
const KEEPALIVE_TIMEOUT_MIN_MS = 2_000;
/** Streams at rest carry a message each second, so their connection needs no ping. */
const KEEPALIVE = { checkMs: 500, idleMs: 1_000 } as const;
/** gRPC's default of one second is longer than a whole failover may take. */
const RECONNECT_BACKOFF = { minMs: 50, maxMs: 200 };

const SERVER_OPTIONS = {
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.max_send_message_length": MESSAGE_BYTES_MAX,
  "grpc.max_concurrent_streams": LIMITS.streamsPerConnectionCount,
  "grpc.enable_channelz": 0,
} as const satisfies ChannelOptions;

/** gRPC's types require a `Buffer`, but grpc-js uses only the members of `OutgoingMessage`. */
const serialize = (message: OutgoingMessage): Buffer => message as Buffer;

export class GrpcPeerNetwork implements PeerNetwork {
  readonly #logger: Logger;
  readonly #meter: Pick<Meter, "count">;
  readonly #connections = new PeerConnections((to, onConnected) => this.#connect(to, onConnected));
  readonly #keepalive: KeepaliveTiming;
  readonly #replicationCalls = new Set<Call>();
  #closed = false;
  #tls: PeerTls | undefined;
  #removedIds: ReadonlySet<number> = new Set();

  /**
   * The controller takes a broken connection for a dead broker, so a connection must outlast any
   * pause that `broker.session.timeout.ms` allows.
   */
  constructor(logger: Logger, meter: Pick<Meter, "count">, sessionTimeoutMs = 0) {
    const timeoutMs = Math.max(KEEPALIVE_TIMEOUT_MIN_MS, sessionTimeoutMs);
    this.#keepalive = { ...KEEPALIVE, timeoutMs };
    this.#logger = logger;
    this.#meter = meter;
  }

  /** Must be called before `open` and `listen`. */
  secure(tls: PeerTls): void {
    this.#tls = tls;
  }

  refuse(brokerIds: ReadonlySet<number>): void {
    this.#removedIds = brokerIds;
  }

  open<Channel extends PeerChannel>(
    to: PeerAddress,
    channel: Channel,
  ): PeerStream<PeerChannels[Channel]["up"], PeerChannels[Channel]["down"]> {
    const stream =
      channel === "replication" && !this.#closed
        ? this.#openReplication(to)
        : this.#openShared(to, channel);
    return stream as unknown as PeerStream<
      PeerChannels[Channel]["up"],
      PeerChannels[Channel]["down"]
    >;
  }

  async listen(address: PeerAddress, handlers: PeerHandlers): Promise<PeerListener> {
    const server = new Server(SERVER_OPTIONS);
    const streams = new Set<GrpcPeerStream<unknown>>();
    for (const channel of Object.keys(PEER_CODECS) as PeerChannel[]) {
      const { path, up, down } = this.#codecOf(channel);
      const handle = handlers[channel] as
        | ((stream: PeerStream<unknown, unknown>) => void)
        | undefined;
      if (handle === undefined) continue;
      const accept = (call: ServerDuplexStream<unknown, OutgoingMessage>): void => {
        const writer = new DirectWriter(call);
        const session = streamBelow(call)?.session;
        const served: Call = {
          write: (message, onWritten) => writer.write(message, onWritten),
          windowBytes: () => session?.remoteSettings.initialWindowSize,
          end: () => call.end(),
          cancel: () => cutOff(call),
          closed: new Promise((resolve) => call.once("close", resolve)),
        };
        const stream = new GrpcPeerStream(served, down.encode as MessageCodec<unknown>["encode"]);
        const receive = this.#receiver(stream, channel, certificateOfCall(call));
        readServedCall<unknown>(call, {
          maxMessageBytes: MESSAGE_BYTES_MAX,
          decode: up.decode,
          onMessage: receive,
        });
        streams.add(stream);
        call.on("end", () => stream.ended("the peer ended the stream"));
        call.on("cancelled", () => stream.ended("the connection broke"));
        call.on("error", (error) => stream.ended(error.message));
        call.on("close", () => {
          stream.ended("the connection broke");
          streams.delete(stream);
        });
        handle(stream);
      };
      server.register(path, accept, serialize, up.decode, "bidi");
    }
    const port = await listenOn(server, address, {
      tls: this.#tls?.acceptor,
      keepalive: this.#keepalive,
    });
    this.#logger.debug("listening for peers", { host: address.host, port });
    return {
      address: { host: address.host, port },
      close: async () => {
        for (const stream of streams) stream.close();
        await closeServer(server);
      },
    };
  }

  /** Ends all connections to peers; `open` fails from then on. */
  close(): void {
    this.#closed = true;
    this.#connections.close();
    for (const call of this.#replicationCalls) call.cancel();
  }

  #openShared(to: PeerAddress, channel: PeerChannel): GrpcPeerStream<never> {
    const { path, up, down } = this.#codecOf(channel);
    const connection = this.#connections.acquire(to, channel === "gateway" ? "clients" : "brokers");
    const call = withoutStackTraces(() =>
      connection.client.makeBidiStreamRequest<OutgoingMessage, unknown>(
        path,
        serialize,
        down.decode,
      ),
    );
    call.once("status", connection.release);
    const opened: Call = {
      write: (message, onWritten) => call.write(message, onWritten),
      end: () => call.end(),
      cancel: () => call.cancel(),
      closed: new Promise((resolve) => call.once("status", () => resolve())),
    };
    const stream = new GrpcPeerStream<never>(opened, up.encode);
    let receive: ((message: unknown) => void) | undefined;
    call.on("data", (message: unknown) => {
      receive ??= this.#receiver(stream, channel, connection.certificate);
      receive(message);
    });
    call.on("error", ({ code, details }: ServiceError) =>
      stream.ended(`${status[code] ?? code}: ${plainDetails(details)}`),
    );
    call.on("end", () => stream.ended("the peer ended the stream"));
    return stream;
  }

  /** Ends the stream of a peer that was removed, or claims an id other than the one in its certificate. */
  #receiver(
    stream: Pick<GrpcPeerStream<never>, "received" | "ended">,
    channel: PeerChannel,
    certificate: VerifiedCertificate | undefined,
  ): (message: unknown) => void {
    const proven = this.#tls?.brokerIdsOf(certificate) ?? [];
    if (proven.length === 0) return (message) => stream.received(message);
    return (message) => {
      const claimed = senderOf(channel, message);
      const isRemoved = proven.some((id) => this.#removedIds.has(id));
      if (!isRemoved && (claimed === undefined || proven.includes(claimed)))
        return stream.received(message);
      const reason = isRemoved
        ? "a peer has the certificate of a broker that was removed"
        : "a broker claims an id that is not in its certificate";
      this.#logger.warn(reason, { channel, claimed, proven, subject: certificate?.subject });
      stream.ended(reason);
    };
  }

  /** Every write passes through this stream twice, so it avoids the cost of grpc-js per message. */
  #openReplication(to: PeerAddress): GrpcPeerStream<never> {
    const { path, up, down } = PEER_CODECS.replication;
    const tls = this.#tls;
    const call = connectCall(to, {
      secure: tls?.sends ? (socket) => tls.handshake(to, socket) : undefined,
      path,
      keepalive: this.#keepalive,
      maxMessageBytes: MESSAGE_BYTES_MAX,
      decode: down.decode,
      onMessage: (message) => stream.received(message),
      onProgress: () => stream.onProgress(),
      onEnd: (reason) => stream.ended(reason),
    });
    const stream = new GrpcPeerStream<never>(call, up.encode);
    this.#replicationCalls.add(call);
    void call.closed.then(() => this.#replicationCalls.delete(call));
    return stream;
  }

  /** Quorum traffic is counted here, per message. Replication counts its own batches. */
  #codecOf<Channel extends PeerChannel>(channel: Channel): (typeof PEER_CODECS)[Channel] {
    const codec = PEER_CODECS[channel];
    if (channel !== "raft") return codec;
    const { path, up, down } = PEER_CODECS.raft;
    const counting = { path, up: this.#counting(up), down: this.#counting(down) };
    return counting as unknown as typeof codec;
  }

  #counting<Message extends { readonly type: string }>({
    decode,
    encode,
  }: MessageCodec<Message>): MessageCodec<Message> {
    const meter = this.#meter;
    return {
      encode: (message) => {
        const bytes = encode(message);
        const name = "kafka_server_raftchannelmetrics_outgoing_byte_total";
        meter.count(name, {}, bytes.length);
        const isRequest = message.type.endsWith("-request");
        if (isRequest) meter.count("kafka_server_raftchannelmetrics_request_total", {}, 1);
        return bytes;
      },
      decode: (bytes) => {
        const name = "kafka_server_raftchannelmetrics_incoming_byte_total";
        meter.count(name, {}, bytes.length);
        const message = decode(bytes);
        const isResponse = message.type.endsWith("-response");
        if (isResponse) meter.count("kafka_server_raftchannelmetrics_response_total", {}, 1);
        return message;
      },
    };
  }

  #connect(to: PeerAddress, onConnected: (socket: object) => void): Client {
    const security = this.#tls?.sends
      ? this.#tls.channelCredentials(to, onConnected)
      : credentials.createInsecure();
    return new DialingClient(to, {
      credentials: security,
      maxMessageBytes: MESSAGE_BYTES_MAX,
      backoff: RECONNECT_BACKOFF,
      keepalive: this.#keepalive,
    });
  }
}

class GrpcPeerStream<Out> implements PeerStream<Out, unknown> {
  onMessage: (message: unknown) => void = () => {};
  onDrain: () => void = () => {};
  onProgress: () => void = () => {};
  onEnd: (reason: string) => void = () => {};
  readonly #call: Call;
  readonly #encode: (message: Out) => OutgoingMessage;
  #queuedBytes = 0;
  #full: boolean = false;
  #open: boolean = true;

  constructor(call: Call, encode: (message: Out) => OutgoingMessage) {
    this.#call = call;
    this.#encode = encode;
  }

  received(message: unknown): void {
    if (this.#open) this.onMessage(message);
  }

  send(message: Out): boolean {
    if (!this.#open) return false;
    const bytes = this.#encode(message);
    if (bytes.length > LIMITS.grpcMessageBytes) {
      // The peer would reject the message and end the stream.
      this.ended(`a message has ${bytes.length} bytes, the limit is ${LIMITS.grpcMessageBytes}`);
      return false;
    }
    this.#queuedBytes += bytes.length;
    this.#call.write(bytes, () => this.#written(bytes.length));
    if (this.#queuedBytes > QUEUE_BYTES_MAX) {
      this.ended(`${this.#queuedBytes} bytes wait for a peer that is not reading`);
      return false;
    }
    if (this.#queuedBytes > this.#fullBytes()) this.#full = true;
    return !this.#full;
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#finish();
  }

  /** The peer or the connection ended the stream. Only the first reason is reported. */
  ended(reason: string): void {
    if (!this.#open) return;
    this.#open = false;
    this.#finish();
    this.onEnd(reason);
  }

  #fullBytes(): number {
    const { least, most } = FULL_QUEUE_BYTES;
    const windowBytes = this.#call.windowBytes?.() ?? Number.POSITIVE_INFINITY;
    return Math.min(most, Math.max(least, windowBytes / 2));
  }

  #written(size: number): void {
    this.#queuedBytes -= size;
    if (!this.#full || this.#queuedBytes > this.#fullBytes() / 2) return;
    this.#full = false;
    if (this.#open) this.onDrain();
  }

  /** Queued messages are still sent. A peer that does not end its side in time is disconnected. */
  #finish(): void {
    const call = this.#call;
    call.end();
    const cut = setTimeout(() => call.cancel(), CLOSE_GRACE_MS).unref();
    void call.closed.then(() => clearTimeout(cut));
  }
}

/**
 * grpc-js keeps the caller's stack trace for as long as a stream is open. A trace holds the `this` of
 * each frame, such as a coordinator's shard that has long been closed.
 */
function withoutStackTraces<Result>(work: () => Result): Result {
  const { stackTraceLimit } = Error;
  // Unlike an assignment, this does not throw under `--frozen-intrinsics`.
  Reflect.set(Error, "stackTraceLimit", 0);
  try {
    return work();
  } finally {
    Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  }
}
