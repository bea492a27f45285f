// Counts one record in each of two runs. The second run continues from the first one's store.
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer } from "ottla";
import { codecs, Streams, Topology, topic } from "ottla/streams";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS;
const name = `clicks-${process.pid}`;
const admin = new Admin({ bootstrapServers });
await admin.createTopics([{ name, partitions: 1 }]);
await admin.close();

const producer = new Producer({ bootstrapServers });
const topology = new Topology();
const clicks = topic(name, { key: codecs.string, value: codecs.string });
const counts = topology.stream(clicks).count("counts");
for (const value of ["first", "second"]) {
  await producer.send({ topic: name, key: "alice", value });
  const app = new Streams(topology, { bootstrapServers, applicationId: name, stateDir: "state" });
  const running = app.run();
  while (app.status().records.processed === 0) await Promise.race([running, sleep(20)]);
  const count = await app.query(counts).get("alice");
  console.log(`count ${count}, restored ${app.status().records.restored}`);
  await app.close();
}
await producer.close();
