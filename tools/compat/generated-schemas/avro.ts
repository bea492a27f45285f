import type { Prng } from "../../../src/core/base/prng.ts";
import {
  floatText,
  type GeneratedSchema,
  listOf,
  objectOf,
  SAMPLES_PER_SCHEMA,
  type Sample,
  type Shape,
  same,
  someBytes,
  someFloat,
  someInteger,
  someKeys,
  someText,
  tagged,
  times,
} from "./samples.ts";

const LEAVES = [
  "bytes",
  "string",
  "boolean",
  "int",
  "long",
  "float",
  "double",
  "null",
  "enum",
  "fixed",
  "decimal",
  "timestamp",
] as const;
const KINDS = [...LEAVES, "record", "record", "array", "map", "union", "named"] as const;
type Kind = (typeof KINDS)[number];
/** JavaScript and Python can tell the branches of these unions apart by their values. */
const BRANCHES: readonly (readonly Kind[])[] = [
  ["null"],
  ["boolean"],
  ["int", "long"],
  ["string", "enum"],
  ["array"],
  ["record", "map"],
];

/** The first schemas are the types without members, of which `"bytes"` has its own wire format. */
export function avroSchema(random: Prng, index: number): GeneratedSchema {
  const named: Shape<string>[] = [];
  let names = 0;
  const leaf = (schema: unknown, sample: () => Sample): Shape => ({ schema, sample });
  const bytesOf = (bytes: Buffer): Sample => tagged(bytes, "bytes", bytes.toString("hex"));
  const define = (definition: object, sample: () => Sample): Shape => {
    const name = `${random.pick(["shop", "shop.orders"])}.T${names++}`;
    named.push({ schema: name, sample });
    return { schema: { name, ...definition }, sample };
  };

  function shapeOf(kind: Kind, depth: number): Shape {
    const inner = (): Shape => shapeOf(random.pick(depth < 3 ? KINDS : LEAVES), depth + 1);
    const spelled = random.chance(1, 4) ? { type: kind } : kind;
    switch (kind) {
      case "null":
        return leaf(kind, () => same(null));
      case "boolean":
        return leaf(spelled, () => same(random.chance(1, 2)));
      case "string":
        return leaf(spelled, () => same(someText(random)));
      case "bytes":
        return leaf(spelled, () => bytesOf(someBytes(random)));
      case "int":
      case "long":
        return leaf(spelled, () => {
          const integer = someInteger(random, kind === "int" ? 32 : 64, true);
          return tagged(integer, "int", integer);
        });
      case "float":
      case "double":
        return leaf(spelled, () => {
          const number = someFloat(random, kind === "float" ? 32 : 64);
          return tagged(number, "float", floatText(number));
        });
      case "enum":
        return define({ type: kind, symbols: ["A", "B", "C"] }, () =>
          same(random.pick([..."ABC"])),
        );
      case "fixed":
        return define({ type: kind, size: 3 }, () => bytesOf(Buffer.from(random.bytes(3))));
      case "decimal":
        return leaf({ type: "bytes", logicalType: "decimal", precision: 12, scale: 2 }, () => {
          const text = `${someInteger(random, 32, true)}.${random.between(10, 99)}`;
          return tagged(text, "decimal", text);
        });
      case "timestamp":
        return leaf({ type: "long", logicalType: "timestamp-millis" }, () => {
          const ms = someInteger(random, 42, true);
          return tagged(ms, "millis", ms);
        });
      case "array": {
        const { sample, schema } = inner();
        return leaf({ type: kind, items: schema }, () => listOf(times(random.below(4), sample)));
      }
      case "map": {
        const { sample, schema } = inner();
        return leaf({ type: kind, values: schema }, () =>
          objectOf(someKeys(random).map((key) => [key, sample()])),
        );
      }
      case "record": {
        const fields = times(random.between(1, 6), inner);
        return define(
          {
            type: kind,
            fields: fields.map(({ schema }, at) => ({ name: `f${at}`, type: schema })),
          },
          () => objectOf(fields.map(({ sample }, at) => [`f${at}`, sample()])),
        );
      }
      case "union": {
        const chosen = random.shuffle(BRANCHES).slice(0, random.between(1, 4));
        const branches = chosen.map((kinds) => shapeOf(random.pick(kinds), depth + 1));
        return leaf(
          branches.map(({ schema }) => schema),
          () => random.pick(branches).sample(),
        );
      }
      case "named":
        return named.length === 0 ? inner() : random.pick(named);
    }
  }

  // A null is a tombstone. Python writes a top-level decimal only if it is given as bytes.
  const tops = LEAVES.filter((kind) => kind !== "null" && kind !== "decimal");
  const { sample, schema } = shapeOf(
    tops[index] ?? random.pick(["record", "record", "array", "map"]),
    0,
  );
  return {
    type: "AVRO",
    schema: JSON.stringify(schema),
    samples: times(SAMPLES_PER_SCHEMA, sample),
  };
}
