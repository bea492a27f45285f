/** A service that sets only addresses, names and handlers, and a count that does not rely on Ottla. */
import type * as Sdk from "../../src/client/index.ts";

export const SERVICE_TOPICS = ["orders", "emails"].map((name) => ({ name, partitions: 2 }));

/** Its writes are idempotent, as the manual asks of handlers. */
export class Database {
  isDown = false;
  failuresCount = 0;
  readonly rows = { orders: new Set<string>(), emails: new Set<string>() };
  readonly #acknowledged: string[] = [];

  async store(table: "orders" | "emails", value: unknown): Promise<void> {
    if (!this.isDown) return void this.rows[table].add(String(value));
    this.failuresCount++;
    throw new Error("connection refused");
  }

  /** Writes an order and its job. Keys spread them over all partitions. */
  async order(producer: Sdk.Producer, count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const value = `order ${this.#acknowledged.length}`;
      for (const { name } of SERVICE_TOPICS)
        await producer.send({ topic: name, key: value, value });
      this.#acknowledged.push(value);
    }
  }

  get isExact(): boolean {
    const all = this.#acknowledged;
    return Object.values(this.rows).every(
      (rows) => rows.size === all.length && all.every((value) => rows.has(value)),
    );
  }
}

/** Returns the function that stops it. */
export async function startService(
  { Consumer, QueueConsumer }: Pick<typeof Sdk, "Consumer" | "QueueConsumer">,
  client: Sdk.ClientOptions,
  database: Database,
): Promise<() => Promise<unknown>> {
  const consumer = new Consumer({ ...client, groupId: "billing" });
  const queue = new QueueConsumer({ ...client, groupId: "mail", topics: ["emails"] });
  await consumer.subscribe({ topics: ["orders"] });
  const runs = [
    consumer.run({ eachMessage: ({ value }) => database.store("orders", value) }),
    queue.run({ eachMessage: ({ value }) => database.store("emails", value) }),
  ];
  return () => Promise.all([consumer.close(), queue.close(), ...runs]);
}
