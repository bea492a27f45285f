/** Programs that write a record to this cluster and read it back. */
import { commandLine, quote } from "../../lib/command-line.ts";

export interface Target {
  readonly topic: string;
  /** Addresses, separated by commas. */
  readonly kafka: string;
  readonly grpc: string;
  /** The origin of the HTTP API. */
  readonly http: string;
}

export interface Client {
  readonly id: string;
  readonly label: string;
  readonly protocol: "kafka" | "grpc" | "http";
  readonly about: string;
  readonly snippet: (target: Target) => string;
}

const text = (value: string): string => JSON.stringify(value);

export const CLIENTS: readonly Client[] = [
  {
    id: "node",
    label: "Node SDK",
    protocol: "grpc",
    about: "The ottla package, over gRPC.",
    snippet: ({ grpc, topic }) => `import { Consumer, Producer } from "ottla";

const bootstrapServers = ${text(grpc)};

const producer = new Producer({ bootstrapServers });
await producer.send({ topic: ${text(topic)}, key: "alice", value: "hello" });
await producer.close();

const consumer = new Consumer({ bootstrapServers, groupId: "demo" });
await consumer.subscribe({ topics: [${text(topic)}] });
for await (const { partition, offset, value } of consumer) {
  console.log(partition, offset, value && Buffer.from(value).toString());
}`,
  },
  {
    id: "command",
    label: "Command",
    protocol: "grpc",
    about: "The ottla command, over gRPC.",
    snippet: ({
      grpc,
      topic,
    }) => `echo hello | ${commandLine("produce", [topic], { key: "alice", b: grpc })}

${commandLine("consume", [topic], { from: "beginning", until: "end", b: grpc })}`,
  },
  {
    id: "curl",
    label: "curl",
    protocol: "http",
    about: "Any broker answers the HTTP API for the whole cluster.",
    snippet: ({ http, topic }) => {
      const url = `${http}/api/v1/topics/${encodeURIComponent(topic)}/records`;
      return `curl ${quote(url)} \\
  -H 'Content-Type: application/json' -d '{"key":"alice","value":{"greeting":"hello"}}'

curl ${quote(`${url}?last=10`)}

# Live tail
curl -N -H 'Accept: text/event-stream' ${quote(url)}`;
    },
  },
  {
    id: "kcat",
    label: "kcat",
    protocol: "kafka",
    about: "Kafka's tools and clients work unchanged.",
    snippet: ({
      kafka,
      topic,
    }) => `echo alice:hello | kcat -b ${quote(kafka)} -P -t ${quote(topic)} -K :

kcat -b ${quote(kafka)} -C -t ${quote(topic)} -o beginning -e`,
  },
  {
    id: "python",
    label: "Python",
    protocol: "kafka",
    about: "Install the client with pip install confluent-kafka.",
    snippet: ({ kafka, topic }) => `from confluent_kafka import Consumer, Producer

servers = {"bootstrap.servers": ${text(kafka)}}

producer = Producer(servers)
producer.produce(${text(topic)}, key="alice", value="hello")
producer.flush()

consumer = Consumer({**servers, "group.id": "demo", "auto.offset.reset": "earliest"})
consumer.subscribe([${text(topic)}])
while True:
    message = consumer.poll(1.0)
    if message is not None:
        print(message.error() or message.value())`,
  },
  {
    id: "go",
    label: "Go",
    protocol: "kafka",
    about: "Install the client with go get github.com/twmb/franz-go/pkg/kgo.",
    snippet: ({ kafka, topic }) => `package main

import (
    "context"
    "fmt"

    "github.com/twmb/franz-go/pkg/kgo"
)

func main() {
    ctx := context.Background()
    client, err := kgo.NewClient(
        kgo.SeedBrokers(${kafka.split(",").map(text).join(", ")}),
        kgo.ConsumerGroup("demo"),
        kgo.ConsumeTopics(${text(topic)}),
    )
    if err != nil {
        panic(err)
    }
    record := &kgo.Record{Topic: ${text(topic)}, Key: []byte("alice"), Value: []byte("hello")}
    if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
        panic(err)
    }
    for {
        client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { fmt.Println(string(r.Value)) })
    }
}`,
  },
  {
    id: "java",
    label: "Java",
    protocol: "kafka",
    about: "Add org.apache.kafka:kafka-clients to the build.",
    snippet: ({ kafka, topic }) => `Map<String, Object> settings = Map.of(
    "bootstrap.servers", ${text(kafka)},
    "group.id", "demo",
    "auto.offset.reset", "earliest");

try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
    producer.send(new ProducerRecord<>(${text(topic)}, "alice", "hello")).get();
}

try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
    consumer.subscribe(List.of(${text(topic)}));
    while (true) {
        consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println(record.value()));
    }
}`,
  },
];
