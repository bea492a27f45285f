/**
 * Bidirectional gRPC calls whose messages are read and written directly on the HTTP/2 stream.
 *
 * grpc-js passes each message through filters, promises and an object stream, and pauses and resumes
 * the HTTP/2 stream around it. That is costly for small messages. The bytes on the wire
 * are the same, so the other side of a call may use grpc-js.
 */
import { Buffer } from "node:buffer";
import { connect, type IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { type ServerDuplexStream, status } from "@grpc/grpc-js";
import { formatAddress } from "../../core/base/text.ts";
import { type KeepaliveTiming, keepAlive } from "../http2/keepalive.ts";
import { ReceiveWindow, WINDOW_BYTES, windowOf } from "../http2/receive-window.ts";
import { dial, type HostPort } from "../system/dial.ts";
import { DataFrames } from "./data-frames.ts";
import { type OutgoingMessage, streamBelow } from "./direct-writer.ts";
import { MessageSplitter, prefixed } from "./message-framing.ts";
import { useReadBuffers } from "./read-buffers.ts";

/** All served calls read into this buffer. */
const SHARED_BUFFER = Buffer.alloc(16 * 1024);

export interface ReadOptions<In> {
  readonly maxMessageBytes: number;
  /** Throws if the message is malformed. */
  readonly decode: (bytes: Buffer) => In;
  readonly onMessage: (message: In) => void;
}

export interface ConnectOptions<In> extends ReadOptions<In> {
  /** Starts TLS on a connected socket. Default: no TLS. */
  readonly secure?: ((socket: Socket) => Promise<Socket>) | undefined;
  readonly path: string;
  readonly keepalive: KeepaliveTiming;
  /** Bytes of a message have arrived. */
  readonly onProgress?: () => void;
  /** The call has ended or failed. May be called more than once, and never synchronously. */
  readonly onEnd: (reason: string) => void;
}

/** The sending side of a call. */
export interface Call {
  /** Calls `onWritten` when the message has left the queue. */
  write(message: OutgoingMessage, onWritten: () => void): void;
  /** How much the peer lets this side send ahead. Undefined if that is not known. */
  windowBytes?(): number | undefined;
  /** Ends this side of the call after the queued messages. */
  end(): void;
  /** Ends both sides at once. */
  cancel(): void;
  /** Resolves when both sides have ended. */
  readonly closed: Promise<void>;
}

/** Starts a call on a connection of its own, which closes with the call. */
export function connectCall<In>(to: HostPort, options: ConnectOptions<In>): Call {
  const cancelling = new AbortController();
  const early: ((call: Call) => void)[] = [];
  let started: Call | undefined;
  const once = (action: (call: Call) => void): void =>
    started === undefined ? void early.push(action) : action(started);
  const greet = async (socket: Socket): Promise<Call> =>
    startCall(to, (await options.secure?.(socket)) ?? socket, options);
  const closed = dial(to, greet, { signal: cancelling.signal }).then(
    (call) => {
      started = call;
      for (const action of early.splice(0)) action(call);
      return call.closed;
    },
    (error: Error) => options.onEnd(`UNAVAILABLE: ${error.message}`),
  );
  return {
    write: (message, onWritten) => once((call) => call.write(message, onWritten)),
    end: () => once((call) => call.end()),
    cancel() {
      cancelling.abort();
      once((call) => call.cancel());
    },
    closed,
  };
}

/** Resolves once the server has answered on the connected socket. A failure before that rejects. */
export function startCall<In>(
  to: HostPort,
  socket: Socket,
  options: ConnectOptions<In>,
): Promise<Call> {
  const frames = new DataFrames(socket, WINDOW_BYTES.least);
  const session = connect("http://peer", {
    createConnection: () => frames,
    settings: { initialWindowSize: WINDOW_BYTES.least },
  });
  const stream = session.request({
    ":method": "POST",
    ":authority": formatAddress(to),
    ":path": options.path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  let { onEnd } = options;
  let reason = "the connection broke";
  const onHeaders = (headers: IncomingHttpHeaders): void => {
    reason = reasonOf(headers) ?? reason;
  };
  const onError = (error: Error): void => onEnd(`UNAVAILABLE: ${error.message}`);
  const cancel = (): void => {
    session.destroy();
    frames.destroy();
    socket.destroy();
  };
  socket.on("error", onError).on("close", cancel);
  session.on("error", onError);
  session.on("localSettings", ({ initialWindowSize = 0 }) => frames.resize(initialWindowSize));
  stream.on("response", onHeaders).on("trailers", onHeaders);
  stream.on("error", onError).on("end", () => onEnd(reason));
  stream.resume();
  const closed = new Promise<void>((resolve) => {
    stream.on("close", () => {
      cancel();
      onEnd(reason);
      resolve();
    });
  });
  const window = new ReceiveWindow(session);
  const read = messageReader(options, (details) => options.onEnd(`INTERNAL: ${details}`));
  frames.onPayload = (bytes) => {
    window.count(bytes.length);
    options.onProgress?.();
    read(bytes);
  };
  const call: Call = {
    write(message, onWritten) {
      if (stream.writable) frames.send(prefixed(message), onWritten);
    },
    end() {
      if (stream.writable) frames.send(Buffer.alloc(0), () => stream.end());
    },
    cancel,
    closed,
  };
  return new Promise((resolve, reject) => {
    onEnd = (why) => reject(new Error(why.replace("UNAVAILABLE: ", "")));
    // By the time the server confirms the settings, the request's headers have left.
    session.once("localSettings", () => {
      const allow = (): void => frames.allow(session.remoteSettings.initialWindowSize ?? 0);
      session.on("remoteSettings", allow);
      allow();
      keepAlive(session, socket, options.keepalive);
      ({ onEnd } = options);
      resolve(call);
    });
  });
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
  const window = windowOf(stream);
  useReadBuffers(stream, {
    buffer: () => SHARED_BUFFER,
    callback(bytesCount) {
      window?.count(bytesCount);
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
