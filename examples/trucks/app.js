// Runs the topology, and serves all trucks in pages at /map?prefix=&limit=&cursor=. Start more
// instances on other ports: they share the work, and each answers for all trucks.
//
//     node examples/trucks/app.js [PORT]
import { createServer } from "node:http";
import { OttlaError } from "ottla";
import { Streams } from "ottla/streams";
import { markers, topology } from "./topology.js";

const port = Number(process.argv[2] ?? 8081);
const origin = `http://127.0.0.1:${port}`;

const app = new Streams(topology, {
  bootstrapServers: process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192",
  applicationId: "trucks",
  stateDir: `.ottla/trucks-${port}`,
  advertisedUrl: `${origin}/internal`,
  deadLetter: { topic: "truck-dead-letters" },
});

// This server has no login, so it listens only on this machine.
const server = createServer(async (request, response) => {
  const url = URL.parse(request.url ?? "", origin);
  if (url?.pathname === "/internal") return app.handler(request, response);
  if (url?.pathname !== "/map") return response.writeHead(404).end();
  const { cursor, limit = 100, prefix } = Object.fromEntries(url.searchParams);
  response.setHeader("content-type", "application/json");
  try {
    const page = await app.query(markers).page({ prefix, cursor, limit: Number(limit) });
    return response.end(`${JSON.stringify(page)}\n`);
  } catch (error) {
    const status = error instanceof OttlaError && error.code === "INVALID_ARGUMENT" ? 400 : 503;
    return response.writeHead(status).end(`${JSON.stringify({ error: String(error) })}\n`);
  }
}).listen(port, "127.0.0.1", () => console.log(`try ${origin}/map`));

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void app.close());
await app.run().finally(() => server.close());
