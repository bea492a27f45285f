// Counts the keys of "flow-events" into "flow-counts" with @kafkats/flow, exactly once.
// Arguments: the directory in which the package is installed, and the bootstrap servers.
import { createRequire } from "node:module";
import { join } from "node:path";

const [directory, servers] = process.argv.slice(2);
const { codec, flow } = createRequire(join(directory, "package.json"))("@kafkats/flow");

const app = flow({
  applicationId: "flow",
  client: { clientId: "flow", brokers: servers.split(",") },
  processingGuarantee: "exactly_once",
  stateDir: "flow-state",
  consumer: { autoOffsetReset: "earliest", sessionTimeoutMs: 10_000 },
  producer: { retries: 20, transactionTimeoutMs: 10_000 },
  changelog: { replicationFactor: 3 },
});
const counts = { key: codec.string(), value: codec.json() };
app
  .stream("flow-events", { key: codec.string(), value: codec.string() })
  .groupByKey()
  .count({ storeName: "counts", ...counts })
  .toStream()
  .to("flow-counts", counts);
process.once("SIGTERM", () => app.close().finally(() => process.exit()));
await app.start();
// The library reports a failure only through its state.
setInterval(() => {
  if (app.state() === "ERROR") throw app.lastError;
}, 200);
