/**
 * Node has no call that makes a server stop accepting for a while. libuv stops watching any socket
 * whose reading is stopped, and watches a port again on `listen`. This relies on internals of Node.
 */
import { lookup } from "node:dns/promises";
import net from "node:net";
import type { PeerAddress } from "../../ports/peer-network.ts";
import { fastPaths } from "../grpc/fast-paths.ts";

/** Each method returns an error number instead of throwing. After an error the port goes on accepting. */
export interface PortHandle {
  readonly fd: number;
  open(fd: number): number;
  listen(backlogCount: number): number;
  readStart(): number;
  readStop(): number;
}

interface Internals {
  _createServerHandle?(address: string, port: number, family: number): PortHandle | number;
}

/**
 * Returns a bound handle for `server.listen`, or undefined if an ordinary port must do. Other systems
 * than Linux may refuse the connections beyond the backlog, instead of letting TCP retry.
 */
export async function bindPausable({ host, port }: PeerAddress): Promise<PortHandle | undefined> {
  if (process.platform !== "linux" || !fastPaths.isEnabled) return undefined;
  const found = await lookup(host).catch(() => undefined);
  const handle =
    found && (net as Internals)._createServerHandle?.(found.address, port, found.family);
  if (typeof handle !== "object") return undefined;
  // libuv reads only from a socket that was connected or opened.
  handle.open(handle.fd);
  return handle;
}

export function setAccepting(handle: PortHandle, accepts: boolean, backlogCount: number): void {
  handle.listen(backlogCount);
  if (!accepts && handle.readStart() === 0) handle.readStop();
}
