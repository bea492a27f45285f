/** Files in which maps, groups and nested messages come in any order, and any message is a record. */
import type { Prng } from "../../../src/core/base/prng.ts";
import {
  type FieldType,
  IMPORTS,
  KEY_TYPES,
  SCALAR_TYPES,
  scalarType,
  wellKnownType,
} from "./protobuf-types.ts";
import { type GeneratedSchema, SAMPLES_PER_SCHEMA, type Sample, times } from "./samples.ts";

/** A statement of a message, with the fields that it sets: the SDK's entries, and text for Python. */
interface Member {
  readonly text: string;
  sample(): { readonly entries: readonly (readonly [string, unknown])[]; readonly peer: string };
}

const HEADS = [
  'syntax = "proto3";',
  'syntax = "proto2";',
  'edition = "2023";',
  'edition = "2024";',
];
const KINDS = [
  "single",
  "single",
  "list",
  "map",
  "map",
  "oneof",
  "message",
  "message",
  "group",
  "extension",
] as const;
const NOTHING = { entries: [], peer: "" };
/** Field 999 with the varint 1. No schema has it. */
const UNKNOWN = Buffer.of(0xb8, 0x3e, 1);

export function protobufSchema(random: Prng, index: number): GeneratedSchema {
  const file = new File(random, HEADS[index % HEADS.length]!);
  const scope = `generated${index}`;
  const bodies = times(
    random.between(1, 3),
    (at) => `message M${at} ${file.body(`${scope}.M${at}`, 0)}`,
  );
  const samples = times(SAMPLES_PER_SCHEMA, () => {
    const { sample, schema: messageName } = random.pick(file.messages);
    const { peer, sdk } = sample();
    const unknown = random.chance(1, 4) ? UNKNOWN : Buffer.of();
    Object.defineProperty(sdk, "$unknown", { value: unknown });
    return {
      messageName,
      sdk,
      peer: { text: peer.slice(1, -1), unknown: unknown.toString("hex") },
    };
  });
  const visibility = file.head.includes("2024")
    ? "option features.default_symbol_visibility = EXPORT_ALL;"
    : "";
  const schema = [
    file.head,
    `package ${scope};`,
    IMPORTS,
    visibility,
    "enum E { A = 0; B = 1; C = -1; }",
    ...bodies,
  ];
  return { type: "PROTOBUF", schema: schema.join("\n"), samples };
}

class File {
  readonly head: string;
  /** A field uses only the messages that end before it, so values are finite. */
  readonly messages: FieldType[] = [];
  readonly #random: Prng;
  readonly #isProto2: boolean;
  readonly #isProto3: boolean;
  #count = 0;

  constructor(random: Prng, head: string) {
    this.#random = random;
    this.head = head;
    this.#isProto2 = head.includes("proto2");
    this.#isProto3 = head.includes("proto3");
  }

  body(name: string, depth: number): string {
    const members = times(this.#random.between(1, 6), () => this.#member(name, depth));
    const sample = (): Sample<string> => {
      const parts = members.map((member) => member.sample());
      return {
        sdk: Object.fromEntries(parts.flatMap(({ entries }) => entries)),
        peer: `{ ${parts.map(({ peer }) => peer).join(" ")} }`,
      };
    };
    this.messages.push({ schema: name, sample });
    return `{\n${members.map(({ text }) => text).join("\n")}\n}`;
  }

  #type(): FieldType {
    const random = this.#random;
    const choice = random.below(10);
    if (choice < 5) return scalarType(random, random.pick(SCALAR_TYPES));
    if (choice < 7 && this.messages.length > 0) return random.pick(this.messages);
    if (choice < 9) return wellKnownType(random);
    const sample = (): Sample<string> => {
      const sdk = random.pick(this.#isProto2 ? ["A", "B", "C"] : ["A", "B", "C", 7]);
      return { sdk, peer: String(sdk) };
    };
    return { schema: "E", zero: "A", sample };
  }

  #member(scope: string, depth: number): Member {
    const random = this.#random;
    const number = ++this.#count;
    const name = `field_n${number}`;
    const label = this.#isProto2 ? "optional " : "";
    const kind = random.pick(KINDS);
    if (kind === "message" && depth < 2) {
      const body = this.body(`${scope}.N${number}`, depth + 1);
      return { text: `message N${number} ${body}`, sample: () => NOTHING };
    }
    if (kind === "group" && depth < 2 && this.#isProto2) {
      const body = this.body(`${scope}.G${number}`, depth + 1);
      const sample = this.#single(`g${number}`, this.messages.at(-1)!, `G${number}`);
      return { text: `optional group G${number} = ${number} ${body}`, sample };
    }
    const type = this.#type();
    const field = `${type.schema} ${name} = ${number}`;
    if (kind === "list") return this.#list(`repeated ${field};`, name, type);
    if (kind === "map") return this.#map(name, number, type);
    if (kind === "oneof") {
      const [other, second] = [this.#type(), ++this.#count];
      const choices = [this.#single(name, type), this.#single(`field_n${second}`, other)];
      const text = `oneof choice_n${number} { ${field}; ${other.schema} field_n${second} = ${second}; }`;
      return { text, sample: () => random.pick(choices)() };
    }
    if (kind === "extension" && !this.#isProto3) {
      const text = `extensions ${number}; extend .${scope} { ${label}${field}; }`;
      return { text, sample: this.#single(`[${scope}.${name}]`, type) };
    }
    const sample = this.#single(name, type);
    if (this.#isProto2 || random.chance(1, 2))
      return { text: `${this.#isProto3 ? "optional " : label}${field};`, sample };
    const feature =
      type.zero === undefined ? "message_encoding = DELIMITED" : "field_presence = IMPLICIT";
    const text = this.#isProto3 ? `${field};` : `${field} [features.${feature}];`;
    const filled =
      type.zero === undefined ? NOTHING : { entries: [[name, type.zero] as const], peer: "" };
    return { text, sample: this.#single(name, type, name, filled) };
  }

  #single(
    name: string,
    type: FieldType,
    peerName = name,
    unset: ReturnType<Member["sample"]> = NOTHING,
  ): Member["sample"] {
    return () => {
      if (this.#random.chance(1, 4)) return unset;
      const { peer, sdk } = type.sample();
      return { entries: [[name, sdk]], peer: `${peerName}: ${peer}` };
    };
  }

  #list(text: string, name: string, type: FieldType): Member {
    const sample: Member["sample"] = () => {
      const items = times(this.#random.below(3), type.sample);
      return {
        entries: [[name, items.map(({ sdk }) => sdk)]],
        peer: items.map(({ peer }) => `${name}: ${peer}`).join(" "),
      };
    };
    return { text, sample };
  }

  #map(name: string, number: number, type: FieldType): Member {
    const keyType = scalarType(this.#random, this.#random.pick(KEY_TYPES));
    const sample: Member["sample"] = () => {
      const keys = new Map(
        times(this.#random.below(3), keyType.sample).map(({ peer, sdk }) => [peer, sdk]),
      );
      const pairs = [...keys].map(([text, key]) => ({ text, key, ...type.sample() }));
      return {
        entries: [[name, Object.fromEntries(pairs.map(({ key, sdk }) => [key, sdk]))]],
        peer: pairs.map(({ peer, text }) => `${name} { key: ${text} value: ${peer} }`).join(" "),
      };
    };
    return { text: `map<${keyType.schema}, ${type.schema}> ${name} = ${number};`, sample };
  }
}
