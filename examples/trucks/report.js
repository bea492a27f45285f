// Five trucks report their GPS positions. The truck id is the key, so each truck's positions go to
// one partition and stay in order.
//
//     node examples/trucks/report.js [REPORTS_PER_TRUCK]
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer, serializers } from "ottla";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";
const topic = "truck-positions";
const reports = Number(process.argv[2] ?? 100);
const trucks = ["truck-1", "truck-2", "truck-3", "truck-4", "truck-5"];

const admin = new Admin({ bootstrapServers });
await admin.createTopics([{ name: topic, partitions: 6 }], { ifNotExists: true });
await admin.close();

const producer = new Producer({ bootstrapServers, valueSerializer: serializers.json });
for (let report = 1; report <= reports; report++) {
  // Concurrent sends share batches and requests.
  const sends = trucks.map((truck, index) => {
    const value = { report, latitude: 48 + index + report / 1000, longitude: 11 + report / 500 };
    return producer.send({ topic, key: truck, value });
  });
  await Promise.all(sends);
  await sleep(200);
}
await producer.close();
console.log(`sent ${reports * trucks.length} positions`);
