/** A TCP relay that adds a round-trip time. It has no limit on bandwidth. */
import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";

/** Only requests are delayed, by the whole round trip, because a client cannot tell the difference. */
export async function startRelay(from: number, to: number, delayMs: () => number): Promise<Server> {
  const server = createServer({ noDelay: true }, (client) => {
    const broker = connect({ host: "127.0.0.1", port: to, noDelay: true });
    client.on("data", (chunk) => setTimeout(() => broker.write(chunk), delayMs()));
    broker.pipe(client);
    client.on("error", () => undefined).on("close", () => broker.destroy());
    broker.on("error", () => client.destroy());
  });
  await once(server.listen(from, "127.0.0.1"), "listening");
  return server;
}
