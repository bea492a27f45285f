/** An entry of `fromPostgres` in the file. */
import { z } from "zod";
import { checkTopicName } from "../../client/topic-name.ts";
import { LIMITS } from "../../core/model/limits.ts";
import {
  choice,
  fields,
  flag,
  list,
  quantity,
  refuse,
  text,
} from "../../resources/files/fields.ts";
import { connectorName, tableName, topicName } from "../fields.ts";
import { DATABASE_FIELDS, quoteTable, type TableName } from "../postgres/connection.ts";

const table = z.preprocess(
  (input) => (typeof input === "string" ? { table: input } : input),
  fields({
    table: tableName,
    topic: topicName.optional(),
    partitions: quantity("count", 1, LIMITS.partitionsPerTopicCount).optional(),
    columns: list(text).optional(),
  }),
);

export const FROM_POSTGRES = fields({
  name: connectorName,
  ...DATABASE_FIELDS,
  tables: list(table).optional(),
  outbox: tableName.optional(),
  format: choice(["row", "debezium"]).optional(),
  eventTrigger: flag.optional(),
});
export type SourceEntry = z.output<typeof FROM_POSTGRES>;

/** A table that the file lists. */
export interface WantedTable extends TableName {
  /** Undefined for the outbox, whose rows name their topics. */
  readonly topic: string | undefined;
  readonly partitions?: number | undefined;
  /** Default: all. */
  readonly columns?: readonly string[] | undefined;
}

/** Throws an OttlaError if the entry contradicts itself. */
export function wantedTables({ name, outbox, tables = [] }: SourceEntry): WantedTable[] {
  const wanted: WantedTable[] = tables.map(({ columns, partitions, table, topic }) => ({
    ...table,
    topic: topic ?? defaultTopic(name, table),
    partitions,
    columns,
  }));
  if (outbox !== undefined) wanted.push({ ...outbox, topic: undefined });
  if (wanted.length === 0) refuse("give tables, an outbox, or both");
  const seen = new Set<string>();
  for (const each of wanted.flatMap((one) => [`table ${quoteTable(one)}`, `topic ${one.topic}`])) {
    if (seen.has(each)) refuse(`the ${each} is given twice`);
    seen.add(each);
  }
  return wanted;
}

function defaultTopic(connector: string, table: TableName): string {
  const topic = `${connector}.${table.schema}.${table.name}`;
  try {
    checkTopicName(topic);
  } catch (thrown) {
    refuse(`give the table ${quoteTable(table)} a topic: its ${(thrown as Error).message}`);
  }
  return topic;
}
