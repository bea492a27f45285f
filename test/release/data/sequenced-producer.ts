/** Produce requests with a chosen producer id and sequence, which no client's public API can send. */
import kafkajs from "kafkajs";

export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export const SEQUENCED_TOPIC = "idempotent";
export const RECORDS_PER_BATCH = 2;

interface KafkajsCluster extends kafkajs.Cluster {
  findBroker(options: { nodeId: string }): Promise<kafkajs.Broker & RawRequests>;
}

interface RawRequests {
  findGroupCoordinator(request: object): Promise<unknown>;
  addOffsetsToTxn(request: object): Promise<unknown>;
  txnOffsetCommit(request: object): Promise<unknown>;
  initProducerId(request: object): Promise<{ producerId: string; producerEpoch: number }>;
  produce(request: object): Promise<{ topics: { partitions: { baseOffset: string }[] }[] }>;
}

/** Runs `use` with a connection to broker 1. */
export async function withBroker<Result>(
  brokers: string[],
  use: (broker: RawRequests) => Promise<Result>,
): Promise<Result> {
  const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING });
  const key = Object.getOwnPropertySymbols(kafka).find(({ description }) =>
    description?.endsWith("createCluster"),
  );
  const cluster: KafkajsCluster = Reflect.get(kafka, key!)({ allowAutoTopicCreation: false });
  await cluster.connect();
  try {
    await cluster.refreshMetadata();
    return await use(await cluster.findBroker({ nodeId: "1" }));
  } finally {
    await cluster.disconnect();
  }
}

export function newProducer(brokers: string[]): Promise<ProducerIdentity> {
  return withBroker(brokers, async (broker) => {
    const reply = await broker.initProducerId({ transactionalId: null, transactionTimeout: 1000 });
    return { producerId: Number(reply.producerId), producerEpoch: reply.producerEpoch };
  });
}

/** Sends the producer's batch number `index`, always with the same bytes. Returns its offset. */
export function sendSequenced(
  brokers: string[],
  producer: ProducerIdentity,
  index: number,
): Promise<number> {
  const firstSequence = index * RECORDS_PER_BATCH;
  const messages = Array.from({ length: RECORDS_PER_BATCH }, (_, at) => ({
    value: `sequence ${firstSequence + at}`,
    timestamp: 1_700_000_000_000,
  }));
  return withBroker(brokers, async (broker) => {
    const { topics } = await broker.produce({
      ...producer,
      acks: -1,
      topicData: [
        { topic: SEQUENCED_TOPIC, partitions: [{ partition: 0, firstSequence, messages }] },
      ],
    });
    return Number(topics[0]!.partitions[0]!.baseOffset);
  });
}
