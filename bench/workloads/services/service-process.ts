/** One instance of a service. It sends its parent a message whenever it has done something. */
import { Consumer } from "../../../src/client/index.ts";
import { codecs, Streams, Topology, topic } from "../../../src/streams/index.ts";

export type Service = { readonly bootstrapServers: readonly string[] } & (
  | { readonly kind: "consumer" }
  | { readonly kind: "streams"; readonly stateDir: string; readonly hasAddedStore: boolean }
);

const STATUS_MS = 50;
const service = JSON.parse(process.argv[2] as string) as Service;
const { bootstrapServers } = service;

if (service.kind === "consumer") {
  const consumer = new Consumer({ bootstrapServers, groupId: "service" });
  await consumer.subscribe({ topics: ["in"] });
  for await (const { partition } of consumer) process.send?.(partition);
} else {
  const numbers = { key: codecs.string, value: codecs.json<number>() };
  const topology = new Topology();
  const input = topology.stream(topic("in", numbers));
  const sums = input.aggregate("sums", {
    initial: () => 0,
    add: (sum, each) => sum + each,
    value: numbers.value,
  });
  // The rows that only fill the store have the sum 0.
  sums
    .toStream()
    .filter((sum) => sum !== 0)
    .to(topic("out", numbers));
  if (service.hasAddedStore) input.count("added");
  const { stateDir } = service;
  const app = new Streams(topology, { bootstrapServers, applicationId: "service", stateDir });
  process.once("SIGTERM", () => void app.close());
  setInterval(() => process.send?.(app.status()), STATUS_MS);
  await app.run();
  process.exit();
}
