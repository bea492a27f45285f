/** What encoding and decoding need to know of a message, worked out once from its descriptor. */
import type { DescEnum, DescExtension, DescMessage, Registry } from "@bufbuild/protobuf";
import type { JsonObject } from "../json-text.ts";
import { internalized } from "../objects.ts";
import {
  type Field,
  isDelimited,
  isMap,
  keyOfField,
  PRESENCE,
  SCALARS,
  type Scalar,
  type ScalarItem,
  scalarOf,
} from "./model.ts";
import { NULL_VALUE, type WellKnownKind, wellKnownKind } from "./well-known.ts";

/** A message's fields by the index of their slot. The unknown fields come after the last slot. */
export type Fields = unknown[];

export interface UnknownField {
  readonly number: number;
  /** They include the tag. */
  readonly bytes: Uint8Array;
}

export const WIRE = { varint: 0, bit64: 1, length: 2, startGroup: 3, endGroup: 4, bit32: 5 };
const WIRE_TYPES: Partial<Record<Scalar, number>> = {
  double: WIRE.bit64,
  fixed64: WIRE.bit64,
  sfixed64: WIRE.bit64,
  float: WIRE.bit32,
  fixed32: WIRE.bit32,
  sfixed32: WIRE.bit32,
  string: WIRE.length,
  bytes: WIRE.length,
};
const ZEROS: Partial<Record<Scalar, ScalarItem>> = {
  bool: false,
  string: "",
  bytes: new Uint8Array(),
};

/** A field or an extension. For a list or a map, the type is that of its items. */
export class Slot {
  readonly owner: Layout;
  readonly field: Field;
  readonly index: number;
  readonly key: string;
  readonly number: number;
  readonly shape: "single" | "list" | "map";
  readonly isMessage: boolean;
  readonly enum: DescEnum | undefined;
  /** Only if the type is not a message. */
  readonly scalar: Scalar;
  readonly zero: ScalarItem;
  readonly wireType: number;
  /** Only for a map. */
  readonly keyScalar: Scalar;
  readonly keyWireType: number;
  /** The name of the methods of protobufjs that read and write a packed list. */
  readonly packedMethod: `${Exclude<Scalar, "string" | "bytes">}s`;
  readonly isPacked: boolean;
  /** Such a field is not written while it has its zero value. */
  readonly isImplicit: boolean;
  readonly isUtf8Only: boolean;
  /** Null is a value of two types. For all others it means that the field is not set. */
  readonly isNullable: boolean;
  /** Whether a number without a name is not a value. A list or a map keeps such numbers. */
  readonly isClosed: boolean;
  /** The fields of its oneof. */
  rivals: readonly Slot[] | undefined;
  #message: Layout | undefined;

  constructor(owner: Layout, field: Field, index: number) {
    this.owner = owner;
    this.field = field;
    this.index = index;
    this.key = internalized(keyOfField(field));
    this.number = field.number;
    this.shape = isMap(field) ? "map" : field.fieldKind === "list" ? "list" : "single";
    this.isMessage = field.message !== undefined;
    this.enum = field.enum;
    this.scalar = scalarOf(field);
    this.zero = field.enum?.values[0]?.number ?? zeroOfScalar(this.scalar);
    const messageWireType = isDelimited(field) ? WIRE.startGroup : WIRE.length;
    this.wireType = this.isMessage ? messageWireType : (WIRE_TYPES[this.scalar] ?? WIRE.varint);
    this.keyScalar = isMap(field) ? SCALARS.get(field.mapKey)! : "string";
    this.keyWireType = WIRE_TYPES[this.keyScalar] ?? WIRE.varint;
    this.packedMethod = internalized(`${this.scalar}s`) as Slot["packedMethod"];
    this.isPacked = field.fieldKind === "list" && field.packed;
    this.isImplicit = field.presence === PRESENCE.implicit;
    this.isUtf8Only = field.utf8Validation;
    this.isNullable = field.message
      ? wellKnownKind(field.message) === "Value"
      : field.enum?.typeName === NULL_VALUE;
    this.isClosed = field.fieldKind === "enum" && !field.enum.open;
  }

  /** Looked up at its first use, because a message can contain itself. */
  get message(): Layout {
    this.#message ??= layoutOf(this.field.message!, this.owner.registry);
    return this.#message;
  }

  isOmitted(item: unknown): boolean {
    if (!this.isImplicit || this.isMessage) return false;
    if (typeof item === "number") return item === this.zero && !Object.is(item, -0);
    if (typeof item === "string") return item.length === 0;
    return typeof item === "object" ? (item as Uint8Array).length === 0 : item === false;
  }
}

export class Layout {
  readonly type: DescMessage;
  readonly registry: Registry;
  readonly kind: WellKnownKind | undefined;
  /** The fields as they are declared, then the extensions. */
  readonly slots: readonly Slot[];
  readonly inNumberOrder: readonly Slot[];
  readonly required: readonly Slot[];
  /** For each form of a value, the function that makes an object of the fields. */
  readonly builders: ((fields: Fields, depth: number) => JsonObject)[] = [];
  readonly #byKey: ReadonlyMap<string, Slot>;
  readonly #byNumber = new Map<number, Slot>();
  /** An array is faster than a map, but numbers can be far apart. */
  readonly #byLowNumber: readonly (Slot | undefined)[];

  constructor(type: DescMessage, registry: Registry, extensions: readonly DescExtension[]) {
    this.type = type;
    this.registry = registry;
    this.kind = wellKnownKind(type);
    this.slots = [...type.fields, ...extensions].map((each, index) => new Slot(this, each, index));
    const own = this.slots.slice(0, type.fields.length);
    for (const [oneof, rivals] of Map.groupBy(own, ({ field }) => field.oneof))
      for (const slot of oneof === undefined ? [] : rivals) slot.rivals = rivals;
    this.inNumberOrder = this.slots.toSorted((a, b) => a.number - b.number);
    this.required = own.filter(({ field }) => field.presence === PRESENCE.required);
    this.#byKey = new Map([
      ...own.map((slot) => [slot.field.jsonName, slot] as const),
      ...this.slots.map((slot) => [slot.key, slot] as const),
    ]);
    for (const slot of [...this.slots.slice(own.length), ...own])
      this.#byNumber.set(slot.number, slot);
    const length = 2 * own.length + 16;
    this.#byLowNumber = Array.from({ length }, (_, number) => this.#byNumber.get(number));
  }

  /** Takes a field's name or JSON name, or an extension's `[full.name]`. */
  withKey(key: string): Slot | undefined {
    return this.#byKey.get(key);
  }

  withNumber(number: number): Slot | undefined {
    const low = this.#byLowNumber;
    return number < low.length ? low[number] : this.#byNumber.get(number);
  }

  emptyFields(): Fields {
    return new Array(this.slots.length + 1);
  }

  unknownOf(fields: Fields): UnknownField[] | undefined {
    return fields[this.slots.length] as UnknownField[] | undefined;
  }

  /** A required field that is neither set, nor among the unknown fields. */
  missingIn(fields: Fields): Slot | undefined {
    if (this.required.length === 0) return undefined;
    return this.required.find(
      ({ index, number }) =>
        fields[index] === undefined && !this.unknownOf(fields)?.some((it) => it.number === number),
    );
  }
}

interface Known {
  readonly layouts: Map<DescMessage, Layout>;
  /** By the name of the message that they extend. */
  readonly extensions: ReadonlyMap<string, readonly DescExtension[]>;
}

const byRegistry = new WeakMap<Registry, Known>();

export function layoutOf(type: DescMessage, registry: Registry): Layout {
  if (!byRegistry.has(registry)) {
    const all = [...registry].filter((each) => each.kind === "extension");
    const extensions = Map.groupBy(all, ({ extendee }) => extendee.typeName);
    byRegistry.set(registry, { layouts: new Map(), extensions });
  }
  const { extensions, layouts } = byRegistry.get(registry)!;
  if (!layouts.has(type))
    layouts.set(type, new Layout(type, registry, extensions.get(type.typeName) ?? []));
  return layouts.get(type)!;
}

/** The message that the URL of an `Any` names. */
export function layoutOfUrl(url: string, registry: Registry): Layout | undefined {
  const type = registry.getMessage(url.slice(url.lastIndexOf("/") + 1));
  return type && layoutOf(type, registry);
}

export function zeroOfScalar(scalar: Scalar): ScalarItem {
  return ZEROS[scalar] ?? 0;
}
