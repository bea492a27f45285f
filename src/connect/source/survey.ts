/** Looks at the database and the topics as they are now, and says what keeps a source from running. */
import type { Client } from "pg";
import type { TopicDescription } from "../../client/index.ts";
import { type Context, type Finding, problem } from "../connector.ts";
import { type Database, quoteTable } from "../postgres/connection.ts";
import { originOf } from "../topics.ts";
import {
  type CatalogServer,
  type CatalogTable,
  type Publication,
  readPublication,
  readServer,
  readTables,
} from "./catalog.ts";
import { type Facts, fieldFacts, partFact, type TableState } from "./core/facts.ts";
import { whyNotContinue } from "./core/position.ts";
import type { WantedTable } from "./format.ts";
import {
  copiedColumns,
  OLDEST_VERSION,
  planPublication,
  serverFindings,
  tableFindings,
} from "./requirements.ts";
import type { SourceState, TableKey } from "./state.ts";
import type { Format } from "./values.ts";
import { guardFindings } from "./whole-rows.ts";

const START_ANEW =
  "Give the table another topic in the file, and let its consumers start anew from that, and its sinks with an empty table";

export interface SourceSettings {
  readonly name: string;
  /** Of the slot and of the publication. */
  readonly slot: string;
  readonly database: Database;
  readonly tables: readonly WantedTable[];
  readonly format: Format;
  readonly needsEventTrigger: boolean;
}

export interface Survey {
  readonly server: CatalogServer;
  readonly publication: Publication | undefined;
  /** By `quoteTable`. */
  readonly tables: ReadonlyMap<string, CatalogTable>;
  readonly topics: readonly TopicDescription[];
  readonly findings: readonly Finding[];
  /** Brings the publication up to date. */
  readonly sql: string | undefined;
}

export async function survey(
  settings: SourceSettings,
  client: Client,
  { admin }: Context,
): Promise<Survey> {
  const server = await readServer(client, settings.slot);
  const findings = serverFindings(server);
  const topics = await admin.listTopics({
    topics: settings.tables.flatMap(({ topic }) => topic ?? []),
  });
  if (server.version < OLDEST_VERSION)
    return { server, publication: undefined, tables: new Map(), topics, findings, sql: undefined };
  const tables = await readTables(client, settings.tables);
  const publication = await readPublication(client, settings.slot);
  for (const wanted of settings.tables) {
    const table = tables.get(quoteTable(wanted));
    findings.push(...tableFindings(wanted, table, server, publication));
    const topic = topics.find(({ name }) => name === wanted.topic);
    // In another partition, the tombstone of the old spelling could delete the row from a sink.
    if (table?.hasLooseKey && (topic?.partitions.length ?? wanted.partitions ?? 1) > 1)
      findings.push(
        problem(
          `the key of ${quoteTable(wanted)} can have several spellings, as 1.0 and 1.00 are one number, so its topic must have one partition`,
        ),
      );
    if (topic?.demandsSchema !== undefined)
      findings.push(problem(`${topic.name} demands a schema, but a source writes plain JSON`));
  }
  const copied = settings.tables.flatMap(
    (wanted) => (wanted.topic && tables.get(quoteTable(wanted))) || [],
  );
  if (settings.needsEventTrigger) findings.push(...guardFindings(copied, server));
  const plan = planPublication(settings.slot, publication, settings.tables, tables, server);
  return {
    server,
    publication,
    tables,
    topics,
    findings: [...findings, ...plan.findings],
    sql: plan.sql,
  };
}

export function keyOf({ topic }: WantedTable): TableKey {
  return topic === undefined ? "outbox" : `topic ${topic}`;
}

export function lostMessage({ name, slot }: SourceSettings, reason: string): string {
  return `it cannot continue from the replication slot ${slot}: ${reason}. If the file names the right database, run "ottla connect drop FILE ${name}" and start again. The topics then get the current rows, without the steps between`;
}

/** Compares the survey with what the source has stored. */
export async function stateFindings(
  settings: SourceSettings,
  { publication, server, tables, topics }: Survey,
  state: SourceState,
  { admin }: Context,
): Promise<Finding[]> {
  const position = state.get("position");
  const isUnpublished =
    position !== undefined && server.slot !== undefined && publication === undefined;
  const reason =
    whyNotContinue(position, server) ?? (isUnpublished ? "its publication was dropped" : undefined);
  if (reason !== undefined) return [problem(lostMessage(settings, reason))];
  const findings: Finding[] = [];
  for (const wanted of settings.tables) {
    const name = quoteTable(wanted);
    const [table, stored] = [tables.get(name), state.get(keyOf(wanted))];
    const topic = topics.find((each) => each.name === wanted.topic);
    if (table === undefined || topic === undefined) continue;
    const [configs] = await admin.describeConfigs([{ type: "topic", name: topic.name }]);
    const policy = configs?.entries.find(({ key }) => key === "cleanup.policy")?.value;
    if (policy !== "compact")
      findings.push(
        problem(
          `cleanup.policy of ${topic.name} is ${policy}, so retention would delete rows; expected compact`,
        ),
      );
    const isClaimed = stored?.oid === table.oid || stored?.name === name;
    let message = `the topic ${topic.name} has records that this connector did not copy from ${name}; give the table another topic`;
    if (isClaimed && stored.partitionsCount !== topic.partitions.length)
      message = `${topic.name} has ${topic.partitions.length} partitions, but its keys were placed in ${stored.partitionsCount}. ${START_ANEW}`;
    else if (isClaimed && stored.keyForm !== table.keyForm && table.key.length > 0)
      message = keyMessage(wanted, stored, table.keyForm);
    else if (isClaimed) continue;
    const ends = await admin.listOffsets(
      topic.partitions.map(({ partition }) => ({ topic: topic.name, partition, offset: "end" })),
      { isolationLevel: "read_uncommitted" },
    );
    // A snapshot would delete the keys that its table lacks, and a sink would mix old and new keys.
    if (ends.some(({ offset }) => offset > 0)) findings.push(problem(message));
  }
  return findings;
}

export function keyMessage({ topic }: WantedTable, stored: TableState, keyForm: string): string {
  return `the primary key of ${stored.name} is now (${keyForm}), but the keys in ${topic} are (${stored.keyForm}). ${START_ANEW}`;
}

/** `table` may be older than the survey, as a snapshot sees it. */
export function factsOf(
  { format }: SourceSettings,
  wanted: WantedTable,
  table: CatalogTable,
  { publication, server, topics }: Survey,
): Facts {
  const facts = new Map<string, { isHarmless: boolean }>();
  const add = (fact: string, isHarmless = false) => facts.set(fact, { isHarmless });
  const entry = publication?.tables.find(({ oid }) => oid === table.oid)?.entry;
  add(`table ${table.oid} ${entry} ${publication?.revision}`);
  // The rows of an outbox are sent as they were inserted.
  if (wanted.topic === undefined) return facts;
  const topic = topics.find(({ name }) => name === wanted.topic);
  add(`topic ${topic && originOf(topic)} ${format}`);
  add(`partitions ${topic?.partitions.length}`);
  add(`key ${table.keyOid} ${table.keyForm}`);
  const columns = copiedColumns(wanted, table, server.version);
  for (const { hasMissing, members, name, number, typeOid } of columns) {
    add(`column ${number} ${typeOid} ${name}`, !hasMissing && wanted.columns === undefined);
    if (members.length > 0) add(`members ${number} ${members}`, true);
  }
  // One that ceases to be generated has values that the topic lacks.
  for (const column of wanted.columns === undefined ? table.columns : [])
    if (!columns.includes(column)) add(`left out ${column.number}`, true);
  for (const fact of fieldFacts(columns)) add(fact, true);
  if (wanted.columns !== undefined) add("some columns");
  // Also an unlisted one, because it moves the places by which listed columns are found.
  if (table.droppedColumnsCount > 0) add(`dropped ${table.droppedColumnsCount}`);
  for (const { file, isEmptyPartition, oid } of table.parts) {
    add(`file ${oid} ${file}`, isEmptyPartition);
    add(partFact(oid), true);
  }
  return facts;
}
