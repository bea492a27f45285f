/** What the generators of the three formats share. */

import type { SchemaType } from "../../../src/client/schema/index.ts";
import type { Prng } from "../../../src/core/base/prng.ts";

/** One value, as the SDK has it and as the Python program builds it. */
export interface Sample<Peer = unknown> {
  readonly sdk: unknown;
  readonly peer: Peer;
}

export interface GeneratedSchema {
  readonly type: SchemaType;
  readonly schema: string;
  readonly samples: readonly (Sample & { readonly messageName?: string })[];
}

/** A type in a schema, and a source of its values. */
export interface Shape<Schema = unknown, Peer = unknown> {
  readonly schema: Schema;
  sample(): Sample<Peer>;
}

export const SAMPLES_PER_SCHEMA = 6;

export function times<Item>(count: number, make: (index: number) => Item): Item[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

export function same(value: unknown): Sample {
  return { sdk: value, peer: value };
}

export function listOf(items: readonly Sample[]): Sample {
  return { sdk: items.map(({ sdk }) => sdk), peer: items.map(({ peer }) => peer) };
}

export function objectOf(entries: readonly (readonly [string, Sample])[]): Sample {
  return {
    sdk: Object.fromEntries(entries.map(([key, { sdk }]) => [key, sdk])),
    peer: Object.fromEntries(entries.map(([key, { peer }]) => [key, peer])),
  };
}

/** A value that JSON cannot carry to Python. `clients/schema-round-trips.py` has the tags. */
export function tagged(sdk: unknown, tag: string, text: unknown): Sample {
  return { sdk, peer: { $tag: tag, text: String(text) } };
}

export function someText(random: Prng): string {
  const characters = [...'abZ0 _"\\\n\0éß中😀\ufeff'];
  return times(random.pick([0, 1, 5, 130]), () => random.pick(characters)).join("");
}

export function someKeys(random: Prng): string[] {
  const keys = ["", "a", "7", "größe", "constructor", "__proto__"];
  return random.shuffle(keys).slice(0, random.below(4));
}

export function someBytes(random: Prng): Buffer {
  return Buffer.from(random.bytes(random.pick([0, 1, 3, 130])));
}

/** A number if that is exact, as in the SDK. The ends of the range are frequent. */
export function someInteger(random: Prng, bits: number, isSigned: boolean): number | bigint {
  const half = 1n << BigInt(bits - 1);
  const any = Buffer.from(random.bytes(8)).readBigInt64LE() >> BigInt(random.below(64));
  const raw = random.pick([0n, -1n, half, half - 1n, any, any, any]);
  const integer = isSigned ? BigInt.asIntN(bits, raw) : BigInt.asUintN(bits, raw);
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
}

export function someFloat(random: Prng, bits: 32 | 64): number {
  const bytes = Buffer.from(random.bytes(8));
  const any = bits === 32 ? bytes.readFloatLE() : bytes.readDoubleLE();
  return random.pick([
    0,
    -0,
    Number.NaN,
    Number.NEGATIVE_INFINITY,
    Math.fround(0.1),
    any,
    any,
    any,
  ]);
}

export function floatText(number: number): string {
  return Object.is(number, -0) ? "-0.0" : String(number);
}
