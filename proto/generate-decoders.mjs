/**
 * Generates decoders that return plain objects with every field as an own property. The decoders of
 * protobufjs keep defaults on the prototype, where a spread or `JSON.stringify` loses them. These accept
 * the same bytes, and read them through the same reader methods, which a listener uses to count fields.
 */

const VARINT = 0;
const FIXED_64 = 1;
const LENGTH_DELIMITED = 2;

/** For each scalar type: its wire type, its default, and how to read one value and a packed list. */
const SCALARS = {
  bool: scalar(VARINT, "false", "reader.bool()", (list) => `reader.bools(${list})`),
  int32: scalar(VARINT, "0", "reader.int32()", (list) => `reader.int32s(${list})`),
  sint32: scalar(VARINT, "0", "reader.sint32()", (list) => `reader.sint32s(${list})`),
  uint32: scalar(VARINT, "0", "reader.uint32()", (list) => `reader.uint32s(${list})`),
  sint64: scalar(VARINT, "0", "sint64(reader)", (list) => `packed(reader, sint64, ${list})`),
  uint64: scalar(VARINT, "0", "uint64(reader)", (list) => `packed(reader, uint64, ${list})`),
  double: scalar(FIXED_64, "0", "reader.double()", (list) => `reader.doubles(${list})`),
  string: scalar(LENGTH_DELIMITED, '""', "reader.stringVerify()"),
  bytes: scalar(LENGTH_DELIMITED, "NO_BYTES", "bytes(reader)"),
};

/** The code that the decoders share. `enter` limits the reader to a message, and returns the old limit. */
export const DECODER_HELPERS = `import { packed, sint64, uint64 } from "./int64.js";
const NO_BYTES = new Uint8Array(0);
function bytes(reader) {
  const view = reader.bytes();
  return view.length === 0 ? NO_BYTES : view;
}
function enter(reader, size) {
  const { len, pos } = reader;
  if (pos + size > len) throw new RangeError("a field runs over the end of its message");
  reader.len = pos + size;
  return len;
}
function leave(reader, limit) {
  if (reader.pos !== reader.len) throw new RangeError("a field runs over the end of its message");
  reader.len = limit;
}
function readEntry(reader, depth, map, value, valueTag, readValue) {
  const limit = enter(reader, reader.size());
  let key = "";
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    if (tag === ${tagOf(1, LENGTH_DELIMITED)}) key = reader.stringVerify();
    else if (tag === valueTag) value = readValue(reader);
    else reader.skipType(tag & 7, depth, tag >>> 3);
  }
  leave(reader, limit);
  if (key !== "__proto__") map[key] = value;
  else Object.defineProperty(map, key, { value, enumerable: true, writable: true, configurable: true });
}`;

/** The expression for a function that decodes the rest of a reader as this message. */
export function decoderOf(type) {
  return `(reader) => read${type.name}(reader, reader.len - reader.pos, 0, undefined)`;
}

/**
 * A message field that occurs twice on the wire is merged, so a reader takes the `earlier` value.
 * `absent` is the code for the value of a field that `canBeAbsent`.
 */
export function readerOf(type, absent) {
  const defaults = type.fieldsArray.map(
    (field) => `${field.name}: ${canBeAbsent(field) ? absent : defaultOf(field)}`,
  );
  const cases = type.fieldsArray.flatMap((field) => casesOf(field, absent));
  // For a message without fields, protobufjs checks the whole tag instead of its field number.
  const fieldNumber = defaults.length === 0 ? "tag" : "tag >>> 3";
  return `function read${type.name}(reader, size, depth, earlier) {
  const limit = enter(reader, size);
  const message = earlier ?? { ${defaults.join(", ")} };
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      ${cases.join("\n      ")}
      default: reader.skipType(tag & 7, depth, ${fieldNumber});
    }
  }
  leave(reader, limit);
  return message;
}`;
}

export function isMessage(field) {
  return field.resolvedType?.fieldsArray !== undefined;
}

/** Whether a decoded message can lack the field: a single message, `optional`, or part of a oneof. */
export function canBeAbsent(field) {
  return Boolean(field.partOf) || (isMessage(field) && !field.repeated && !field.map);
}

function defaultOf(field) {
  if (field.map) return "{}";
  return field.repeated ? "[]" : scalarOf(field).zero;
}

function casesOf(field, absent) {
  const target = `message.${field.name}`;
  const on = (wireType, code) => `case ${tagOf(field.id, wireType)}: ${code}; break;`;
  if (field.map) {
    if (field.keyType !== "string") throw new Error(`${field.fullName}: a map needs string keys`);
    const { read, wireType, zero } = scalarOf(field);
    const value = `${zero}, ${tagOf(2, wireType)}, (reader) => ${read}`;
    return [on(LENGTH_DELIMITED, `readEntry(reader, depth, ${target}, ${value})`)];
  }
  const { read, readPacked, wireType } = isMessage(field)
    ? nested(field, field.repeated ? "undefined" : target)
    : scalarOf(field);
  if (field.repeated) {
    const one = on(wireType, `${target}.push(${read})`);
    return readPacked ? [one, on(LENGTH_DELIMITED, readPacked(target))] : [one];
  }
  // The last field of a oneof on the wire wins.
  const others = field.partOf?.fieldsArray.filter((other) => other !== field) ?? [];
  const cleared = others.map(({ name }) => `; message.${name} = ${absent}`);
  return [on(wireType, `${target} = ${read}${cleared.join("")}`)];
}

function nested({ resolvedType }, earlier) {
  const read = `read${resolvedType.name}(reader, reader.size(), depth + 1, ${earlier})`;
  return { wireType: LENGTH_DELIMITED, read };
}

function scalarOf(field) {
  const isEnum = field.resolvedType?.values !== undefined;
  const found = SCALARS[isEnum ? "int32" : field.type];
  if (found === undefined) throw new Error(`${field.fullName}: no decoder for ${field.type} here`);
  return found;
}

function scalar(wireType, zero, read, readPacked) {
  return { wireType, zero, read, readPacked };
}

function tagOf(id, wireType) {
  return id * 8 + wireType;
}
