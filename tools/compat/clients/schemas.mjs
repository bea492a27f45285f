/**
 * Confluent's JavaScript serializers, or kafkajs's registry client. The arguments are the client and
 * the directory of its packages. Reads a job from standard input; see ../schemas.ts.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { json } from "node:stream/consumers";

const HEADER = "__value_schema_id";

const [name, directory] = process.argv.slice(2);
const require = createRequire(join(directory, "package.json"));
const job = await json(process.stdin);
const { read, write } = { confluent, kafkajs }[name]();
const results = [];
for (const task of job.tasks) {
  const work =
    task.data === undefined
      ? write(task)
      : read(task, Buffer.from(task.data, "base64")).then((value) => ({ value }));
  results.push(await work.catch((error) => ({ error: String(error) })));
}
const withoutTypeNames = (key, value) => (key === "$typeName" ? undefined : value);
process.stdout.write(JSON.stringify(results, withoutTypeNames), () => process.exit());

function confluent() {
  const api = require("@confluentinc/schemaregistry");
  const { createFileRegistry, createMutableRegistry, fromJson } = require("@bufbuild/protobuf");
  const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");
  const client = new api.SchemaRegistryClient({ baseURLs: [job.url] });
  const files = createFileRegistry(fromJson(FileDescriptorSetSchema, job.descriptors));
  const order = files.getMessage("shop.Order");
  const prefixes = { AVRO: "Avro", JSON: "Json", PROTOBUF: "Protobuf" };
  return {
    async write({ inHeader, schema, topic, type }) {
      const isProtobuf = type === "PROTOBUF";
      // Only the Protobuf serializer can register a given schema. The others infer one.
      if (!isProtobuf) await client.register(`${topic}-value`, { schemaType: type, schema });
      const serializer = new api[`${prefixes[type]}Serializer`](client, api.SerdeType.VALUE, {
        ...(isProtobuf
          ? { autoRegisterSchemas: true, registry: createMutableRegistry(order) }
          : { useLatestVersion: true }),
        ...(inHeader ? { schemaIdSerializer: api.HeaderSchemaIdSerializer } : {}),
      });
      const headers = {};
      const value = isProtobuf ? fromJson(order, job.value) : job.value;
      const data = await serializer.serialize(topic, value, headers);
      return { data: data.toString("base64"), header: headers[HEADER]?.toString("base64") };
    },
    async read({ header, topic, type }, data) {
      const deserializer = new api[`${prefixes[type]}Deserializer`](
        client,
        api.SerdeType.VALUE,
        {},
      );
      const headers = header === undefined ? {} : { [HEADER]: Buffer.from(header, "base64") };
      return await deserializer.deserialize(topic, data, headers);
    },
  };
}

function kafkajs() {
  const { SchemaRegistry } = require("@kafkajs/confluent-schema-registry");
  const registry = new SchemaRegistry({ host: job.url });
  return {
    async write({ schema, topic, type }) {
      const { id } = await registry.register({ type, schema }, { subject: `${topic}-value` });
      return { data: (await registry.encode(id, job.value)).toString("base64") };
    },
    read: (_task, data) => registry.decode(data),
  };
}
