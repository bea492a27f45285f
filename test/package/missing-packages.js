// Prints what each schema format reports without its package. The argument is the registry's URL.
// The topic `avro-orders` holds a record in Avro.
import { Consumer } from "ottla";
import * as schema from "ottla/schema";

const factories = { ...schema };
const url = process.argv[2];
const print = (name, error) => console.log(`${name}: ${error.code}: ${error.message}`);

for (const format of ["avro", "jsonSchema", "protobuf"]) {
  for (const name of [`${format}Serializer`, `${format}Deserializer`]) {
    try {
      const options = name.endsWith("Serializer") ? { useLatestVersion: true } : {};
      factories[name](new schema.SchemaRegistry({ url }), options);
      console.log(`${name}: ok`);
    } catch (error) {
      print(name, error);
    }
  }
}

/** Resolves with the first report, which says whether the consumer waits or the record fails. */
async function consumeWith(name) {
  let report;
  const reported = new Promise((resolve) => {
    report = (how, error) => resolve([`${name} ${how}`, error]);
  });
  const registry = new schema.SchemaRegistry({ url, onOutage: (error) => report("waits", error) });
  const consumer = new Consumer({
    bootstrapServers: process.env.OTTLA_BOOTSTRAP_SERVERS,
    valueDeserializer: factories[name](registry),
  });
  await consumer.assign([{ topic: "avro-orders", partition: 0, offset: "beginning" }]);
  const onError = ({ error }) => report("fails", error);
  const running = consumer.run({ eachMessage() {}, onError });
  print(...(await reported));
  await consumer.close();
  await running;
}

await consumeWith("schemaDeserializer");
await consumeWith("jsonSchemaDeserializer");
