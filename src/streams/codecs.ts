/** Topics with the codecs of their keys and values, from which a topology gets its types. */

import { checkObject, invalidArgument } from "../client/arguments.ts";
import {
  type AsyncSerializer,
  type DeserializerContext,
  deserializers,
  type StandardSchema,
} from "../client/serializers.ts";
import { checkTopicName } from "../client/topic-name.ts";
import { standardJson } from "./json-values.ts";

/** Neither function is called for null. */
export interface Codec<Value> {
  readonly serializer: AsyncSerializer<Value>;
  readonly deserializer: (
    bytes: Buffer,
    context: DeserializerContext,
  ) => Value | null | PromiseLike<Value | null>;
  /** Whether a stream accepts records without a value. */
  readonly isNullable?: boolean;
}

export interface Codecs<Key, Value> {
  readonly key: Codec<Key>;
  readonly value: Codec<Value>;
}

export interface Topic<Key, Value> extends Codecs<Key, Value> {
  readonly name: string;
}

export function topic<Key, Value>(name: string, formats: Codecs<Key, Value>): Topic<Key, Value> {
  checkTopicName(name);
  checkObject("codecs", formats, "an object with key and value");
  checkCodec("key", formats.key);
  checkCodec("value", formats.value);
  return { name, key: formats.key, value: formats.value };
}

const string: Codec<string> = {
  serializer: (value) => {
    if (typeof value === "string") return value;
    throw invalidArgument("the input of codecs.string", value, "a string");
  },
  deserializer: deserializers.string,
};

const bytes: Codec<Uint8Array> = {
  serializer: (value) => value,
  deserializer: (value) => Buffer.from(value),
};

/** The schema behind each deserializer of `codecs.json(schema)`. */
export const JSON_SCHEMAS = new WeakMap<object, StandardSchema<unknown>>();

export const codecs = {
  /** UTF-8. */
  string,
  bytes,
  /** With a Standard Schema, such as one of zod, it validates what it reads and infers the type. */
  json<Value = unknown>(schema?: StandardSchema<Value>): Codec<Value> {
    const parse = schema === undefined ? deserializers.json : deserializers.validatedJson(schema);
    if (schema !== undefined) JSON_SCHEMAS.set(parse, schema);
    return { serializer: standardJson, deserializer: parse as Codec<Value>["deserializer"] };
  },
  /** Pairs a serializer and a deserializer, such as those of `ottla/schema`. */
  of<Value>(
    serializer: AsyncSerializer<Value>,
    deserializer: Codec<Value>["deserializer"],
  ): Codec<NonNullable<Value>> {
    checkFunction("serializer", serializer);
    checkFunction("deserializer", deserializer);
    return { serializer, deserializer } as Codec<NonNullable<Value>>;
  },
  /** Lets a stream read null values. Without it, such a record counts as undecodable. */
  nullable<Value>(codec: Codec<Value>): Codec<Value | null> {
    checkCodec("codec", codec);
    return { ...codec, isNullable: true } as Codec<Value | null>;
  },
} as const;

export function checkFunction(field: string, value: unknown): void {
  if (typeof value !== "function") throw invalidArgument(field, value, "a function");
}

export function checkCodec(field: string, value: unknown): void {
  const { serializer, deserializer } = (value ?? {}) as Partial<Codec<unknown>>;
  if (typeof serializer === "function" && typeof deserializer === "function") return;
  throw invalidArgument(field, value, "a codec, such as codecs.string or codecs.json()");
}

export function checkTopic(field: string, value: unknown): void {
  checkObject(field, value, "the result of topic(name, { key, value })");
  const given = value as Topic<unknown, unknown>;
  topic(given.name, given);
}
