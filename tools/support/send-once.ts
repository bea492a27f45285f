import kafkajs, { type Kafka, type Message } from "kafkajs";

/**
 * Writes each message exactly once with kafkajs. If one partition of a `send` fails, as on a new topic,
 * kafkajs repeats the others too. It gives new sequence numbers to those still in flight to other
 * brokers, so idempotence is enough only for a `send` to one partition.
 */
export async function sendOnce(
  kafka: Kafka,
  topic: string,
  messages: readonly (Message & { readonly partition: number })[],
): Promise<void> {
  const producer = kafka.producer({
    idempotent: true,
    retry: { retries: 100, maxRetryTime: 1_000 },
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  });
  try {
    await producer.connect();
    for (const partition of new Set(messages.map((each) => each.partition))) {
      const own = messages.filter((each) => each.partition === partition);
      await producer.send({ topic, messages: own });
    }
  } finally {
    await producer.disconnect();
  }
}
