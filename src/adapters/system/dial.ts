/**
 * Opens every outgoing connection. One deadline covers the name lookup, TCP and the caller's greeting,
 * which includes TLS. An attempt tries each address that the name has, and looks the name up again
 * while it waits, because a host may return at another address.
 */
import { connect, type Socket } from "node:net";
import { formatAddress } from "../../core/base/text.ts";
import { addressesOf, LOOKUP_MS } from "./name-lookup.ts";
import { onAbort } from "./on-abort.ts";

/** Kafka's `socket.connection.setup.timeout.ms`. */
export const DIAL_TIMEOUT_MS = 10_000;
/** An address gets this head start before the next one is tried beside it (RFC 8305). */
const HEAD_START_MS = 250;

/**
 * Gets a connected socket, and resolves once the other side has proved that it is there. It runs once
 * for each address that accepts, possibly side by side. The first to resolve wins, and the other
 * sockets are destroyed.
 */
export type Greet<Result> = (socket: Socket) => Promise<Result>;

export interface DialOptions {
  /** Ends the attempt. It has no effect on a connection that was made. */
  readonly signal?: AbortSignal | undefined;
  /** Default: `DIAL_TIMEOUT_MS`. */
  readonly timeoutMs?: number | undefined;
  /** Whether the attempt and its socket keep the process alive. Default: true. */
  readonly ref?: boolean | undefined;
}

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/**
 * Makes one attempt. Rejects with the greeting's error, the socket's or the lookup's, with the code
 * ETIMEDOUT at the deadline, or with the signal's reason.
 */
export function dial<Result>(
  to: HostPort,
  greet: Greet<Result>,
  options: DialOptions = {},
): Promise<Result> {
  const { ref = true, signal, timeoutMs = DIAL_TIMEOUT_MS } = options;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const seen = new Set<string>();
    const untried: string[] = [];
    const sockets = new Set<Socket>();
    let failure: { readonly error: unknown; readonly inGreeting: boolean } | undefined;
    let isOver = false;
    let next: NodeJS.Timeout | undefined;

    const end = (): void => {
      isOver = true;
      clearTimeout(deadline);
      clearTimeout(next);
      forget?.();
      for (const socket of sockets) socket.destroy();
    };
    const fail = (error: unknown): void => {
      end();
      reject(error);
    };
    const tryAddress = async (host: string): Promise<void> => {
      const socket = connect({ host, port: to.port, noDelay: true });
      if (!ref) socket.unref();
      sockets.add(socket);
      let inGreeting = false;
      try {
        await connected(socket);
        inGreeting = true;
        const result = await greet(socket);
        if (isOver) return;
        sockets.delete(socket);
        end();
        resolve(result);
      } catch (error) {
        sockets.delete(socket.destroy());
        // A refused handshake says more than another address on which nothing listens.
        if (inGreeting || !failure?.inGreeting) failure = { error, inGreeting };
        advance();
      }
    };
    const advance = (): void => {
      if (isOver) return;
      clearTimeout(next);
      const address = untried.shift();
      if (address !== undefined) tryAddress(address).catch(fail);
      if (sockets.size === 0) fail(failure?.error);
      else if (untried.length > 0) next = setTimeout(advance, HEAD_START_MS).unref();
      else next = setTimeout(lookUp, LOOKUP_MS).unref();
    };
    const lookUp = async (): Promise<void> => {
      try {
        for (const address of await addressesOf(to.host)) {
          if (!seen.has(address)) untried.push(address);
          seen.add(address);
        }
      } catch (error) {
        failure ??= { error, inGreeting: false };
      }
      advance();
    };

    const deadline = setTimeout(() => fail(timedOut(to, timeoutMs, sockets)), timeoutMs);
    if (!ref) deadline.unref();
    const forget = signal && onAbort(signal, () => fail(signal.reason));
    void lookUp();
  });
}

/** The listener for errors stays, so that one between two owners of the socket is not thrown. */
function connected(socket: Socket): Promise<void> {
  return new Promise((resolve, reject) => void socket.once("connect", resolve).on("error", reject));
}

function timedOut(to: HostPort, timeoutMs: number, sockets: ReadonlySet<Socket>): Error {
  let stage = "the name lookup has not finished";
  if (sockets.size > 0) stage = "the host does not answer";
  if ([...sockets].some(({ connecting }) => !connecting)) {
    stage = "the host accepted the connection, but stays silent";
  }
  const message = `connect ETIMEDOUT ${formatAddress(to)} after ${timeoutMs} ms: ${stage}`;
  return Object.assign(new Error(message), { code: "ETIMEDOUT" });
}
