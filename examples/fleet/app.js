// Runs the topology, and serves each truck's last position at /trucks/ID. Start more instances on
// other ports: they share the work, and each answers for every truck.
//
//     node examples/fleet/app.js [PORT]
import { once } from "node:events";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Streams } from "ottla/streams";
import { DEAD_LETTERS, lastPositions, topology } from "./topology.js";

const port = Number(process.argv[2] ?? 8081);

const app = new Streams(topology, {
  bootstrapServers: process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192",
  applicationId: "fleet",
  stateDir: join(tmpdir(), `fleet-${port}`),
  advertisedUrl: `http://127.0.0.1:${port}/internal`,
  deadLetter: { topic: DEAD_LETTERS },
});

// This server has no login, so it listens only on this machine.
const server = createServer((request, response) => {
  const truck = /^\/trucks\/([\w-]+)$/.exec(request.url ?? "")?.[1];
  if (request.url?.startsWith("/internal")) void app.handler(request, response);
  else if (truck === undefined) response.writeHead(404).end();
  else void sendPosition(truck, response);
});

/** @param {string} truck @param {import("node:http").ServerResponse} response */
async function sendPosition(truck, response) {
  response.setHeader("content-type", "application/json");
  try {
    const position = await app.query(lastPositions).get(truck);
    response.writeHead(position ? 200 : 404).end(`${JSON.stringify(position ?? null)}\n`);
  } catch (error) {
    response.writeHead(503).end(`${JSON.stringify({ error: String(error) })}\n`);
  }
}

await once(server.listen(port, "127.0.0.1"), "listening");
console.log(`try http://127.0.0.1:${port}/trucks/truck-1`);
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void app.close());
await app.run().finally(() => server.close());
