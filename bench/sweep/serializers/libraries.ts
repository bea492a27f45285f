/** Each format's own library, doing a serializer's job: it checks values, and returns plain data. */
import { Ajv } from "ajv";
import avsc from "avsc";
import protobufjs from "protobufjs";
import { avroSchemaOf, jsonSchemaOf, type Message, protoFileOf } from "./shapes.ts";

export interface Codec {
  encode(value: object): Buffer;
  decode(bytes: Buffer): unknown;
}

export function avscCodec(message: Message): Codec {
  const type = avsc.Type.forSchema(avroSchemaOf(message) as avsc.Schema);
  return { encode: (value) => type.toBuffer(value), decode: (bytes) => type.fromBuffer(bytes) };
}

export function protobufjsCodec(message: Message): Codec {
  const type = protobufjs.parse(protoFileOf(message)).root.lookupType(message.name);
  const conversion = { longs: Number, defaults: true };
  return {
    encode(value) {
      const problem = type.verify(value);
      if (problem !== null) throw new Error(problem);
      return type.encode(value).finish() as Buffer;
    },
    decode: (bytes) => type.toObject(type.decode(bytes), conversion),
  };
}

export function ajvCodec(message: Message): Codec {
  const isValid = new Ajv({ strict: false }).compile(jsonSchemaOf(message));
  return {
    encode(value) {
      if (!isValid(value)) throw new Error(isValid.errors?.[0]?.message);
      return Buffer.from(JSON.stringify(value));
    },
    decode: (bytes) => JSON.parse(bytes.toString()),
  };
}
