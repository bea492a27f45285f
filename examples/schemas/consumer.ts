// Prints payments of every version. Each record names its schema, which is fetched once.
import { readFileSync } from "node:fs";
import { Consumer } from "ottla";
import { avroDeserializer, SchemaRegistry } from "ottla/schema";

interface Payment {
  id: string;
  cents: number;
  currency: string;
}

// Records of version 1 have no currency, and get the default of this schema.
const readerSchema = readFileSync(new URL("payment-v2.avsc", import.meta.url), "utf8");
const registry = new SchemaRegistry({
  url: process.env.OTTLA_REGISTRY_URL ?? "http://127.0.0.1:9292",
});
const consumer = new Consumer({
  bootstrapServers: process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192",
  groupId: "accounting",
  valueDeserializer: avroDeserializer<Payment>(registry, { readerSchema }),
});
process.once("SIGINT", () => void consumer.close());

await consumer.subscribe({ topics: ["payments"] });
for await (const { value } of consumer) {
  if (value === null) continue;
  console.log(`${value.id}: ${(value.cents / 100).toFixed(2)} ${value.currency}`);
}
