/**
 * The records of `_schemas`, in Confluent's format. Compaction compares the bytes of keys, so the
 * order of their fields is fixed.
 */

import { isObject } from "../base/is-object.ts";
import { formatGuid } from "../model/schema-frames.ts";
import { SCHEMA_TYPES } from "../model/schema-types.ts";
import { joinSubject, qualify, splitSubject } from "./subjects.ts";
import {
  type Config,
  type JsonObject,
  LEVELS,
  type LogRecord,
  MODES,
  type Mode,
  type Reference,
  type Scope,
  type Version,
} from "./types.ts";

/** Other registries skip NOOP records, so Ottla's own data travels in them. */
const HIGHEST_ID = "__ottla_highest_id";
const ID_FLOOR = "__ottla_id_floor";

/** Its metadata or rule set may be empty, which counts in a GUID. */
export type StoredVersion = Omit<Version, "guid"> & { readonly guid?: string | undefined };

export type Entry =
  | { readonly kind: "version"; readonly version: StoredVersion }
  | { readonly kind: "remove"; readonly subject: string; readonly version: number }
  | { readonly kind: "softDelete"; readonly subject: string; readonly upTo: number }
  | { readonly kind: "clear"; readonly scope: Scope }
  | { readonly kind: "config"; readonly scope: Scope; readonly config: Config | undefined }
  | { readonly kind: "mode"; readonly scope: Scope; readonly mode: Mode | undefined }
  | { readonly kind: "highestId"; readonly context: string; readonly id: number }
  | { readonly kind: "idFloor"; readonly id: number; readonly failoverMs: number }
  | { readonly kind: "context"; readonly context: string }
  | { readonly kind: "ignored" };

export function versionKey({ subject, version }: Pick<Version, "subject" | "version">): string {
  return JSON.stringify({ keytype: "SCHEMA", subject, version, magic: 1 });
}

export function versionRecord(stored: StoredVersion): LogRecord {
  const { deleted, guid, id, metadata, references, ruleSet, schema, subject, type, version } =
    stored;
  const value = {
    subject,
    version,
    id,
    guid,
    schemaType: type === "AVRO" ? undefined : type,
    references: references.length === 0 ? undefined : references,
    metadata,
    ruleSet,
    schema,
    deleted,
  };
  return [versionKey(stored), JSON.stringify(value)];
}

/** Without a value it is a tombstone. */
export function scopeRecord(
  keytype: "CONFIG" | "MODE" | "DELETE_SUBJECT" | "NOOP",
  subject: Scope,
  value?: object,
): LogRecord {
  const key = JSON.stringify({ keytype, subject, magic: 0 });
  if (value === undefined) return [key, null];
  return [key, JSON.stringify({ subject: subject ?? undefined, ...value })];
}

/** Precedes a permanent deletion, so that compaction cannot free an id. */
export function highestIdRecord(context: string, id: number): LogRecord {
  return scopeRecord("NOOP", joinSubject(context, HIGHEST_ID), { id });
}

/** New ids lie above `id` in every context, because a failover can also lose a whole context. */
export function idFloorRecord(id: number, failoverMs: number): LogRecord {
  return scopeRecord("NOOP", ID_FLOOR, { id, failoverMs });
}

/** Returns undefined for a malformed record. */
export function readEntry([keyText, valueText]: LogRecord): Entry | undefined {
  try {
    const key: unknown = JSON.parse(keyText);
    const value: unknown = JSON.parse(valueText ?? "null");
    if (!isObject(key) || (value !== null && !isObject(value))) return undefined;
    return entryOf(key, value ?? undefined);
  } catch {
    return undefined;
  }
}

const IGNORED: Entry = { kind: "ignored" };

function entryOf(key: JsonObject, value: JsonObject | undefined): Entry | undefined {
  const { context, keytype, subject, version } = key;
  const scope = (typeof subject === "string" && qualify(subject)) || null;
  switch (keytype) {
    case "SCHEMA":
      if (scope === null || !isCount(version)) return undefined;
      if (value === undefined) return { kind: "remove", subject: scope, version };
      return versionEntry(scope, version, value);
    case "CONFIG":
      return { kind: "config", scope, config: value && configOf(value) };
    case "MODE":
      return { kind: "mode", scope, mode: MODES.find((mode) => mode === value?.["mode"]) };
    case "DELETE_SUBJECT": {
      if (value === undefined) return IGNORED;
      const { version: upTo } = value;
      return scope !== null && isCount(upTo)
        ? { kind: "softDelete", subject: scope, upTo }
        : undefined;
    }
    case "CLEAR_SUBJECT":
      return value === undefined ? IGNORED : { kind: "clear", scope };
    case "CONTEXT":
      return value !== undefined && typeof context === "string"
        ? { kind: "context", context }
        : IGNORED;
    case "NOOP": {
      const { context, name } = splitSubject(scope ?? "");
      const { failoverMs, id } = value ?? {};
      if (name === ID_FLOOR && isCount(id) && typeof failoverMs === "number")
        return { kind: "idFloor", id, failoverMs };
      return name === HIGHEST_ID && isCount(id) ? { kind: "highestId", context, id } : IGNORED;
    }
    default:
      return typeof keytype === "string" ? IGNORED : undefined;
  }
}

function versionEntry(subject: string, version: number, value: JsonObject): Entry | undefined {
  // Confluent's registry omits empty text.
  const { deleted, id, metadata, ruleSet, schema = "", schemaType } = value;
  const type = SCHEMA_TYPES.find((each) => each === (schemaType ?? "AVRO"));
  const references = value["references"] ?? [];
  if (type === undefined || !isCount(id) || typeof schema !== "string") return undefined;
  if (!Array.isArray(references) || !references.every(isReference)) return undefined;
  const annotations = {
    metadata: isObject(metadata) ? metadata : undefined,
    ruleSet: isObject(ruleSet) ? ruleSet : undefined,
  };
  const place = { subject, version, id, guid: storedGuid(value), deleted: deleted === true };
  return { kind: "version", version: { ...place, type, schema, references, ...annotations } };
}

function storedGuid({ guid, md5 }: JsonObject): string | undefined {
  if (typeof guid === "string") return guid.toLowerCase();
  if (typeof md5 !== "string" || !/^[A-Za-z0-9+/]{22}==$/.test(md5)) return undefined;
  const bytes = [...atob(md5)].map((byte) => byte.charCodeAt(0).toString(16).padStart(2, "0"));
  return formatGuid(bytes.join(""));
}

/** Keeps the fields that only other registries know. */
function configOf({ subject: _, compatibilityLevel, ...rest }: JsonObject): Config {
  const level = LEVELS.find((each) => each === compatibilityLevel);
  const fields = Object.entries({ ...rest, compatibilityLevel: level });
  return Object.fromEntries(fields.filter(([, value]) => value !== null && value !== undefined));
}

function isReference(value: unknown): value is Reference {
  if (!isObject(value)) return false;
  const { name, subject, version } = value;
  return typeof name === "string" && typeof subject === "string" && Number.isInteger(version);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
