/** The topics, records and groups of a small shop, for the console to show. */
import { Admin, Consumer, Producer } from "../../src/client/index.ts";

const CUSTOMERS = ["alice", "bruno", "chen", "dara", "elif", "farid", "greta", "hugo", "imani"];
const ITEMS = [
  "espresso beans",
  "green tea",
  "oat milk",
  "rye bread",
  "figs",
  "olive oil",
  "honey",
];
const STATES = ["paid", "paid", "shipped", "created", "paid"];

export const ORDERS_COUNT = 600;

export function order(n: number): {
  topic: string;
  key: string;
  value: string;
  headers: Record<string, string>;
} {
  const value = {
    id: 1000 + n,
    item: ITEMS[n % ITEMS.length],
    quantity: 1 + (n % 4),
    total: ((n * 3719) % 19_000) / 100 + 4,
    status: STATES[n % STATES.length],
    gift: n % 11 === 0,
  };
  return {
    topic: "orders",
    key: CUSTOMERS[(n * 4) % CUSTOMERS.length] as string,
    value: JSON.stringify({ ...value, total: Number(value.total.toFixed(2)) }),
    headers: { source: n % 3 === 0 ? "app" : "web", "trace-id": (n * 2_654_435_761).toString(16) },
  };
}

/** `billing` has two running consumers, and `warehouse` has none and lags. Returns what stops them. */
export async function openShop(bootstrapServers: readonly string[]): Promise<() => Promise<void>> {
  const admin = new Admin({ bootstrapServers });
  const producer = new Producer({ bootstrapServers });
  await admin.createTopics([
    { name: "orders", partitions: 6, configs: { "retention.ms": "259200000" } },
    { name: "payments", partitions: 3 },
    { name: "customers", partitions: 3, configs: { "cleanup.policy": "compact" } },
  ]);
  const start = Date.now() - ORDERS_COUNT * 1370;
  await Promise.all([
    ...Array.from({ length: ORDERS_COUNT }, (_, n) =>
      producer.send({ ...order(n), timestamp: start + n * 1370 }),
    ),
    ...CUSTOMERS.map((key) =>
      producer.send({ topic: "customers", key, value: `{"name":"${key}"}` }),
    ),
  ]);
  await admin.alterGroupOffsets(
    "warehouse",
    [0, 1, 2, 3, 4, 5].map((partition) => ({ topic: "orders", partition, offset: 0 })),
  );
  const consumers = ["billing-1", "billing-2"].map(
    (clientId) =>
      new Consumer({ bootstrapServers, clientId, groupId: "billing", autoOffsetReset: "earliest" }),
  );
  await Promise.all(consumers.map((consumer) => consumer.subscribe({ topics: ["orders"] })));
  const runs = consumers.map((consumer) =>
    consumer.run({ eachMessage: () => {}, onError: () => {} }),
  );
  await Promise.all([admin.close(), producer.close()]);
  return async () => {
    await Promise.all([...consumers.map((consumer) => consumer.close()), ...runs]);
  };
}
