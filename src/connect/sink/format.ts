/** The entries of `toPostgres` and `toFiles` in the file. */
import { z } from "zod";
import { choice, fields, list, quantity, refuse, text } from "../../resources/files/fields.ts";
import { connectorName, tableName, topicName } from "../fields.ts";
import { DATABASE_FIELDS } from "../postgres/connection.ts";

const DAY_MS = 86_400_000;

const COMMON = {
  name: connectorName,
  maxConsecutiveRefusals: quantity("count", 0, Number.MAX_SAFE_INTEGER).optional(),
};

const mapping = z.preprocess(
  (input) => (typeof input === "string" ? { topic: input } : input),
  fields({
    topic: topicName,
    table: tableName.optional(),
    mode: choice(["upsert", "append"]).optional(),
    key: z
      .preprocess((input) => (typeof input === "string" ? [input] : input), list(text))
      .optional(),
  }),
);

export const TO_POSTGRES = fields({ ...COMMON, ...DATABASE_FIELDS, topics: list(mapping) });
export type PostgresEntry = z.output<typeof TO_POSTGRES>;

export const TO_FILES = fields({
  ...COMMON,
  url: text,
  topics: list(topicName),
  format: choice(["parquet", "jsonl"]).optional(),
  interval: quantity("ms", 100, DAY_MS).optional(),
});
export type FilesEntry = z.output<typeof TO_FILES>;

export interface SinkSettings {
  readonly name: string;
  readonly topics: readonly string[];
  readonly maxConsecutiveRefusals: number;
}

/** Throws INVALID_ARGUMENT. */
export function settingsOf(
  { maxConsecutiveRefusals = 100, name }: PostgresEntry | FilesEntry,
  topics: readonly string[],
): SinkSettings {
  if (topics.length === 0) refuse("topics is empty; expected at least one topic");
  const twice = topics.find((topic, index) => topics.indexOf(topic) < index);
  if (twice !== undefined) refuse(`the topic ${twice} is given twice`);
  return { name, topics, maxConsecutiveRefusals };
}
