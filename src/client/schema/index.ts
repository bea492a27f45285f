/** `ottla/schema`: a schema registry client, and serializers for Confluent's wire format. */
export type { SchemaType } from "../../core/model/schema-types.ts";
export {
  type AvroDeserializerOptions,
  avroDeserializer,
  jsonSchemaDeserializer,
  protobufDeserializer,
  type SchemaDeserializer,
  type SchemaDeserializerOptions,
  schemaDeserializer,
} from "./deserializers.ts";
export { SchemaRegistryError } from "./errors.ts";
export type { SchemaRegistryOptions } from "./options.ts";
export { SchemaRegistry } from "./registry.ts";
export {
  type AvroSerializerOptions,
  avroSerializer,
  jsonSchemaSerializer,
  type ProtobufSerializerOptions,
  protobufSerializer,
  type SchemaSerializer,
  type SchemaSerializerOptions,
  type SubjectContext,
  type SubjectNameStrategy,
} from "./serializers.ts";
export type {
  CompatibilityLevel,
  CompatibilityResult,
  RegisterOptions,
  RegistryMode,
  Schema,
  SchemaReference,
  SchemaVersion,
} from "./types.ts";
