/**
 * Windows and macOS let one process bind 127.0.0.1:9092 while another listens on 0.0.0.0:9092, and
 * give the connections to the more specific address. A successful bind proves nothing there, so the
 * port is tried as a client. Binding the wildcard as a test would make the firewall prompt the user.
 */
import { lookup } from "node:dns/promises";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { OttlaError } from "../../core/model/errors.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";

/** The kernel accepts a local connection at once, but Windows can take 2 s to refuse one. */
const CONNECT_TIMEOUT_MS = 500;

/** Whether a listener on this address would share its port with one that already runs. */
export async function wouldSharePort(
  { host, port }: PeerAddress,
  platform: string = process.platform,
): Promise<boolean> {
  if (platform === "linux" || port === 0) return false;
  const hosts = await localAddressesOf(host);
  return (await Promise.all(hosts.map((each) => accepts({ host: each, port })))).includes(true);
}

/** Rejects with PORT_IN_USE. */
export async function refuseSharedPorts(listeners: readonly PeerAddress[]): Promise<void> {
  for (const { host, port } of listeners) {
    if (!(await wouldSharePort({ host, port }))) continue;
    const message = `listeners: ${host || "*"}:${port} is in use by another process`;
    throw new OttlaError("PORT_IN_USE", message, { field: "listeners" });
  }
}

/** Empty for a host that is not this machine. Binding it reports that. */
async function localAddressesOf(host: string): Promise<readonly string[]> {
  if (host === "0.0.0.0") return ["127.0.0.1"];
  if (host === "" || host === "::") return ["127.0.0.1", "::1"];
  const { address } = await lookup(host).catch(() => ({ address: "" }));
  if (address.startsWith("127.")) return [address];
  const own = Object.values(networkInterfaces()).flat();
  return own.some((each) => each?.address === address) ? [address] : [];
}

function accepts(address: PeerAddress): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ ...address, timeout: CONNECT_TIMEOUT_MS });
    const end = (isAccepted: boolean): void => {
      socket.destroy();
      resolve(isAccepted);
    };
    socket.on("connect", () => end(true)).on("error", () => end(false));
    // After a stall, timers run before the event loop sees a connection that has succeeded.
    socket.on("timeout", () => setImmediate(end, false));
  });
}
