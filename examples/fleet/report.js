// Creates the topics, and sends the drivers and the last five minutes of reports from three trucks.
import { Admin, Producer, serializers } from "ottla";
import {
  alertsTopic,
  DEAD_LETTERS,
  driversTopic,
  positionsTopic,
  speedsTopic,
} from "./topology.js";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";
const REPORTS = 30;
const PERIOD_MS = 10_000;
const drivers = ["alice", "bob", "carol"];

const admin = new Admin({ bootstrapServers });
await admin.createTopics(
  [
    // Topics that are joined need the same number of partitions.
    { name: positionsTopic.name, partitions: 4 },
    { name: driversTopic.name, partitions: 4, configs: { "cleanup.policy": "compact" } },
    ...[speedsTopic.name, alertsTopic.name, DEAD_LETTERS].map((name) => ({ name, partitions: 1 })),
  ],
  { ifNotExists: true },
);
await admin.close();

const producer = new Producer({ bootstrapServers, valueSerializer: serializers.json });
const startMs = Date.now() - REPORTS * PERIOD_MS;
await producer.sendBatch(
  driversTopic.name,
  drivers.map((name, index) => ({
    key: `truck-${index + 1}`,
    value: { name },
    timestamp: startMs,
  })),
);
for (let report = 1; report <= REPORTS; report++) {
  const records = drivers.map((_, index) => ({
    key: `truck-${index + 1}`,
    value: {
      latitude: 48 + index,
      longitude: 11 + report / 400,
      kmh: 60 + 10 * index + (report % 12),
    },
    timestamp: startMs + report * PERIOD_MS,
  }));
  await producer.sendBatch(positionsTopic.name, records);
}
await producer.close();
console.log(`sent ${REPORTS * drivers.length} reports`);
