/** The worker thread of `threaded-calls.ts`. */
import { Buffer } from "node:buffer";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import type { HostPort } from "../grpc/address.ts";
import { type Call, type ConnectOptions, connectCall } from "../grpc/direct-call.ts";
import { fastPaths } from "../grpc/fast-paths.ts";
import { connectPinned, type PinnedPeer } from "../tls/pinned-peer.ts";

export type CallSettings = Pick<
  ConnectOptions<unknown>,
  "path" | "windowBytes" | "pingPeriodMs" | "maxMessageBytes"
>;

export interface ThreadedCall {
  readonly to: HostPort;
  readonly settings: CallSettings;
  /** Undefined without TLS. */
  readonly peer: PinnedPeer | undefined;
}

/** A call's id, with the call to start, a message to send, or a method to run. */
export type ToThread = readonly [id: number, ThreadedCall | Uint8Array | "end" | "cancel"];
/** A call's id, with a message, the reason of its end, or null once it has closed. */
export type FromThread = readonly [id: number, ArrayBuffer | string | null] | "ready";

const port = parentPort as MessagePort;
const calls = new Map<number, Call>();
fastPaths.isEnabled = workerData === true;

port.on("message", ([id, order]: ToThread) => {
  if (typeof order === "string") calls.get(id)?.[order]();
  else if (order instanceof Uint8Array) calls.get(id)?.write(Buffer.from(order), () => undefined);
  else start(id, order);
});
post("ready");

function start(id: number, { to, settings, peer }: ThreadedCall): void {
  const call = connectCall(to, {
    ...settings,
    socket: peer && connectPinned(to, peer),
    decode: ownBuffer,
    onMessage: (buffer) => post([id, buffer], [buffer]),
    onEnd: (reason) => post([id, reason]),
  });
  calls.set(id, call);
  void call.closed.then(() => {
    calls.delete(id);
    post([id, null]);
  });
}

/** A large message has a buffer to itself, which changes threads without a copy. */
function ownBuffer(bytes: Uint8Array): ArrayBuffer {
  const isWhole = bytes.length === bytes.buffer.byteLength;
  return (isWhole ? bytes : new Uint8Array(bytes)).buffer as ArrayBuffer;
}

function post(message: FromThread, transferred?: readonly ArrayBuffer[]): void {
  port.postMessage(message, transferred);
}
