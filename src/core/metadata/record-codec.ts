/**
 * Encodes records as UTF-8 JSON: an array of `[type, version, fields]`. The fields are written in
 * the order listed here, so equal records give equal bytes on every node. Only Ottla writes the
 * log, so an unknown type or version comes from a newer release. It fails an assertion, because
 * skipping it would make the images diverge.
 */

import { assert } from "../base/assert.ts";
import { text, utf8 } from "../base/bytes.ts";
import {
  BEGINNINGS_METADATA_VERSION,
  type FeatureLevel,
  LOSS_EPOCHS_METADATA_VERSION,
  requireMetadataVersion,
} from "../model/metadata-version.ts";
import { TOPIC_LIMIT_RULES } from "../model/topic-limits.ts";
import type { MetadataRecord } from "./records.ts";

type RecordType = MetadataRecord["type"];
type FieldsOf<Type extends RecordType> = Exclude<
  keyof Extract<MetadataRecord, { readonly type: Type }>,
  "type"
>;

interface Layout<Type extends RecordType> {
  readonly version: number;
  /** The `metadata.version` that a cluster needs before it may write this record. Default: any. */
  readonly since?: number;
  readonly required: readonly FieldsOf<Type>[];
  readonly optional?: readonly FieldsOf<Type>[];
  /** Optional fields that need a higher level than the record. They are written last. */
  readonly later?: { readonly [Field in FieldsOf<Type>]?: FeatureLevel };
}

const CREATION_TIME = { level: BEGINNINGS_METADATA_VERSION, feature: "a creation time" };

const BROKER_FIELDS = ["machine", "profile"] as const;

const PARTITION_FIELDS = [
  "replicas",
  "directories",
  "isr",
  "elr",
  "lastKnownLeader",
  "adding",
  "removing",
  "leader",
] as const;

const ACL_FIELDS = [
  "resourceType",
  "resourceName",
  "patternType",
  "principal",
  "host",
  "operation",
  "permission",
] as const;

const LAYOUTS = {
  "feature-level": { version: 1, required: ["name", "level"] },
  cluster: { version: 1, required: ["clusterId"] },
  "register-broker": {
    version: 1,
    required: [
      "brokerId",
      "brokerEpoch",
      "incarnationId",
      "endpoints",
      "rack",
      "directories",
      "features",
    ],
    optional: BROKER_FIELDS,
  },
  "broker-change": {
    version: 1,
    required: ["brokerId", "brokerEpoch"],
    optional: ["fenced", "inControlledShutdown", ...BROKER_FIELDS],
  },
  "unregister-broker": { version: 1, required: ["brokerId"] },
  voters: { version: 1, required: ["ids", "outdatedLists"] },
  topic: { version: 1, required: ["topicId", "name"], optional: ["origin", "rewind"] },
  "setting-origins": { version: 1, required: ["topicId", "inherited", "local"] },
  uncopied: { version: 1, required: ["entries", "cleared"] },
  "topic-restoring": { version: 1, required: ["topicId", "source"] },
  "restore-finished": { version: 1, required: ["topicId"] },
  "topic-mirror": { version: 1, required: ["topicId", "mark"], optional: ["rewind"] },
  "mirror-progress": { version: 1, required: ["reportedMs", "problem", "topics"] },
  "mirrors-switched": {
    version: 1,
    required: ["isWritable", "atMs", "topicIds"],
    optional: ["isFailover", "toCut"],
  },
  "mirror-cuts": { version: 1, required: ["topics"] },
  "remove-topic": { version: 1, required: ["topicId"] },
  "rename-topic": { version: 1, required: ["topicId", "name"] },
  partition: {
    version: 1,
    required: ["topicId", "partition", ...PARTITION_FIELDS, "leaderEpoch", "partitionEpoch"],
    optional: ["failed", "lastKnownLeaderLost"],
    later: {
      createdMs: CREATION_TIME,
      lossEpoch: { level: LOSS_EPOCHS_METADATA_VERSION, feature: "the epoch of a loss" },
    },
  },
  "partition-change": {
    version: 1,
    required: ["topicId", "partition"],
    optional: [...PARTITION_FIELDS, "failed", "lastKnownLeaderLost", "unclean"],
  },
  config: { version: 1, required: ["resource", "name", "key", "value"] },
  "producer-ids": { version: 1, required: ["brokerId", "brokerEpoch", "nextProducerId"] },
  counters: {
    version: 1,
    required: ["lastBrokerEpoch", "uncleanElectionsCount"],
    optional: ["deletedTopicIds"],
    later: { lastCreatedMs: CREATION_TIME },
  },
  "remote-log": {
    version: 1,
    required: [
      "topicId",
      "partition",
      "revision",
      "manifest",
      "tiered",
      "startOffset",
      "endOffset",
      "lastEpoch",
      "sizeBytes",
    ],
    optional: ["markers"],
  },
  "remote-tokens": { version: 1, required: ["tokens"] },
  backups: {
    version: 1,
    required: ["running", "last", "failure", "lastCompleteMs", "firstStartedMs"],
  },
  acl: { version: 1, required: ACL_FIELDS, optional: ["origin", "isManual"] },
  "remove-acl": { version: 1, required: ACL_FIELDS },
  "scram-credential": { version: 1, required: ["user", "mechanism", "credential"] },
  "client-quota": { version: 1, required: ["entity", "key", "value"] },
  "topic-limit": { version: 1, required: ["prefix"], optional: TOPIC_LIMIT_RULES },
  "reassignment-job": {
    version: 1,
    required: [
      "id",
      "kind",
      "brokerId",
      "state",
      "throttleBytesPerSecond",
      "maxMovesPerBroker",
      "startedMs",
      "endedMs",
      "movesTotal",
      "movesDone",
      "bytesTotal",
      "bytesDone",
      "waiting",
      "moving",
    ],
    optional: ["leaving"],
  },
  "reassignment-job-change": {
    version: 1,
    required: [],
    optional: [
      "started",
      "dropped",
      "done",
      "abandoned",
      "state",
      "endedMs",
      "throttleBytesPerSecond",
    ],
  },
} as const satisfies { readonly [Type in RecordType]: Layout<Type> };

type Listed<Entry> =
  | (Entry extends { readonly required: readonly (infer Field)[] } ? Field : never)
  | (Entry extends { readonly optional: readonly (infer Field)[] } ? Field : never)
  | (Entry extends { readonly later: infer Later } ? keyof Later : never);
type Unlisted = {
  [Type in RecordType]: Exclude<FieldsOf<Type>, Listed<(typeof LAYOUTS)[Type]>>;
}[RecordType];

// A field that `LAYOUTS` lacks would not be stored, so this line fails to compile and names it.
({}) satisfies Record<Unlisted, never>;

const PARTS_OF_A_TOPIC: ReadonlySet<RecordType> = new Set([
  "topic-restoring",
  "config",
  "partition",
]);

/** Throws UNSUPPORTED_VERSION for a record that brokers at the cluster's level could not read. */
export function checkRecordLevels(records: readonly MetadataRecord[], current: number): void {
  let level = current;
  for (const record of records) {
    if (record.type === "feature-level") level = record.level;
    const { later, since = 0 } = layoutOf(record.type);
    if (level < since) requireMetadataVersion(level, since, `a ${record.type} record`);
    if (later === undefined) continue;
    for (const [field, { feature, level: needed }] of Object.entries(later)) {
      if (fieldsOf(record)[field] !== undefined) requireMetadataVersion(level, needed, feature);
    }
  }
}

/** The record without the fields that a cluster at `level` cannot store yet. */
export function storableAt<Stored extends MetadataRecord>(level: number, record: Stored): Stored {
  const { later } = layoutOf(record.type);
  const kept = Object.entries(record).filter(([field]) => (later?.[field]?.level ?? 0) <= level);
  return Object.fromEntries(kept) as Stored;
}

export function encodeRecords(records: readonly MetadataRecord[]): Uint8Array {
  return utf8(`[${records.map(encodeRecord).join(",\n")}]`);
}

/** Yields the text of `encodeRecords` record by record, so that the caller can pause in between. */
export function* textOfRecords(records: Iterable<MetadataRecord>): Generator<string> {
  let before = "[";
  for (const record of records) {
    yield before + encodeRecord(record);
    before = ",\n";
  }
  yield before === "[" ? "[]" : "]";
}

/**
 * Encodes the records in as few entries as `limitBytes` allows. The log may end after any entry, so
 * a topic is never split from its partitions and configuration, nor are one user's credentials. For
 * all other records, each decision must use an order that leaves a valid image after every record.
 */
export function encodeInEntries(
  records: readonly MetadataRecord[],
  limitBytes: number,
): readonly Uint8Array[] {
  const entries: Uint8Array[] = [];
  let open: string[] = [];
  let openLength = 0;
  let group: string[] = [];
  let groupLength = 0;
  const close = (): void => {
    if (open.length > 0) entries.push(utf8(`[${open.join(",\n")}]`));
    open = [];
    openLength = 0;
  };
  const closeGroup = (): void => {
    if (openLength + groupLength > limitBytes) close();
    open.push(...group);
    openLength += groupLength;
    group = [];
    groupLength = 0;
  };
  let previousUser: string | undefined;
  let previousType: RecordType | undefined;
  for (const record of records) {
    const user = record.type === "scram-credential" ? record.user : undefined;
    const sameUser = user !== undefined && user === previousUser;
    previousUser = user;
    const isFirstMark = record.type === "topic-mirror" && previousType === "topic";
    previousType = record.type;
    if (!PARTS_OF_A_TOPIC.has(record.type) && !sameUser && !isFirstMark) closeGroup();
    const encoded = encodeRecord(record);
    group.push(encoded);
    // A character takes at most three bytes of UTF-8, and the separator takes two.
    groupLength += (isAscii(encoded) ? 1 : 3) * encoded.length + 2;
  }
  closeGroup();
  close();
  return entries;
}

function isAscii(text: string): boolean {
  for (let index = 0; index < text.length; index++) if (text.charCodeAt(index) > 127) return false;
  return true;
}

function encodeRecord(record: MetadataRecord): string {
  const { version, required, optional, later } = layoutOf(record.type);
  const from = fieldsOf(record);
  const fields: Record<string, unknown> = {};
  for (const field of required) {
    assert(from[field] !== undefined, `a ${record.type} record without ${field}`);
    fields[field] = from[field];
  }
  for (const field of optional ?? []) {
    if (from[field] !== undefined) fields[field] = from[field];
  }
  for (const field in later) {
    if (from[field] !== undefined) fields[field] = from[field];
  }
  return JSON.stringify([record.type, version, fields]);
}

function fieldsOf(record: MetadataRecord): Readonly<Record<string, unknown>> {
  return record as unknown as Record<string, unknown>;
}

function layoutOf(type: RecordType): {
  readonly version: number;
  readonly since?: number;
  readonly required: readonly string[];
  readonly optional?: readonly string[];
  readonly later?: Readonly<Record<string, FeatureLevel>>;
} {
  return LAYOUTS[type];
}

/** Throws AssertionError for what this code does not understand. */
export function decodeRecords(bytes: Uint8Array): readonly MetadataRecord[] {
  const parsed = parseJson(bytes);
  assert(Array.isArray(parsed), "an entry of the metadata log is not a list of records");
  return parsed.map(decodeRecord);
}

function parseJson(bytes: Uint8Array): unknown {
  const json = text(bytes);
  try {
    return JSON.parse(json);
  } catch {
    assert(false, `an entry of the metadata log is not JSON: ${json.slice(0, 80)}`);
  }
}

function decodeRecord(item: unknown): MetadataRecord {
  assert(Array.isArray(item) && item.length === 3, "a metadata record is [type, version, fields]");
  const [type, version, fields] = item as [unknown, unknown, unknown];
  assert(
    typeof type === "string" && Object.hasOwn(LAYOUTS, type),
    `unknown metadata record ${String(type)}: a newer Ottla wrote it`,
  );
  const layout = layoutOf(type as RecordType);
  assert(
    version === layout.version,
    `metadata record ${type} has version ${String(version)}; this Ottla reads ${layout.version}`,
  );
  assert(typeof fields === "object" && fields !== null, `a ${type} record has no fields`);
  for (const field of layout.required) {
    assert(Object.hasOwn(fields, field), `a ${type} record without ${field}`);
  }
  for (const field of Object.keys(fields)) {
    const isKnown =
      layout.required.includes(field) ||
      layout.optional?.includes(field) === true ||
      Object.hasOwn(layout.later ?? {}, field);
    assert(isKnown, `a ${type} record has an unknown field ${field}`);
  }
  return { type, ...fields } as unknown as MetadataRecord;
}
