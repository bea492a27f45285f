import type { Prng } from "../../../src/core/base/prng.ts";
import {
  floatText,
  type GeneratedSchema,
  listOf,
  objectOf,
  SAMPLES_PER_SCHEMA,
  type Shape,
  same,
  someFloat,
  someInteger,
  someKeys,
  someText,
  tagged,
  times,
} from "./samples.ts";

const DRAFTS = [
  ["http://json-schema.org/draft-04/schema#", "definitions"],
  ["http://json-schema.org/draft-07/schema#", "definitions"],
  ["https://json-schema.org/draft/2019-09/schema", "$defs"],
  ["https://json-schema.org/draft/2020-12/schema", "$defs"],
] as const;
const LEAVES = ["string", "pattern", "boolean", "integer", "number", "enum"] as const;
const KINDS = [...LEAVES, "object", "map", "array", "nullable", "$ref"] as const;

export function jsonSchema(random: Prng, index: number): GeneratedSchema {
  const [$schema, keyword] = random.pick(DRAFTS);
  const definitions: unknown[] = [];

  function shapeOf(kind: (typeof KINDS)[number], depth: number): Shape<object> {
    const inner = () => shapeOf(random.pick(depth < 3 ? KINDS : LEAVES), depth + 1);
    switch (kind) {
      case "string":
        return { schema: { type: kind, maxLength: 130 }, sample: () => same(someText(random)) };
      case "pattern":
        return {
          schema: {
            type: "string",
            pattern: random.pick(["^[a-z]+\\-\\d+$", "(?i)\\AID-[0-9]+\\Z"]),
          },
          sample: () => same(`id-${random.below(1000)}`),
        };
      case "boolean":
        return { schema: { type: kind }, sample: () => same(random.chance(1, 2)) };
      case "integer":
        return {
          schema: { type: kind },
          sample() {
            const integer = someInteger(random, 64, true);
            return tagged(integer, "int", integer);
          },
        };
      case "number":
        return {
          schema: { type: kind },
          sample() {
            // JSON does not say whether a whole number is an integer or a float.
            const any = someFloat(random, 64);
            const number = Number.isFinite(any) && !Number.isInteger(any) ? any : 1.5;
            return tagged(number, "float", floatText(number));
          },
        };
      case "enum":
        return {
          schema: { enum: ["a", 1, null] },
          sample: () => same(random.pick(["a", 1, null])),
        };
      case "array": {
        const { sample, schema } = inner();
        return {
          schema: { type: kind, items: schema },
          sample: () => listOf(times(random.below(4), sample)),
        };
      }
      case "map": {
        const { sample, schema } = inner();
        return {
          schema: { type: "object", additionalProperties: schema },
          sample: () => objectOf(someKeys(random).map((key) => [key, sample()])),
        };
      }
      case "object": {
        const members = times(random.between(1, 6), (at) => [`p${at}`, inner()] as const);
        const properties = Object.fromEntries(members.map(([name, { schema }]) => [name, schema]));
        const additionalProperties = random.chance(1, 2);
        return {
          schema: { type: kind, properties, required: ["p0"], additionalProperties },
          sample: () =>
            objectOf(
              members
                .filter(([name]) => name === "p0" || random.chance(3, 4))
                .map(([name, { sample }]) => [name, sample()]),
            ),
        };
      }
      case "nullable": {
        const { sample, schema } = inner();
        return {
          schema: { anyOf: [{ type: "null" }, schema] },
          sample: () => (random.chance(1, 3) ? same(null) : sample()),
        };
      }
      case "$ref": {
        const { sample, schema } = inner();
        return { schema: { $ref: `#/${keyword}/d${definitions.push(schema) - 1}` }, sample };
      }
    }
  }

  const { sample, schema } = shapeOf(random.pick(["object", "object", "object", "array"]), 0);
  const named = Object.fromEntries(definitions.map((each, at) => [`d${at}`, each]));
  return {
    type: "JSON",
    schema: JSON.stringify({ $schema, title: `T${index}`, ...schema, [keyword]: named }),
    samples: times(SAMPLES_PER_SCHEMA, sample),
  };
}
