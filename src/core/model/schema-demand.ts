/** The settings with which a topic demands registered schemas. Their names and values are Confluent's. */
import type { RecordPart } from "./schema-frames.ts";

export type SubjectStrategy =
  "TopicNameStrategy" | "RecordNameStrategy" | "TopicRecordNameStrategy";

/** Has the parts that must name a schema, and at least one. */
export type SchemaDemand = Readonly<Partial<Record<RecordPart, SubjectStrategy>>>;

export const RECORD_PARTS: readonly RecordPart[] = ["key", "value"];

export const validationKey = (part: RecordPart): string => `confluent.${part}.schema.validation`;
export const strategyKey = (part: RecordPart): string => `confluent.${part}.subject.name.strategy`;

/** The part that a setting is about, if it is one of these. */
export function demandedPartOf(key: string): RecordPart | undefined {
  return RECORD_PARTS.find((part) => key === validationKey(part) || key === strategyKey(part));
}

/** `setting` gives the valid, effective value of a topic's setting. */
export function demandedParts(setting: (key: string) => string): RecordPart[] {
  return RECORD_PARTS.filter((part) => /true/i.test(setting(validationKey(part))));
}

export function schemaDemandOf(setting: (key: string) => string): SchemaDemand | undefined {
  const parts = demandedParts(setting);
  if (parts.length === 0) return undefined;
  return Object.fromEntries(
    parts.map((part) => [part, setting(strategyKey(part)).split(".").at(-1)]),
  );
}
