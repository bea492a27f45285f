/** Converts between a user's values and the form that `AvroBinary` reads and writes. */
import { LosslessNumber } from "lossless-json";
import { below, Mismatch, mapItems } from "../format.ts";
import {
  integerOf,
  isDate,
  isJsonObject,
  type JsonObject,
  listed,
  numberIfSafe,
  numberOf,
  propertyOf,
  setProperty,
  shortestFloat,
  shown,
} from "../json-text.ts";
import { decimalBytes, decimalText } from "./decimal.ts";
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

interface MapEntry {
  readonly k: string;
  readonly v: unknown;
}

interface Choice {
  readonly branch: AvroType;
  readonly value: unknown;
}

const DAY_MS = 86_400_000;
const TICKS_PER_MS = new Map<unknown, bigint>([
  ["timestamp-millis", 1n],
  ["timestamp-micros", 1_000n],
  ["timestamp-nanos", 1_000_000n],
]);
const NOT_FINITE: readonly unknown[] = ["NaN", "Infinity", "-Infinity"];

export class AvroValues {
  readonly #notation: Notation;
  readonly #keyOf: (branch: AvroType) => string;

  constructor(notation: Notation, keyOf: (branch: AvroType) => string) {
    this.#notation = notation;
    this.#keyOf = keyOf;
  }

  /** Checks a value and converts it for writing. Throws a `Mismatch`. */
  toWire(type: AvroType, value: unknown): unknown {
    if (type.kind === "union") return this.#unionToWire(type, value);
    if (type.kind === "record" && isJsonObject(value)) return this.#recordToWire(type, value);
    if (type.kind === "array" && Array.isArray(value)) {
      return mapItems(value, (item) => this.toWire(type.items, item));
    }
    if (type.kind === "map" && isJsonObject(value)) {
      const pairs = value instanceof Map ? [...value] : Object.entries(value);
      const entries = pairs.map(([key, item]): MapEntry => {
        try {
          return { k: String(key), v: this.toWire(type.items, item) };
        } catch (thrown) {
          throw below([String(key)], thrown);
        }
      });
      return { entries };
    }
    const scalar = this.#scalar(type, value);
    if (scalar !== undefined) return scalar;
    throw new Mismatch(`expected ${this.#expected(type)}, but got ${shown(value)}`);
  }

  fromWire(type: AvroType, wire: unknown): unknown {
    switch (type.kind) {
      case "long":
        return numberIfSafe(wire as bigint);
      case "float":
      case "double":
        if (this.#notation === "value") return wire;
        if (!Number.isFinite(wire)) return String(wire);
        return type.kind === "float" ? shortestFloat(wire as number) : wire;
      case "bytes":
      case "fixed": {
        const decimal = decimalOf(type);
        const text = decimal && decimalText(wire as Buffer, decimal);
        if (this.#notation === "value") return text ?? wire;
        return text === undefined ? (wire as Buffer).toString("latin1") : new LosslessNumber(text);
      }
      case "enum": {
        const { index } = wire as { index: number };
        if (type.symbols[index] !== undefined) return type.symbols[index];
        throw new Mismatch(`the enum ${type.name} has no symbol at index ${index}`);
      }
      case "array":
        return mapItems(wire as unknown[], (item) => this.fromWire(type.items, item));
      case "map": {
        const { entries } = wire as { entries: MapEntry[] };
        return Object.fromEntries(
          mapItems(entries, ({ k, v }) => [k, this.fromWire(type.items, v)]),
        );
      }
      case "record":
        return this.#recordFromWire(type, wire as JsonObject);
      case "union":
        return wire === null ? null : this.#unionFromWire(type, wire as JsonObject);
      default:
        return wire;
    }
  }

  #recordToWire(type: AvroRecord, value: JsonObject): JsonObject {
    const unknown = this.#unknownKey(type, value);
    if (unknown !== undefined) {
      const fields = listed([...type.fields.keys()]);
      throw below(
        unknown,
        new Mismatch(`${type.name} has no such field; its fields are ${fields}`),
      );
    }
    const wire: JsonObject = {};
    let index = 0;
    for (const field of type.fields.values()) {
      try {
        wire[`f${index++}`] = this.#fieldToWire(field, propertyOf(value, field.name));
      } catch (thrown) {
        throw below(field.name, thrown);
      }
    }
    return wire;
  }

  #fieldToWire(field: AvroField, value: unknown): unknown {
    if (value !== undefined) return this.toWire(field.type, value);
    if (!isOptional(field)) throw new Mismatch("the field is missing, and it has no default");
    return new AvroValues("default", this.#keyOf).toWire(field.type, field.default ?? null);
  }

  /** An unknown field is an error because its value would be lost. Avro ignores one in a default. */
  #unknownKey(type: AvroRecord, value: JsonObject): string | undefined {
    if (this.#notation === "default") return undefined;
    return Object.keys(value).find((key) => !type.fields.has(key) && value[key] !== undefined);
  }

  #recordFromWire(type: AvroRecord, wire: JsonObject): JsonObject {
    const value: JsonObject = {};
    let index = 0;
    for (const field of type.fields.values()) {
      try {
        setProperty(value, field.name, this.fromWire(field.type, wire[`f${index++}`]));
      } catch (thrown) {
        throw below(field.name, thrown);
      }
    }
    return value;
  }

  #unionToWire(type: AvroUnion, given: unknown): unknown {
    const choices = this.#choices(type, given);
    if (choices.length === 0) {
      // If only one branch can be meant, its own error is more precise.
      const meant = type.branches.filter(({ kind }) =>
        isJsonObject(given) ? kind === "record" : kind !== "null",
      );
      if (meant.length === 1) choices.push({ branch: meant[0]!, value: given });
    }
    let failure: unknown;
    for (const { branch, value } of choices) {
      try {
        return branch.kind === "null"
          ? null
          : { [this.#keyOf(branch)]: this.toWire(branch, value) };
      } catch (thrown) {
        if (!(thrown instanceof Mismatch)) throw thrown;
        failure ??= thrown;
      }
    }
    throw failure ?? new Mismatch(`expected one of ${typeName(type)}, but got ${shown(given)}`);
  }

  /** The value is bare unless writing it again would select another branch. */
  #unionFromWire(type: AvroUnion, wire: JsonObject): unknown {
    const branch = type.branches.find((each) => wire[this.#keyOf(each)] !== undefined)!;
    const value = this.fromWire(branch, wire[this.#keyOf(branch)]);
    const [first] = this.#choices(type, value);
    const bare = first === undefined || (first.branch === branch && Object.is(first.value, value));
    return bare ? value : { [branchName(branch)]: value };
  }

  /** The branches that a value may mean, judged by its outermost level. `{ branch: value }` is first. */
  #choices({ branches }: AvroUnion, value: unknown): Choice[] {
    const choices = branches
      .filter((branch) => this.#fits(branch, value))
      .map((branch) => ({ branch, value }));
    const keys = isJsonObject(value) ? Object.keys(value) : [];
    if (keys.length !== 1) return choices;
    const inner = (value as JsonObject)[keys[0]!];
    const branch =
      branches.find((each) => branchName(each) === keys[0]) ??
      branches.find((each) => choices.length === 0 && simpleName(branchName(each)) === keys[0]);
    if (branch === undefined || (choices.length > 0 && !this.#fits(branch, inner))) return choices;
    return [{ branch, value: inner }, ...choices];
  }

  #fits(type: AvroType, value: unknown): boolean {
    if (type.kind === "array") return Array.isArray(value);
    if (type.kind === "map") return isJsonObject(value);
    if (type.kind === "record") {
      if (!isJsonObject(value) || this.#unknownKey(type, value) !== undefined) return false;
      return [...type.fields.values()].every(
        (field) => propertyOf(value, field.name) !== undefined || isOptional(field),
      );
    }
    try {
      return this.#scalar(type, value) !== undefined;
    } catch {
      return false;
    }
  }

  /** Returns undefined if the value is not of this type. */
  #scalar(type: AvroType, value: unknown): unknown {
    switch (type.kind) {
      case "null":
        return value === null ? null : undefined;
      case "boolean":
      case "string":
        return typeof value === type.kind ? value : undefined;
      case "int":
      case "long": {
        const integer = isDate(value)
          ? ticksOf(value, type.properties["logicalType"])
          : integerOf(value);
        if (integer === undefined) return undefined;
        if (BigInt.asIntN(type.kind === "int" ? 32 : 64, integer) !== integer) return undefined;
        return type.kind === "int" ? Number(integer) : integer;
      }
      case "float":
      case "double":
        return this.#notation !== "value" && NOT_FINITE.includes(value)
          ? Number(value)
          : numberOf(value);
      case "enum": {
        const index = type.symbols.indexOf(value as string);
        return index < 0 ? undefined : { index };
      }
      case "bytes":
        return this.#bytes(type, value, undefined);
      case "fixed": {
        const bytes = this.#bytes(type, value, type.size);
        return bytes?.length === type.size ? bytes : undefined;
      }
      default:
        return undefined;
    }
  }

  #bytes(type: AvroType, value: unknown, size: number | undefined): Buffer | undefined {
    if (ArrayBuffer.isView(value))
      return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    const decimal = decimalOf(type);
    const isText = typeof value === "string";
    if (
      decimal !== undefined &&
      (isText ? this.#notation !== "default" : numberOf(value) !== undefined)
    ) {
      return decimalBytes(String(value), decimal, size);
    }
    if (!isText || this.#notation === "value" || /[\u0100-\uffff]/.test(value)) return undefined;
    return Buffer.from(value, "latin1");
  }

  #expected(type: AvroType): string {
    if (type.kind === "enum") return `one of ${listed(type.symbols)}`;
    if (type.kind === "int") return "an int (a whole number of 32 bits)";
    if (type.kind === "long") {
      return `a long (a whole number of 64 bits${this.#notation === "value" ? "; beyond 2^53, a bigint" : ""})`;
    }
    if (decimalOf(type) !== undefined) return "a decimal number";
    if (type.kind !== "bytes" && type.kind !== "fixed") return typeName(type);
    const form = this.#notation === "value" ? "a Uint8Array" : "a string of code points up to 255";
    return `${type.kind === "fixed" ? `${type.size} ` : ""}bytes (${form})`;
  }
}

function isOptional({ default: fallback, type }: AvroField): boolean {
  const branches = type.kind === "union" ? type.branches : [type];
  return fallback !== undefined || branches.some(({ kind }) => kind === "null");
}

function ticksOf(date: Date, logicalType: unknown): bigint | undefined {
  const ms = date.getTime();
  if (Number.isNaN(ms)) return undefined;
  if (logicalType === "date") return BigInt(Math.floor(ms / DAY_MS));
  const ticks = TICKS_PER_MS.get(logicalType);
  return ticks === undefined ? undefined : BigInt(ms) * ticks;
}
