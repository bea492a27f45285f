// Runs a broker of the installed package until a signal, and prints how to reach it.
import { COMPRESSIONS } from "ottla";
import { startCluster } from "ottla/testing";

const cluster = await startCluster({
  brokers: 1,
  topics: COMPRESSIONS.map((name) => ({ name: `codec-${name}`, partitions: 1 })),
  properties: { "group.initial.rebalance.delay.ms": "0" },
});
process.on("SIGTERM", () => cluster.stop());
const { bootstrapServers, httpUrl } = cluster;
console.log(JSON.stringify({ bootstrapServers, httpUrl, log: cluster.logOf(1) }));
