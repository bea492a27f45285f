// Reads orders from "new-orders" and writes an invoice for each to "invoices". An order that is
// invalid, or whose invoice fails for an hour, goes to the dead-letter topic "rejected-orders".
// SIGINT or SIGTERM starts a graceful shutdown.
//
// An order's offset is committed only after its output is acknowledged, so no order is lost. After a
// crash an order can be invoiced twice; readers of "invoices" can deduplicate by key.
import { Admin, Consumer, Producer } from "ottla";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";

const admin = new Admin({ bootstrapServers });
for (const name of ["new-orders", "invoices", "rejected-orders"]) {
  await admin.createTopics([{ name, partitions: 3 }], { ifNotExists: true });
}
await admin.close();

/**
 * Returns the order's total. Throws if the order is invalid.
 * @param {Buffer | null} order
 */
function totalCents(order) {
  const { quantity, priceCents } = JSON.parse(String(order));
  const valid = [quantity, priceCents].every((value) => Number.isInteger(value) && value > 0);
  if (!valid) throw new Error("quantity and priceCents must be positive integers");
  return quantity * priceCents;
}

const producer = new Producer({ bootstrapServers });
const consumer = new Consumer({
  bootstrapServers,
  groupId: "invoicing",
  valueDeserializer: totalCents,
});

// close() waits for running handlers, commits their offsets and leaves the group.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void consumer.close());

try {
  await consumer.subscribe({ topics: ["new-orders"] });
  await consumer.run({
    partitionsConsumedConcurrently: 3,
    eachMessage: async ({ key, value }) => {
      await producer.send({ topic: "invoices", key, value: JSON.stringify({ totalCents: value }) });
      console.log(`invoiced ${key}`);
    },
    retry: { attempts: 15, backoffMs: 1_000, maxBackoffMs: 900_000 },
    deadLetter: {
      topic: "rejected-orders",
      onSent: ({ raw }) => console.log(`rejected ${raw.key}`),
    },
    // The dead letter could not be written. Exit, and retry the order on restart.
    onError: ({ error }) => {
      throw error;
    },
  });
} finally {
  // The handlers use the producer, so the consumer closes first.
  await consumer.close();
  await producer.close();
}
console.log("stopped");
