/** The generated decoders (proto/generate-decoders.mjs), with those of protobufjs as the reference. */
import { fileURLToPath } from "node:url";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { describe, expect, test } from "vitest";
import {
  decodeMessage,
  encodeMessage,
  type MessageType,
} from "../../../../src/adapters/grpc/messages.ts";
import { CODECS as INTERNAL_CODECS } from "../../../../src/gen/internal.codecs.js";
import { ottla as internal } from "../../../../src/gen/internal.js";
import { METHODS } from "../../../../src/gen/ottla.api.js";
import { CODECS } from "../../../../src/gen/ottla.codecs.js";
import { ottla } from "../../../../src/gen/ottla.js";

type Fields = Record<string, unknown>;
type Codecs = Record<string, MessageType<Fields>>;

const SCHEMAS = [
  ["ottla.v1", "ottla/v1/ottla.proto", CODECS, ottla.v1],
  ["ottla.internal.v1", "ottla/internal/v1/internal.proto", INTERNAL_CODECS, internal.internal.v1],
] as const;

const SCALARS: Record<string, fc.Arbitrary<unknown>> = {
  bool: fc.boolean(),
  bytes: fc.uint8Array({ maxLength: 4 }),
  double: fc.double(),
  string: fc.string({ unit: "binary", maxLength: 4 }),
  uint32: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  uint64: fc.maxSafeNat(),
  sint64: fc.integer({ min: -(2 ** 52), max: 2 ** 52 }),
};

/** Any field may be absent, and a oneof may have several fields. */
function messages(type: protobuf.Type): fc.Arbitrary<Fields> {
  const fields = type.fieldsArray.map(({ map, name, repeated, resolvedType, type: scalar }) => {
    const one =
      resolvedType instanceof protobuf.Type
        ? messages(resolvedType)
        : (SCALARS[scalar] ?? fc.integer());
    if (map) return [name, fc.dictionary(fc.constantFrom("", "a", "__proto__"), one)];
    return [name, repeated ? fc.array(one, { maxLength: 2 }) : one];
  });
  return fc.record(Object.fromEntries(fields), { requiredKeys: [] });
}

/** Copies a message of protobufjs, with the defaults that it has on its prototype. */
function plain(type: protobuf.Type, message: Fields, absent?: null): Fields {
  const fields = type.fieldsArray.map(({ name, repeated, resolvedType }) => {
    const copy = (value: unknown): unknown => {
      if (value === null) return absent;
      if (resolvedType instanceof protobuf.Type)
        return plain(resolvedType, value as Fields, absent);
      return value instanceof Uint8Array ? new Uint8Array(value) : value;
    };
    return [name, repeated ? (message[name] as unknown[]).map(copy) : copy(message[name])];
  });
  return Object.fromEntries(fields);
}

function outcome(decode: () => Fields): Fields | "malformed" {
  try {
    return decode();
  } catch {
    return "malformed";
  }
}

describe.each(SCHEMAS)("%s", (packageName, path, codecs, classes) => {
  const file = fileURLToPath(new URL(`../../../../proto/${path}`, import.meta.url));
  const schema = new protobuf.Root().loadSync(file).resolveAll().lookup(packageName);
  const types = (schema as protobuf.Namespace).nestedArray.filter(
    (each) => each instanceof protobuf.Type,
  );

  test("every message decodes as in protobufjs, also if merged, cut short or damaged", async () => {
    for (const type of types) {
      const codec = (codecs as unknown as Codecs)[type.name] as MessageType<Fields>;
      const reference = (classes as unknown as Codecs)[type.name] as MessageType<Fields>;
      const parts = fc.array(messages(type), { minLength: 1, maxLength: 2 });
      const property = fc.property(parts, fc.nat(), fc.nat(255), (sent, position, byte) => {
        const whole = Buffer.concat(sent.map((one) => encodeMessage(codec, one)));
        const at = position % (whole.length + 1);
        const damaged = Buffer.from(whole).fill(byte, at, Math.min(at + 1, whole.length));
        for (const bytes of [whole, whole.subarray(0, at), damaged]) {
          const expected = outcome(() => plain(type, decodeMessage(reference, bytes)));
          expect(
            outcome(() => decodeMessage(codec, bytes)),
            type.name,
          ).toStrictEqual(expected);
        }
      });
      await fc.assert(property, { numRuns: 8, seed: 1 });
    }
  });
});

test("the SDK encodes each request and decodes each response as protobufjs does", async () => {
  const file = fileURLToPath(new URL("../../../../proto/ottla/v1/ottla.proto", import.meta.url));
  const root = new protobuf.Root().loadSync(file).resolveAll();
  const classOf = ({ name }: protobuf.Type) => (ottla.v1 as unknown as Codecs)[name]!;
  for (const [name, { path, request, response }] of Object.entries(METHODS)) {
    const method = root.lookupService(path.split("/")[1]!).methods[name]!;
    const [asked, answered] = [method.resolvedRequestType!, method.resolvedResponseType!];
    const property = fc.property(messages(asked), messages(answered), (sent, answer) => {
      const encoded = Buffer.from(request.encode(sent as never).finish());
      expect(encoded, name).toEqual(Buffer.from(encodeMessage(classOf(asked), sent)));
      const bytes = Buffer.from(encodeMessage(classOf(answered), answer));
      expect(response.decode(new Uint8Array(bytes)), name).toStrictEqual(
        plain(answered, decodeMessage(classOf(answered), bytes), null),
      );
    });
    await fc.assert(property, { numRuns: 8, seed: 1 });
  }
});

test("a decoded message keeps its defaults when it is spread", () => {
  const { ...fields } = decodeMessage(CODECS.ProduceRequest, Buffer.alloc(0));
  expect(fields).toStrictEqual({
    correlationId: 0,
    acks: 0,
    timeoutMs: 0,
    partitions: [],
    transactionalId: undefined,
  });
});

test("a list of numbers may be packed or not", () => {
  const [packed, single] = [
    [0x12, 2, 7, 8],
    [0x10, 9],
  ];
  const { stop } = decodeMessage(CODECS.FetchRequest, Buffer.from([...packed, ...single]));
  expect(stop).toEqual([7, 8, 9]);
});
