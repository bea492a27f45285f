/** Sends raw requests, and says in a few words how the broker answered. */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
} from "node:http2";
import { connect, type Socket } from "node:net";
import { apiOfKey } from "../../../src/core/kafka-wire/api-keys.ts";
import { decodeResponse } from "../../../src/core/kafka-wire/messages.ts";

export const UNKNOWN = "UNKNOWN_SERVER_ERROR";
export const DISCONNECTED = "disconnected";
/** A request that waits on purpose, such as a JoinGroup, is given up after this time. */
const PATIENCE_MS = 20_000;
/** Longer responses are counted but not read. */
const KEPT_BYTES = 4_000_000;

export function kafkaSocket(port: number): Socket {
  return connect(port, "127.0.0.1").on("error", () => undefined);
}

/** `frame` begins with its size. The outcome names the response's first error code. */
export function askKafka(port: number, frame: Uint8Array): Promise<string> {
  const socket = kafkaSocket(port);
  const chunks: Buffer[] = [];
  let [receivedBytes, sizeBytes] = [0, Infinity];
  return new Promise<string>((resolve) => {
    socket.setTimeout(PATIENCE_MS, () => resolve("waiting"));
    socket.on("close", () => resolve(DISCONNECTED));
    socket.on("data", (chunk: Buffer) => {
      if (receivedBytes === 0) sizeBytes = 4 + chunk.readInt32BE(0);
      receivedBytes += chunk.length;
      if (sizeBytes <= KEPT_BYTES) chunks.push(chunk);
      if (receivedBytes < sizeBytes) return;
      resolve(chunks.length === 0 ? "answered at length" : outcomeOf(frame, Buffer.concat(chunks)));
    });
    socket.write(frame);
  }).finally(() => socket.destroy());
}

function outcomeOf(request: Uint8Array, response: Buffer): string {
  const view = new DataView(request.buffer, request.byteOffset);
  const api = apiOfKey(view.getInt16(4));
  const decoded = api && decodeResponse(api, view.getInt16(6), response.subarray(4));
  if (!decoded?.ok) throw new Error(`the response to ${api} is malformed`);
  const codes = new Set<number>();
  const visit = (value: unknown): void => {
    if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
    for (const [key, each] of Object.entries(value)) {
      if (/rrorCode$/.test(key) && each !== 0) codes.add(each as number);
      else visit(each);
    }
  };
  visit(decoded.value.body);
  if (codes.has(-1)) return UNKNOWN;
  return codes.size === 0 ? "answered" : `error ${[...codes][0]}`;
}

export function grpcSession(port: number): ClientHttp2Session {
  const options = { maxSessionMemory: 10_000 };
  return connectHttp2(`http://127.0.0.1:${port}`, options).on("error", () => undefined);
}

export function grpcCall(session: ClientHttp2Session, method: string): ClientHttp2Stream {
  const headers = {
    ":method": "POST",
    ":path": `/ottla.v1.${method}`,
    "content-type": "application/grpc",
  };
  return session.request({ ...headers, te: "trailers" }).on("error", () => undefined);
}

export function grpcFrame(message: Uint8Array): Buffer {
  const frame = Buffer.concat([Buffer.alloc(5), message]);
  frame.writeUInt32BE(message.length, 1);
  return frame;
}

/** Sends framed messages and half-closes. */
export function askGrpc(port: number, method: string, frames: Uint8Array): Promise<string> {
  const session = grpcSession(port);
  const call = grpcCall(session, method);
  let outcome = DISCONNECTED;
  let hasUnknown = false;
  return new Promise<string>((resolve) => {
    const onStatus = (headers: Record<string, unknown>): void => {
      const status = headers["grpc-status"];
      if (status === undefined) return;
      outcome = String(
        headers["ottla-error-code"] ?? (status === "0" ? "answered" : `status ${status}`),
      );
      resolve(hasUnknown ? UNKNOWN : outcome);
    };
    call.setTimeout(PATIENCE_MS, () => resolve("waiting"));
    call.on("response", onStatus).on("trailers", onStatus);
    call.on("data", (chunk: Buffer) => {
      hasUnknown ||= chunk.includes(UNKNOWN);
    });
    call.on("close", () => resolve(outcome)).end(frames);
  }).finally(() => session.destroy());
}
