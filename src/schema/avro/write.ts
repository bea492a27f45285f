/** Makes for each type a function that checks a value and writes it. It throws a `Mismatch`. */
import { below, Mismatch } from "../format.ts";
import { isJsonObject, type JsonObject, listed, shown } from "../json-text.ts";
import type { Tap } from "../library.ts";
import { objectVisitor } from "../objects.ts";
import { encodeWith, type Layout, type Write, writeLong } from "./binary.ts";
import type { AvroField, AvroRecord, AvroType, AvroUnion } from "./model.ts";
import { AvroValues, Branches, isOptional, type Notation, onlyKeyOf } from "./values.ts";

export class AvroWriters {
  readonly #values: AvroValues;
  readonly #layout: Layout;
  readonly #known = new Map<AvroType, Write>();
  #defaults: AvroWriters | undefined;

  constructor(notation: Notation, layout: Layout = {}) {
    this.#values = new AvroValues(notation);
    this.#layout = layout;
    if (notation === "default") this.#defaults = this;
  }

  of(type: AvroType): Write {
    if (!this.#known.has(type)) this.#known.set(type, this.#make(type));
    return this.#known.get(type)!;
  }

  /** The bytes of a field that a value lacks. */
  encodeDefault(field: AvroField): Buffer {
    if (!isOptional(field)) throw new Mismatch("the field is missing, and it has no default");
    this.#defaults ??= new AvroWriters("default", this.#layout);
    return encodeWith(this.#defaults.of(field.type), field.default ?? null);
  }

  #make(type: AvroType): Write {
    if (type.kind === "union") return this.#union(type);
    if (type.kind === "record") return this.#record(type);
    if (type.kind === "array") return this.#array(type, this.of(type.items));
    if (type.kind === "map") return this.#map(type, this.of(type.items));
    const check = this.#values.checkOf(type);
    const refuse = (value: unknown): never => {
      throw this.#mismatch(type, value);
    };
    // Each kind calls `check` from a place of its own, where V8 can inline it.
    switch (type.kind === "float" && this.#layout.hasWideFloats ? "double" : type.kind) {
      case "null":
        return (_, value) => value === null || refuse(value);
      case "boolean":
        return (tap, value) => tap.writeBoolean((check(value) ?? refuse(value)) as boolean);
      case "string":
        return (tap, value) => writeString(tap, (check(value) ?? refuse(value)) as string);
      case "float":
        return (tap, value) => tap.writeFloat((check(value) ?? refuse(value)) as number);
      case "double":
        return (tap, value) => tap.writeDouble((check(value) ?? refuse(value)) as number);
      case "enum":
        return (tap, value) => tap.writeLong((check(value) ?? refuse(value)) as number);
      case "bytes":
      case "fixed":
        if (type.kind === "fixed" || this.#layout.isRaw)
          return (tap, value) => tap.writeFixed((check(value) ?? refuse(value)) as Buffer);
        return (tap, value) => tap.writeBytes((check(value) ?? refuse(value)) as Buffer);
      default:
        return (tap, value) => writeLong(tap, (check(value) ?? refuse(value)) as number | bigint);
    }
  }

  #array(type: AvroType, write: Write): Write {
    return (tap, value) => {
      if (!Array.isArray(value)) throw this.#mismatch(type, value);
      const count = value.length;
      if (count > 0) tap.writeLong(count);
      let at = 0;
      try {
        for (; at < count; at++) write(tap, value[at]);
      } catch (thrown) {
        throw below(at, thrown);
      }
      tap.writeLong(0);
    };
  }

  #map(type: AvroType, write: Write): Write {
    return (tap, value) => {
      if (!isJsonObject(value)) throw this.#mismatch(type, value);
      const isMap = value instanceof Map;
      const keys = isMap ? [...value.keys()] : Object.keys(value);
      if (keys.length > 0) tap.writeLong(keys.length);
      for (const key of keys) {
        try {
          writeString(tap, String(key));
          write(tap, isMap ? value.get(key) : value[key]);
        } catch (thrown) {
          throw below([String(key)], thrown);
        }
      }
      tap.writeLong(0);
    };
  }

  #record(type: AvroRecord): Write {
    const unknownKey = this.#values.unknownKeyOf(type);
    // Made at the first value, because a record can contain itself.
    let writeFields: ((tap: Tap, value: JsonObject) => void) | undefined;
    return (tap, value) => {
      if (!isJsonObject(value)) throw this.#mismatch(type, value);
      const unknown = unknownKey(value);
      if (unknown !== undefined) {
        const fields = listed([...type.fields.keys()]);
        const problem = `${type.name} has no such field; its fields are ${fields}`;
        throw below(unknown, new Mismatch(problem));
      }
      writeFields ??= this.#fields([...type.fields.values()]);
      writeFields(tap, value);
    };
  }

  #fields(fields: readonly AvroField[]): (tap: Tap, value: JsonObject) => void {
    const defaults = new Array<string | undefined>(fields.length);
    return objectVisitor<Tap>(
      fields.map(({ name }) => name),
      fields.map(({ type }) => this.of(type)),
      (tap, at) => {
        defaults[at] ??= this.encodeDefault(fields[at]!).toString("latin1");
        tap.writeBinary(defaults[at], defaults[at].length);
      },
    );
  }

  /** Tries each branch that the value may mean. The first failure is the one that it reports. */
  #union(type: AvroUnion): Write {
    const branches = new Branches(type, this.#values);
    const writes = type.branches.map((branch) => this.of(branch));
    const attempt = (tap: Tap, index: number, value: unknown): Mismatch | undefined => {
      const start = tap.pos;
      try {
        tap.writeLong(index);
        writes[index]!(tap, value);
        return undefined;
      } catch (thrown) {
        if (!(thrown instanceof Mismatch)) throw thrown;
        tap.pos = start;
        return thrown;
      }
    };
    const nullBranch = type.branches.findIndex(({ kind }) => kind === "null");
    const onlyBranch = onlyIndex(type, ({ kind }) => kind !== "null");
    const onlyRecord = onlyIndex(type, ({ kind }) => kind === "record");
    return (tap, value) => {
      if (value === null && nullBranch >= 0) return tap.writeLong(nullBranch);
      const isObject = isJsonObject(value);
      const key = isObject ? onlyKeyOf(value) : undefined;
      const named = key === undefined ? -1 : branches.named(value as JsonObject, key);
      let failure: Mismatch | undefined;
      if (named >= 0) {
        failure = attempt(tap, named, (value as JsonObject)[key!]);
        if (failure === undefined) return;
      }
      // If only one branch can be meant, its own error is more precise.
      const meant = isObject ? onlyRecord : onlyBranch;
      const assumed = meant === onlyBranch ? meant : -1;
      let index = branches.fitting(value, 0, assumed);
      for (; index >= 0; index = branches.fitting(value, index + 1, assumed)) {
        const thrown = attempt(tap, index, value);
        if (thrown === undefined) return;
        failure ??= thrown;
      }
      if (meant >= 0) failure ??= attempt(tap, meant, value);
      throw failure ?? this.#mismatch(type, value);
    };
  }

  #mismatch(type: AvroType, value: unknown): Mismatch {
    return new Mismatch(`expected ${this.#values.expected(type)}, but got ${shown(value)}`);
  }
}

/** In a short string, avsc would write half of a surrogate pair as bytes that are not UTF-8. */
function writeString(tap: Tap, text: string): void {
  tap.writeString(text.toWellFormed());
}

/** The index of the one branch that passes the test, or -1 if none or several do. */
function onlyIndex({ branches }: AvroUnion, test: (branch: AvroType) => boolean): number {
  const index = branches.findIndex(test);
  return index === branches.findLastIndex(test) ? index : -1;
}
