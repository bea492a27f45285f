// Creates the topics of app.js, and gives each truck a driver, except truck-21 and partner-21.
import { Admin, Producer, serializers } from "ottla";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";
const partitions = 3;

await using admin = new Admin({ bootstrapServers });
await admin.createTopics(
  [
    { name: "truck-reports", partitions },
    { name: "partner-reports", partitions },
    { name: "truck-drivers", partitions, configs: { "cleanup.policy": "compact" } },
    { name: "truck-distances", partitions },
    { name: "truck-alerts", partitions },
    { name: "truck-dead-letters", partitions },
  ],
  { ifNotExists: true },
);

await using producer = new Producer({ bootstrapServers, valueSerializer: serializers.json });
const names = ["alice", "bob", "carol", "dave", "erin", "frank", "grace"];
for (const fleet of ["truck", "partner"]) {
  for (let number = 1; number <= 20; number++) {
    const value = { name: names[number % names.length] };
    await producer.send({ topic: "truck-drivers", key: `${fleet}-${number}`, value });
  }
}
