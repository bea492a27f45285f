import { type KafkaOptions, Transport } from "@nestjs/microservices";
import { Partitioners } from "kafkajs";

// The Kafka listeners. Nothing else in this application knows that the brokers are Ottla.
const brokers = (process.env.BOOTSTRAP_SERVERS ?? "127.0.0.1:9092").split(",");

export function kafka(name: string): KafkaOptions {
  return {
    transport: Transport.KAFKA,
    options: {
      client: { clientId: name, brokers },
      consumer: { groupId: name },
      producer: { createPartitioner: Partitioners.DefaultPartitioner },
      // A new group also gets the events that were sent before its first start.
      subscribe: { fromBeginning: true },
    },
  };
}
