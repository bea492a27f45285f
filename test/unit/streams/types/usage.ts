/** Only compiled, by types.test.ts. */
import {
  avroDeserializer,
  avroSerializer,
  type SchemaRegistry,
} from "../../../../src/client/schema/index.ts";
import { codecs, TestDriver, Topology, topic } from "../../../../src/streams/topology/index.ts";

interface Order {
  readonly customerId: string;
  readonly total: number;
}
declare const registry: SchemaRegistry;

const order = codecs.of(avroSerializer<Order>(registry, {}), avroDeserializer<Order>(registry));
const number = codecs.json<number>();
const ordersTopic = topic("orders", { key: number, value: order });
const numbers = topic("numbers", { key: codecs.string, value: number });
const topology = new Topology();
const rates = topology.table(numbers);
const orders = topology.stream(ordersTopic);
const keyed = orders
  .mapAsync(async (each, { signal }) => ({ ...each, total: Number(signal.aborted) }))
  .keyBy("by-customer", (each) => each.customerId, { key: codecs.string, value: order });
const totals = keyed
  .join(rates, (each, rate) => each.total * rate)
  .window({ sizeMs: 1, graceMs: 0 })
  .aggregate("totals", { initial: () => 0, add: (sum, total) => sum + total, value: number });
totals
  .final()
  .map(({ value }) => value)
  .to(numbers);
rates
  .join(keyed.count("count"), (rate, count) => rate * count, { name: "j", value: number })
  .toStream()
  .to(numbers);
orders.join(topology.globalTable(numbers), (_, rate) => rate + 1, {
  key: (each) => each.customerId,
});
keyed
  .join(rates.toStream(), (each, rate) => each.total * rate, {
    name: "j",
    withinMs: 1,
    graceMs: 1,
    left: order,
    right: number,
  })
  .to(numbers);
keyed
  .process("p", {
    state: number,
    onRecord: (each, { state = 0, timestamp }) => ({
      state: state + each.total,
      timerMs: timestamp,
    }),
    onTimer: ({ state = 0 }) => ({ state: null, emit: [state] }),
  })
  .map((total) => total.toFixed());
keyed.aggregate("list", {
  initial: () => [],
  add: (all, each) => [...all, each.total],
  value: codecs.json<number[]>(),
});
const driver = new TestDriver(topology);
(await driver.query(totals).get("a")).map(({ value }) => value.toFixed());
(await driver.query(rates).get("a"))?.toFixed();

// @ts-expect-error The value does not fit the topic.
keyed.to(numbers);
// @ts-expect-error The keys differ.
orders.join(rates, () => 1);
// @ts-expect-error The row may be missing.
keyed.leftJoin(rates, (_, rate) => rate + 1);
// @ts-expect-error The key does not fit its codec.
orders.keyBy("k", (each) => each.total, { key: codecs.string, value: order });
keyed
  .window({ gapMs: 1, graceMs: 0 })
  // @ts-expect-error Sessions need `merge`.
  .aggregate("s", { initial: () => 0, add: (sum) => sum, value: number });
for await (const { key, value } of driver.query(rates).rows({ prefix: "a" })) key.at(value + 1);
// @ts-expect-error Windows are read by key.
driver.query(keyed.window({ sizeMs: 1, graceMs: 0 }).count("w")).rows();
// @ts-expect-error A window needs its grace.
keyed.window({ sizeMs: 1 });
// @ts-expect-error The key is a string.
await driver.query(rates).get(1);
// @ts-expect-error The value is an order.
await driver.send(ordersTopic, { value: 1 });
