/**
 * A server's keepalive that pings only silent connections. That of grpc-js pings all of them, and a
 * broker has one from every other broker.
 */
import type { Http2Session } from "node:http2";

export const PING_PERIOD_MS = 1_000;

interface Heard {
  bytesCount: number;
  /** Counted in checks, so that a stall of this process is not taken for the peer's silence. */
  silentMs: number;
}

/** Destroys a session that stays silent for `timeoutMs` after a ping. Returns a function that stops it. */
export function keepAlive(sessions: () => Iterable<Http2Session>, timeoutMs: number): () => void {
  const heard = new WeakMap<Http2Session, Heard>();
  const check = (session: Http2Session): void => {
    const note = (): void =>
      void heard.set(session, { bytesCount: session.socket.bytesRead, silentMs: 0 });
    const last = heard.get(session);
    if (last?.bytesCount !== session.socket.bytesRead) note();
    else if (last.silentMs >= timeoutMs) session.destroy();
    else {
      last.silentMs += PING_PERIOD_MS;
      // The answer does not count as traffic, because `connectCall` expects data or a ping each period.
      session.ping((error) => error === null && !session.destroyed && note());
    }
  };
  const checks = setInterval(() => {
    for (const session of sessions()) if (!session.destroyed) check(session);
  }, PING_PERIOD_MS).unref();
  return () => clearInterval(checks);
}
