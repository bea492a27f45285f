/** Protobuf's scalars and well-known types. Python gets each value in Protobuf's text format. */
import type { Prng } from "../../../src/core/base/prng.ts";
import {
  floatText,
  type Sample,
  type Shape,
  someBytes,
  someFloat,
  someInteger,
  someKeys,
  someText,
  times,
} from "./samples.ts";

export interface FieldType extends Shape<string, string> {
  /** What the SDK fills in for a field without presence. A message has none. */
  readonly zero?: unknown;
}

export const IMPORTS = ["any", "duration", "field_mask", "struct", "timestamp", "wrappers"]
  .map((name) => `import "google/protobuf/${name}.proto";`)
  .join("\n");
export const KEY_TYPES = [
  ...["int", "uint", "sint", "fixed", "sfixed"].flatMap((name) => [`${name}32`, `${name}64`]),
  "bool",
  "string",
];
export const SCALAR_TYPES = [...KEY_TYPES, "bytes", "float", "double"];

function literal(value: string | Buffer): string {
  return `"${Buffer.from(value).toString("hex").replace(/../g, "\\x$&")}"`;
}

export function scalarType(random: Prng, schema: string): FieldType {
  const of = <Value>(zero: Value, make: () => Value, print: (value: Value) => string = String) => ({
    schema,
    zero,
    sample() {
      const sdk = make();
      return { sdk, peer: print(sdk) };
    },
  });
  switch (schema) {
    case "bool":
      return of(false, () => random.chance(1, 2));
    case "string":
      return of("", () => someText(random), literal);
    case "bytes":
      return of<Buffer>(Buffer.of(), () => someBytes(random), literal);
    case "float":
    case "double":
      return of(0, () => someFloat(random, schema === "float" ? 32 : 64), floatText);
    default:
      return of(0, () => someInteger(random, Number(schema.slice(-2)), !/^[uf]/.test(schema)));
  }
}

/** Each has values that the JSON mapping cannot express. */
export function wellKnownType(random: Prng): FieldType {
  const time = (sdk: unknown, seconds: number | bigint, nanos: number): Sample<string> => ({
    sdk: sdk ?? { seconds, nanos },
    peer: `{ seconds: ${seconds} nanos: ${nanos} }`,
  });
  const wrapper = (scalar: string) => (): Sample<string> => {
    const { peer, sdk } = scalarType(random, scalar).sample();
    return { sdk, peer: `{ value: ${peer} }` };
  };
  const samplers: Record<string, () => Sample<string>> = {
    Timestamp() {
      const [seconds, nanos] = [Number(someInteger(random, 35, true)), random.below(1e9)];
      const date = new Date(seconds * 1000 + Math.floor(nanos / 1e6));
      return random.pick([
        time(Object.defineProperty(date, "nanos", { value: nanos }), seconds, nanos),
        time(undefined, 2n ** 62n, nanos),
        time(undefined, seconds, -1),
      ]);
    },
    Duration() {
      const seconds = random.uint32();
      return random.pick([
        time(`-${seconds}.500s`, -seconds, -5e8),
        time(undefined, seconds + 1, -1),
        time(undefined, 4e11, 0),
      ]);
    },
    FieldMask: () =>
      random.pick([
        { sdk: "user.firstName,id", peer: '{ paths: ["user.first_name", "id"] }' },
        { sdk: { paths: ["line_1", "userId"] }, peer: '{ paths: ["line_1", "userId"] }' },
      ]),
    Any() {
      const [foreign, known] = ["x.com/other.Event", "x.com/google.protobuf.BoolValue"];
      const value = someBytes(random);
      return random.pick([
        {
          sdk: { type_url: foreign, value },
          peer: `{ type_url: "${foreign}" value: ${literal(value)} }`,
        },
        {
          sdk: { "@type": known, value: true },
          peer: `{ type_url: "${known}" value: "\\010\\001" }`,
        },
      ]);
    },
    Struct: () => struct(random, 0),
    Value: () => (random.chance(1, 6) ? { sdk: { $value: {} }, peer: "{}" } : value(random, 0)),
    UInt64Value: wrapper("uint64"),
    FloatValue: wrapper("float"),
    BytesValue: wrapper("bytes"),
  };
  const [name, sample] = random.pick(Object.entries(samplers));
  return { schema: `google.protobuf.${name}`, sample };
}

function struct(random: Prng, depth: number): Sample<string> {
  const entries = someKeys(random).map((key) => ({ key, ...value(random, depth + 1) }));
  return {
    sdk: Object.fromEntries(entries.map(({ key, sdk }) => [key, sdk])),
    peer: `{ ${entries.map(({ key, peer }) => `fields { key: ${literal(key)} value ${peer} }`).join(" ")} }`,
  };
}

function value(random: Prng, depth: number): Sample<string> {
  const list = (): Sample<string> => {
    const items = times(random.below(3), () => value(random, depth + 1));
    return {
      sdk: items.map(({ sdk }) => sdk),
      peer: `{ ${items.map(({ peer }) => `values ${peer}`).join(" ")} }`,
    };
  };
  const kinds = Object.entries({
    null: () => ({ sdk: null, peer: "NULL_VALUE" }),
    bool: scalarType(random, "bool").sample,
    number: scalarType(random, "double").sample,
    string: scalarType(random, "string").sample,
    list,
    struct: () => struct(random, depth),
  });
  const [kind, sample] = random.pick(depth < 2 ? kinds : kinds.slice(0, 4));
  const { peer, sdk } = sample();
  return { sdk, peer: `{ ${kind}_value: ${peer} }` };
}
