/**
 * Ends an HTTP/2 connection on which nothing moves. Any byte counts, and not only the answer to a
 * ping, which on a slow link waits behind bulk data. A side that only receives sends pings too, so
 * that the sender hears from it.
 */
import type { Http2Session } from "node:http2";
import type { Socket } from "node:net";

export interface KeepaliveTiming {
  /** Time is counted in checks, so that a stall of this process is not taken for the peer's silence. */
  readonly checkMs: number;
  /** After this much silence, the peer is pinged. */
  readonly idleMs: number;
  /** After this much more, the connection is destroyed. */
  readonly timeoutMs: number;
}

/** A side that receives sends a ping once it has written nothing for this long. */
const UNWRITTEN_MS = 1_000;

/** `socket` is the session's own. Node keeps it open after `session.destroy()` until the peer reads. */
export function keepAlive(session: Http2Session, socket: Socket, timing: KeepaliveTiming): void {
  const { checkMs, idleMs, timeoutMs } = timing;
  let before = trafficOf(socket);
  let [silentMs, unwrittenMs] = [0, 0];
  const ping = (): void => {
    if (session.destroyed) return;
    session.ping((error) => {
      // Other runtimes may not count the bytes of an HTTP/2 session.
      if (error === null) silentMs = 0;
    });
  };
  const stop = checkEvery(checkMs, () => {
    const now = trafficOf(socket);
    // Node does not read while a write is unfinished, but only a live peer lets that write advance.
    const hasTaken = before.unsentBytes > 0 && now.unsentBytes !== before.unsentBytes;
    unwrittenMs = now.writtenBytes === before.writtenBytes ? unwrittenMs + checkMs : 0;
    if (hasTaken || now.readBytes !== before.readBytes) {
      silentMs = 0;
      if (!hasTaken && unwrittenMs >= UNWRITTEN_MS) ping();
    } else {
      silentMs += checkMs;
      if (silentMs >= idleMs + timeoutMs) {
        const error = new Error(`the peer has been silent for ${silentMs} ms`);
        socket.destroy(Object.assign(error, { code: "ETIMEDOUT" }));
      } else if (silentMs >= idleMs && silentMs < idleMs + checkMs) ping();
    }
    before = now;
  });
  socket.once("close", stop);
}

/** By period. The connections share a timer, so that they wake an idle process together. */
const CHECKS = new Map<number, { readonly all: Set<() => void>; readonly timer: NodeJS.Timeout }>();

/** Returns the function that stops the checks. */
function checkEvery(periodMs: number, check: () => void): () => void {
  const checkAll = (): void => {
    for (const each of all) each();
  };
  const { all, timer } = CHECKS.get(periodMs) ?? {
    all: new Set<() => void>(),
    timer: setInterval(checkAll, periodMs).unref(),
  };
  CHECKS.set(periodMs, { all: all.add(check), timer });
  return () => {
    if (!all.delete(check) || all.size > 0) return;
    clearInterval(timer);
    CHECKS.delete(periodMs);
  };
}

/** The internals of Node. A TLS socket's handle has the TCP handle as its parent. */
interface Handle {
  readonly _parent?: Handle;
  readonly writeQueueSize?: number;
}

interface Traffic {
  readonly readBytes: number;
  readonly writtenBytes: number;
  /** Written, but not yet taken by the operating system. */
  readonly unsentBytes: number;
}

function trafficOf(socket: Socket): Traffic {
  const handle = (socket as { _handle?: Handle | null })._handle;
  const unsentBytes = (handle?._parent ?? handle)?.writeQueueSize ?? 0;
  return { readBytes: socket.bytesRead, writtenBytes: socket.bytesWritten, unsentBytes };
}
