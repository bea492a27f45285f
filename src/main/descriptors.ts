/** Limits connections so that they cannot use up the file descriptors that the logs need. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";

/** Descriptors reserved for logs, compaction and inter-broker connections. */
const RESERVED_COUNT = 4_096;
/** LevelDB keeps tables open with up to this share of the limit. */
const TABLES_SHARE = 1 / 5;

/** "Max open files" from `/proc/self/limits`; undefined if unlimited or unknown. */
export function openFilesLimit(limits: string): number | undefined {
  const soft = /^Max open files\s+(\d+)/m.exec(limits)?.[1];
  return soft === undefined ? undefined : Number(soft);
}

/**
 * The maximum number of client connections. A log that cannot open a file takes its replica offline, as
 * a disk failure would, so clients must be refused first.
 */
export function connectionsBound(limits = ownLimits()): number {
  const files = openFilesLimit(limits);
  if (files === undefined) return Number.POSITIVE_INFINITY;
  return files - Math.ceil(Math.min(RESERVED_COUNT + TABLES_SHARE * files, files / 2));
}

const SERVER_SOCKETS = "net.server.socket";

export interface ConnectionsBound {
  readonly listeners: readonly { readonly name: string; readonly port: number }[];
  readonly most: number;
  readonly onRefused: (listener: string) => void;
}

/**
 * Closes new connections beyond `most`, counted over all listeners, until `stop`. This is done here
 * because no listener knows the others' connections, and the gRPC server does not count its own.
 */
export function boundConnections({ listeners, most, onRefused }: ConnectionsBound): {
  stop(): void;
} {
  const names = new Map(listeners.map(({ name, port }) => [port, name]));
  let count = 0;
  const onSocket = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    const listener = names.get(socket.localPort ?? -1);
    if (listener === undefined) return;
    if (count >= most) {
      socket.destroy();
      onRefused(listener);
      return;
    }
    count++;
    socket.once("close", () => count--);
  };
  subscribe(SERVER_SOCKETS, onSocket);
  return { stop: () => unsubscribe(SERVER_SOCKETS, onSocket) };
}

function ownLimits(): string {
  try {
    return readFileSync("/proc/self/limits", "utf8");
  } catch {
    // Not Linux.
    return "";
  }
}
