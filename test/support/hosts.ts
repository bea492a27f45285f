/** Host names and faulty hosts on loopback, for tests of outgoing connections. */
import dns from "node:dns";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { onTestFinished, vi } from "vitest";

/** A second loopback address. Containers may lack IPv6, and macOS has only one of IPv4. */
export const OTHER = process.platform === "linux" ? "127.0.0.2" : "::1";

/** Answers every lookup of `dial` until the test ends. */
export function nameServer(answer: () => string[] | Promise<string[]>) {
  const lookup = vi
    .spyOn(dns.promises, "lookup")
    .mockImplementation(async () => (await answer()).map((address) => ({ address })) as never);
  onTestFinished(() => lookup.mockRestore());
  return lookup;
}

/** Accepts connections, and never sends a byte. */
export async function silentHost(address: string, port = 0) {
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket.resume().on("error", () => undefined));
    socket.on("close", () => open.delete(socket));
  });
  await once(server.listen(port, address), "listening");
  onTestFinished(() => {
    for (const socket of open) socket.destroy();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, open };
}
