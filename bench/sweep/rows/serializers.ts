/** The CPU of the schema serializers and deserializers, against each format's own library. */
import { deepStrictEqual } from "node:assert";
import {
  avroSerializer,
  jsonSchemaSerializer,
  protobufSerializer,
  SchemaRegistry,
  schemaDeserializer,
} from "../../../src/client/schema/index.ts";
import { startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import { ownSeconds } from "../../workloads/processor.ts";
import { compare } from "../compare.ts";
import { microsPerUnit } from "../costs.ts";
import { ajvCodec, avscCodec, type Codec, protobufjsCodec } from "../serializers/libraries.ts";
import { avroSchemaOf, jsonSchemaOf, protoFileOf, SHAPES } from "../serializers/shapes.ts";
import type { Rows, Sweep } from "../sweep.ts";

const FORMATS = {
  Protobuf: [protobufSerializer, protoFileOf, "protobufjs", protobufjsCodec],
  Avro: [avroSerializer, avroSchemaOf, "avsc", avscCodec],
  "JSON Schema": [jsonSchemaSerializer, jsonSchemaOf, "ajv and JSON", ajvCodec],
} as const;
const SAMPLES = 256;
/** Of one measurement at the full scale. */
const SECONDS = 0.15;

export const ROWS: Rows = { serializers };

async function serializers({ runs, scale }: Sweep): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 1 });
  const registry = new SchemaRegistry({ url: cluster.httpUrl });
  const figures: Figure[] = [];
  for (const [format, [serializerOf, schemaOf, library, codecOf]] of Object.entries(FORMATS)) {
    for (const [shape, { sample, type }] of Object.entries(SHAPES)) {
      const context = { topic: crypto.randomUUID(), headers: [] };
      const serialize = serializerOf(registry, { schema: schemaOf(type) as string | object });
      const deserialize = schemaDeserializer(registry);
      // Values from JSON have the fast properties that a program's literals have.
      const values: object[] = JSON.parse(
        JSON.stringify(Array.from({ length: SAMPLES }, (_, index) => sample(index))),
      );
      // Once the schema is cached, neither function returns a promise.
      await deserialize(await serialize(values[0], context), context);
      const ours = workOf(values, scale, {
        encode: (value) => serialize(value, context) as Buffer,
        decode: (bytes) => deserialize(bytes, context),
      });
      const theirs = workOf(values, scale, codecOf(type));
      for (const step of ["encode", "decode"] as const) {
        const title = `${format}, ${step} ${shape}`;
        figures.push(
          ...(await compare({
            ...{ title, unit: "µs of CPU", target: "at most 1.5x", runs },
            ours: ["ottla/schema", ours[step]],
            theirs: [library, theirs[step]],
          })),
        );
      }
    }
  }
  return figures;
}

/** Checks that every value comes back, and returns the measurements of both directions. */
function workOf(values: readonly object[], scale: number, { decode, encode }: Codec) {
  const records = values.map(encode);
  deepStrictEqual(contentOf(records.map(decode)), contentOf(values));
  return { encode: measurer(values, encode, scale), decode: measurer(records, decode, scale) };
}

function measurer<Input>(inputs: readonly Input[], work: (input: Input) => unknown, scale: number) {
  const repeat = (seconds: number): number => {
    let count = 0;
    for (const end = ownSeconds() + seconds; ownSeconds() < end; count += inputs.length)
      for (const input of inputs) work(input);
    return count;
  };
  // V8 needs this long to optimize the code, at any scale.
  repeat(SECONDS);
  return () => microsPerUnit(ownSeconds, async () => repeat(SECONDS * scale));
}

/** Protobuf has no null, and avsc returns instances of its classes. */
function contentOf(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value, (_, part) => part ?? undefined));
}
