/** A JSON value with every field of a schema, for the user to fill in. */
import type { SchemaType } from "../../../lib/contract.ts";
import { avroTemplate } from "./avro.ts";
import { jsonTemplate } from "./json-schema.ts";
import { protobufTemplate } from "./protobuf.ts";
import type { Referenced } from "./walk.ts";

const FORMATS = { AVRO: avroTemplate, JSON: jsonTemplate, PROTOBUF: protobufTemplate };

export function templateOf(
  type: SchemaType,
  text: string,
  referenced: Referenced,
  nowMs: number,
): unknown {
  const template = FORMATS[type](text, referenced, nowMs);
  if (template === undefined) throw new Error("The schema describes no value.");
  return template;
}
