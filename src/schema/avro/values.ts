/** Which of a user's values belong to a type, and which branch of a union a value means. */
import {
  integerOf,
  isDate,
  isJsonObject,
  type JsonObject,
  listed,
  numberIfSafe,
  numberOf,
  propertyOf,
} from "../json-text.ts";
import { internalized } from "../objects.ts";
import { decimalBytes } from "./decimal.ts";
import {
  type AvroField,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
  decimalOf,
  simpleName,
  typeName,
} from "./model.ts";

/** JavaScript values, parsed JSON, or a field's default, in which even a decimal is a byte string. */
export type Notation = "value" | "json" | "default";

/** Returns the value as it is written, or undefined if it is not of the type. */
type Check = (value: unknown) => unknown;
type Fits = (value: unknown) => boolean;

const DAY_MS = 86_400_000;
const TICKS_PER_MS = new Map<unknown, bigint>([
  ["timestamp-millis", 1n],
  ["timestamp-micros", 1_000n],
  ["timestamp-nanos", 1_000_000n],
]);
const NOT_FINITE: readonly unknown[] = ["NaN", "Infinity", "-Infinity"];

export class AvroValues {
  readonly notation: Notation;
  /** A named type can be a branch of many unions. */
  readonly #fits = new Map<AvroType, Fits>();

  constructor(notation: Notation) {
    this.notation = notation;
  }

  /** For a type without parts. An enum's symbol becomes its index. */
  checkOf(type: AvroType): Check {
    switch (type.kind) {
      case "null":
        return (value) => (value === null ? null : undefined);
      case "boolean":
        return (value) => (typeof value === "boolean" ? value : undefined);
      case "string":
        return (value) => (typeof value === "string" ? value : undefined);
      case "int":
      case "long": {
        const limit = type.kind === "int" ? 2 ** 31 : 2 ** 63;
        const { logicalType } = type.properties;
        return (value) => {
          const integer = wholeNumberOf(value, logicalType);
          return integer !== undefined && integer >= -limit && integer < limit
            ? integer
            : undefined;
        };
      }
      case "float":
      case "double":
        if (this.notation === "value") return numberOf;
        return (value) => (NOT_FINITE.includes(value) ? Number(value) : numberOf(value));
      case "enum": {
        const indexes = new Map<unknown, number>(type.symbols.map((symbol, at) => [symbol, at]));
        return (value) => indexes.get(value);
      }
      case "bytes":
        return this.#bytesCheck(type, undefined);
      case "fixed": {
        const check = this.#bytesCheck(type, type.size);
        return (value) => {
          const bytes = check(value);
          return bytes?.length === type.size ? bytes : undefined;
        };
      }
      default:
        return () => undefined;
    }
  }

  #bytesCheck(type: AvroType, size: number | undefined): (value: unknown) => Buffer | undefined {
    const decimal = decimalOf(type);
    return (value) => {
      if (Buffer.isBuffer(value)) return value;
      if (ArrayBuffer.isView(value))
        return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
      const isText = typeof value === "string";
      if (
        decimal !== undefined &&
        (isText ? this.notation !== "default" : numberOf(value) !== undefined)
      ) {
        return decimalBytes(String(value), decimal, size);
      }
      if (!isText || this.notation === "value" || /[\u0100-\uffff]/.test(value)) return undefined;
      return Buffer.from(value, "latin1");
    };
  }

  /** An unknown field is an error because its value would be lost. Avro ignores one in a default. */
  unknownKeyOf({ fields }: AvroRecord): (value: JsonObject) => string | undefined {
    if (this.notation === "default") return () => undefined;
    const names = [...fields.keys()].map(internalized);
    return (value) => {
      let next = 0;
      for (const key in value) {
        // Comparing with the schema's order is cheaper than a lookup.
        if (next < names.length && key === names[next]) next++;
        else if (!fields.has(key) && value[key] !== undefined && Object.hasOwn(value, key))
          return key;
      }
      return undefined;
    };
  }

  /** Judges a value by its outermost level. */
  fitsOf(type: AvroType): Fits {
    if (!this.#fits.has(type)) this.#fits.set(type, this.#makeFits(type));
    return this.#fits.get(type)!;
  }

  #makeFits(type: AvroType): Fits {
    if (type.kind === "array") return Array.isArray;
    if (type.kind === "map") return isJsonObject;
    if (type.kind === "record") {
      const unknownKey = this.unknownKeyOf(type);
      const required = [...type.fields.values()]
        .filter((field) => !isOptional(field))
        .map(({ name }) => internalized(name));
      return (value) =>
        isJsonObject(value) &&
        unknownKey(value) === undefined &&
        required.every((name) => propertyOf(value, name) !== undefined);
    }
    const check = this.checkOf(type);
    return (value) => {
      try {
        return check(value) !== undefined;
      } catch {
        return false;
      }
    };
  }

  expected(type: AvroType): string {
    if (type.kind === "enum") return `one of ${listed(type.symbols)}`;
    if (type.kind === "union") return `one of ${typeName(type)}`;
    if (type.kind === "int") return "an int (a whole number of 32 bits)";
    if (type.kind === "long") {
      return `a long (a whole number of 64 bits${this.notation === "value" ? "; beyond 2^53, a bigint" : ""})`;
    }
    if (decimalOf(type) !== undefined) return "a decimal number";
    if (type.kind !== "bytes" && type.kind !== "fixed") return typeName(type);
    const form = this.notation === "value" ? "a Uint8Array" : "a string of code points up to 255";
    return `${type.kind === "fixed" ? `${type.size} ` : ""}bytes (${form})`;
  }
}

/** A value means the branch that it names as `{ branch: value }`, or else the first that it fits. */
export class Branches {
  readonly #fits: readonly Fits[];
  readonly #byName = new Map<string, number>();
  readonly #bySimpleName = new Map<string, number>();

  constructor({ branches }: AvroUnion, values: AvroValues) {
    this.#fits = branches.map((branch) => values.fitsOf(branch));
    for (const [index, name] of [...branches.map(branchName).entries()].reverse()) {
      this.#byName.set(name, index);
      this.#bySimpleName.set(simpleName(name), index);
    }
  }

  /** The first branch from `from` on that the value fits, or -1. `assumed` is not tested. */
  fitting(value: unknown, from: number, assumed: number): number {
    const fits = this.#fits;
    for (let index = from; index < fits.length; index++)
      if (index === assumed || fits[index]!(value)) return index;
    return -1;
  }

  /** The branch that an object names by its only key, or -1. */
  named(value: JsonObject, key: string): number {
    const exact = this.#byName.get(key);
    if (exact !== undefined && this.#fits[exact]!(value[key])) return exact;
    const index = exact ?? this.#bySimpleName.get(key);
    return index !== undefined && this.fitting(value, 0, -1) < 0 ? index : -1;
  }
}

/** Undefined unless the object has exactly one key. */
export function onlyKeyOf(value: JsonObject): string | undefined {
  let only: string | undefined;
  for (const key in value) {
    // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this call from such a loop, but not `Object.hasOwn`.
    if (!Object.prototype.hasOwnProperty.call(value, key)) continue;
    if (only !== undefined) return undefined;
    only = key;
  }
  return only;
}

export function isOptional({ default: fallback, type }: AvroField): boolean {
  const branches = type.kind === "union" ? type.branches : [type];
  return fallback !== undefined || branches.some(({ kind }) => kind === "null");
}

function wholeNumberOf(value: unknown, logicalType: unknown): number | bigint | undefined {
  if (typeof value === "number") return Number.isSafeInteger(value) ? value : undefined;
  const integer = isDate(value) ? ticksOf(value, logicalType) : integerOf(value);
  return integer === undefined ? undefined : numberIfSafe(integer);
}

function ticksOf(date: Date, logicalType: unknown): bigint | undefined {
  const ms = date.getTime();
  if (Number.isNaN(ms)) return undefined;
  if (logicalType === "date") return BigInt(Math.floor(ms / DAY_MS));
  const ticks = TICKS_PER_MS.get(logicalType);
  return ticks === undefined ? undefined : BigInt(ms) * ticks;
}
