// Prints truck positions as a member of the consumer group "tracking". Start several copies: they
// divide the partitions, and each truck is tracked by one of them. Stop a copy with Ctrl-C and the
// others take over its partitions.
import { Consumer, deserializers } from "ottla";

/** @typedef {{ report: number, latitude: number, longitude: number }} Position */

const consumer = new Consumer({
  bootstrapServers: process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192",
  groupId: "tracking",
  keyDeserializer: deserializers.string,
  valueDeserializer: (bytes) => /** @type {Position} */ (deserializers.json(bytes)),
});
process.once("SIGINT", () => void consumer.close());

await consumer.subscribe({
  topics: ["truck-positions"],
  onAssigned: (assigned) => {
    console.log(`assigned partitions: ${assigned.map(({ partition }) => partition).join(", ")}`);
  },
});
for await (const { key, value } of consumer) {
  const place = `${value.latitude.toFixed(3)}, ${value.longitude.toFixed(3)}`;
  console.log(`${key} report ${value.report}: ${place}`);
}
