/**
 * Bidirectional gRPC calls whose messages are read and written directly on the HTTP/2 stream.
 *
 * grpc-js passes each message through filters, promises and an object stream, and pauses and resumes
 * the HTTP/2 stream around it. That is costly for small messages. The bytes on the wire
 * are the same, so the other side of a call may use grpc-js.
 */
import { Buffer } from "node:buffer";
import { connect, type IncomingHttpHeaders } from "node:http2";
import { connect as connectSocket, type Socket } from "node:net";
import { type ServerDuplexStream, status } from "@grpc/grpc-js";
import { formatAddress } from "../../core/base/text.ts";
import { DataFrames } from "./data-frames.ts";
import { type OutgoingMessage, streamBelow } from "./direct-writer.ts";
import type { HostPort } from "./listener.ts";
import { MessageSplitter, prefixed } from "./message-framing.ts";
import { useReadBuffers } from "./read-buffers.ts";

/** A connection is given up after this many checks without data or a ping from the server. */
const SILENT_CHECKS_COUNT = 3;
/** All served calls read into this buffer. */
const SHARED_BUFFER = Buffer.alloc(16 * 1024);

export interface ReadOptions<In> {
  readonly maxMessageBytes: number;
  /** Throws if the message is malformed. */
  readonly decode: (bytes: Buffer) => In;
  readonly onMessage: (message: In) => void;
}

export interface ConnectOptions<In> extends ReadOptions<In> {
  /** A connection that is being made. Default: a new one without TLS. */
  readonly socket?: Socket | undefined;
  readonly path: string;
  readonly windowBytes: number;
  /** The server sends data or a ping at least this often. */
  readonly pingPeriodMs: number;
  /** The call has ended or failed. May be called more than once, and never synchronously. */
  readonly onEnd: (reason: string) => void;
}

/** The sending side of a call. */
export interface Call {
  /** Calls `onWritten` when the message has left the queue. */
  write(message: OutgoingMessage, onWritten: () => void): void;
  /** Ends this side of the call after the queued messages. */
  end(): void;
  /** Ends both sides at once. */
  cancel(): void;
  /** Resolves when both sides have ended. */
  readonly closed: Promise<void>;
}

/** Starts a call on a connection of its own, which closes with the call. */
export function connectCall<In>(to: HostPort, options: ConnectOptions<In>): Call {
  const { path, windowBytes, onEnd } = options;
  const socket = options.socket ?? connectSocket({ host: to.host, port: to.port, noDelay: true });
  const frames = new DataFrames(socket, windowBytes);
  const session = connect("http://peer", {
    createConnection: () => frames,
    settings: { initialWindowSize: windowBytes },
  });
  const stream = session.request({
    ":method": "POST",
    ":authority": formatAddress(to),
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  let reason = "the connection broke";
  let silentCount = 0;
  const onHeard = (): void => {
    silentCount = 0;
  };
  const onHeaders = (headers: IncomingHttpHeaders): void => {
    reason = reasonOf(headers) ?? reason;
  };
  const onError = (error: Error): void => onEnd(`UNAVAILABLE: ${error.message}`);
  const cancel = (): void => {
    session.destroy();
    frames.destroy();
    socket.destroy();
  };
  const checks = setInterval(() => {
    if (++silentCount < SILENT_CHECKS_COUNT) return;
    onEnd("UNAVAILABLE: the peer is unresponsive");
    cancel();
  }, options.pingPeriodMs).unref();
  session.on("connect", () => {
    if (!session.destroyed) session.setLocalWindowSize(windowBytes);
  });
  // By the time the server confirms the settings, the request's headers have left.
  session.once("localSettings", () => {
    const allow = (): void => frames.allow(session.remoteSettings.initialWindowSize ?? 0);
    session.on("remoteSettings", allow);
    allow();
  });
  socket.on("error", onError).on("close", cancel);
  session.on("ping", onHeard).on("error", onError);
  stream.on("response", onHeaders).on("trailers", onHeaders);
  stream.on("error", onError).on("end", () => onEnd(reason));
  stream.resume();
  const closed = new Promise<void>((resolve) => {
    stream.on("close", () => {
      clearInterval(checks);
      cancel();
      onEnd(reason);
      resolve();
    });
  });
  const read = messageReader(options, (details) => onEnd(`INTERNAL: ${details}`));
  frames.onPayload = (bytes) => {
    onHeard();
    read(bytes);
  };
  return {
    write(message, onWritten) {
      if (stream.writable) frames.send(prefixed(message), onWritten);
    },
    end() {
      if (stream.writable) frames.send(Buffer.alloc(0), () => stream.end());
    },
    cancel,
    closed,
  };
}

/**
 * Reads the messages of a call that grpc-js has accepted in this turn. grpc-js still reports the end
 * of the call. A malformed message fails the call with INTERNAL.
 */
export function readServedCall<In>(
  call: ServerDuplexStream<unknown, OutgoingMessage>,
  options: ReadOptions<In>,
): void {
  const stream = streamBelow(call);
  if (stream === undefined) {
    call.on("data", options.onMessage);
    return;
  }
  stream.removeAllListeners("data");
  const read = messageReader(options, (details) =>
    call.emit("error", { code: status.INTERNAL, details, message: details }),
  );
  stream.on("data", read);
  useReadBuffers(stream, {
    buffer: () => SHARED_BUFFER,
    callback(bytesCount) {
      read(SHARED_BUFFER.subarray(0, bytesCount));
      return true;
    },
  });
  call.resume();
}

/** Returns the function that takes a stream's bytes. Their buffer may be reused afterwards. */
function messageReader<In>(
  { decode, maxMessageBytes, onMessage }: ReadOptions<In>,
  onMalformed: (details: string) => void,
): (chunk: Buffer) => void {
  const splitter = new MessageSplitter(maxMessageBytes);
  let isMalformed = false;
  return (chunk) => {
    if (isMalformed) return;
    let messages: In[];
    try {
      messages = splitter.take(chunk).map((bytes) => decode(bytes));
    } catch (thrown) {
      isMalformed = true;
      onMalformed(thrown instanceof Error ? thrown.message : String(thrown));
      return;
    }
    for (const message of messages) onMessage(message);
  };
}

function reasonOf(headers: IncomingHttpHeaders): string | undefined {
  if (headers["grpc-status"] === undefined) return undefined;
  const code = Number(headers["grpc-status"]);
  if (code === status.OK) return "the peer ended the stream";
  return `${status[code] ?? code}: ${headers["grpc-message"] ?? ""}`;
}
