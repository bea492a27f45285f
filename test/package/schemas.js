// Encodes and decodes a value in each format. The argument is the registry's URL.
import {
  avroSerializer,
  jsonSchemaSerializer,
  protobufSerializer,
  SchemaRegistry,
  schemaDeserializer,
} from "ottla/schema";

async function main() {
  const registry = new SchemaRegistry({ url: process.argv[2] });
  const serializers = [
    avroSerializer(registry, {
      schema: { type: "record", name: "A", fields: [{ name: "n", type: "int" }] },
    }),
    jsonSchemaSerializer(registry, { schema: { type: "object" } }),
    protobufSerializer(registry, { schema: 'syntax = "proto3"; message A { int32 n = 1; }' }),
  ];
  const numbers = [];
  for (const [index, serialize] of serializers.entries()) {
    const bytes = await serialize({ n: index + 1 }, { topic: `format-${index}` });
    numbers.push((await schemaDeserializer(registry)(bytes)).n);
  }
  console.log(numbers.join(" "));
}

void main();
