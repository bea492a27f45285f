// Writes one record and reads it back.
import { Admin, Consumer, Producer } from "ottla";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";
const topic = "greetings";

const admin = new Admin({ bootstrapServers });
await admin.createTopics([{ name: topic }], { ifNotExists: true });
await admin.close();

const producer = new Producer({ bootstrapServers });
const { partition, offset } = await producer.send({ topic, value: "Hello, world!" });
await producer.close();

const consumer = new Consumer({ bootstrapServers });
await consumer.assign([{ topic, partition, offset }]);
for await (const message of consumer) {
  console.log(`offset ${message.offset}: ${message.value}`);
  break;
}
await consumer.close();
