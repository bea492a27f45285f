// kafkajs: one call of transactions.ts.
import kafkajs from "kafkajs";

const { Kafka, Partitioners, logLevel } = kafkajs;
const PARTITIONS = [0, 1, 2];
const [servers, topic, call, ...rest] = process.argv.slice(2);
const kafka = new Kafka({
  brokers: servers.split(","),
  logLevel: logLevel.NOTHING,
  retry: { retries: 10 },
});

async function newProducer() {
  const producer = kafka.producer({
    transactionalId: topic,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  return producer;
}

async function newConsumer(source, options) {
  const consumer = kafka.consumer({ maxWaitTimeInMs: 200, ...options });
  await consumer.connect();
  await consumer.subscribe({ topic: source, fromBeginning: true });
  return consumer;
}

async function send(transaction, value) {
  // If one partition of a send fails, kafkajs may repeat the others with new sequence numbers.
  for (const partition of PARTITIONS) {
    await transaction.send({ topic, messages: [{ partition, value }] });
  }
}

const end = (transaction, outcome) =>
  outcome.startsWith("commit") ? transaction.commit() : transaction.abort();

async function write(...values) {
  const producer = await newProducer();
  for (const value of values) {
    const transaction = await producer.transaction();
    await send(transaction, value);
    await end(transaction, value);
  }
}

async function fence() {
  const zombie = await (await newProducer()).transaction();
  await send(zombie, "zombie");
  const successor = await (await newProducer()).transaction();
  await zombie.commit().catch((error) => console.log(error.type, error.message));
  await send(successor, "successor");
  await successor.commit();
}

async function transform(source, outcome) {
  const producer = await newProducer();
  const consumer = await newConsumer(source, { groupId: topic });
  const message = await new Promise((resolve, reject) => {
    const eachMessage = async (each) => resolve(each.message);
    consumer.run({ autoCommit: false, eachMessage }).catch(reject);
  });
  const transaction = await producer.transaction();
  await send(transaction, `${outcome}-${message.value}`);
  const partitions = [{ partition: 0, offset: String(Number(message.offset) + 1) }];
  await transaction.sendOffsets({
    consumerGroupId: topic,
    topics: [{ topic: source, partitions }],
  });
  await end(transaction, outcome);
  await consumer.disconnect();
}

async function read(isolation) {
  const consumer = await newConsumer(topic, {
    groupId: `${topic}-${isolation}`,
    readUncommitted: isolation === "read_uncommitted",
  });
  await consumer.run({
    eachMessage: async ({ partition, message }) => console.log(`${partition} ${message.value}`),
  });
}

await { write, fence, transform, read }[call](...rest);
if (call !== "read") process.stdout.write("", () => process.exit(0));
