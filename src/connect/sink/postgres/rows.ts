/** Writes records as rows, with one statement for all that have the same form. */
import { type Client, escapeIdentifier, type QueryConfig, type QueryResult } from "pg";
import { headerBytes, headerText } from "../../../client/index.ts";
import { describeFinding, stopAtProblems, stopped } from "../../connector.ts";
import { JSON_NULLS_HEADER, TYPES_HEADER } from "../../core/row-headers.ts";
import { encoderOf } from "../core/column-types.ts";
import { type Fields, fieldsOf, parsedOrNull, Refusal } from "../core/json-values.ts";
import type { Entry } from "../target.ts";
import {
  type Column,
  grow,
  loopProblem,
  orderFinding,
  type Table,
  type TypedFields,
} from "./table.ts";

/** In a table that the sink creates, the column for keys that are not JSON objects. */
const KEY_COLUMN = "_key";

/** Rows are sent in slices of this many values, so that PostgreSQL writes one while the next is encoded. */
const SLICE_CELLS = 5_000;

export interface Writing {
  readonly mode: "upsert" | "append";
  /** Default: the primary key. */
  readonly key: readonly string[] | undefined;
}

interface Row extends TypedFields {
  readonly entry: Entry;
}

/** What the rows of one statement have in common. */
interface Statement {
  readonly isDeletion: boolean;
  readonly columns: readonly Column[];
  /** The type that each value is read as, before it is assigned to its column. */
  readonly casts: readonly string[];
}

/** Throws a Refusal or PostgreSQL's error if one record fails. Returns the table as it is afterwards. */
export async function writeRows(
  client: Client,
  found: Table,
  { key: given, mode }: Writing,
  entries: readonly Entry[],
): Promise<Table> {
  let key = mode === "append" ? [] : (given ?? found.keys[0]);
  const isKeyNew = mode === "upsert" && found.keys.length === 0;
  const first = entries.find(({ value }) => value !== null);
  if (isKeyNew && first === undefined) return found;
  key ??= keyFieldsOf(first!, [KEY_COLUMN]).names;
  if (mode === "upsert" && key.length === 0) throw new Refusal("the record has no usable key");
  stopAtProblems(loopProblem(found));
  const copied =
    key.length > 0 ? entries.find(({ raw }) => headerBytes(raw, TYPES_HEADER)) : undefined;
  const order = copied && orderFinding(found, key, copied.fields?.names);
  if (order !== undefined) throw stopped(describeFinding(order));
  // A source gives such a key one partition, unless its own table tells the spellings apart.
  const loose = key.find(
    (name) => found.looseColumns.includes(name) && copied?.types?.get(name) === "text",
  );
  if (loose !== undefined && !found.isOwn && entries.some(({ raw }) => raw.partition > 0))
    throw stopped(
      `the key ${loose} of ${found.name} takes different texts as equal, and the source's does not; give it the source's type and collation`,
    );
  const rows = entries.map((entry) => rowOf(entry, key));
  const filled = rows.filter(({ entry }) => entry.value !== null);
  const table = found.isOwn ? await grow(client, found, filled, isKeyNew ? key : undefined) : found;

  const sliceCount = Math.ceil(SLICE_CELLS / (table.columns.length + 1));
  const sent: Promise<QueryResult>[] = [];
  try {
    for (let at = 0; at < rows.length; at += sliceCount)
      for (const query of queriesOf(table, key, rows.slice(at, at + sliceCount)))
        sent.push(client.query(query));
  } finally {
    await Promise.allSettled(sent);
  }
  if ((await Promise.all(sent)).some(({ rows: [found] }) => found?.collides))
    throw new Refusal("two records spell one key differently");
  return table;
}

function queriesOf(table: Table, key: readonly string[], rows: readonly Row[]): QueryConfig[] {
  const statements = new Map<string, Statement>();
  const latest = new Map<
    string | number,
    readonly [Statement, cells: string[], key: string[], place: number]
  >();
  let form: ReturnType<typeof formOf> | undefined;
  for (const [index, row] of rows.entries()) {
    if (!form?.matches(row)) form = formOf(table, key, row, statements);
    const cells = form.cellsOf(row);
    // One statement cannot change a row twice, and only the last change of a key matters.
    const keyCells = form.keyPlaces.map((place) => cells[place]!);
    latest.set(key.length === 0 ? index : keyCells.join(), [
      form.statement,
      cells,
      keyCells,
      index,
    ]);
  }
  const groups = Map.groupBy(latest.values(), ([statement]) => statement);
  // A deleted row may hold a unique value that a new row needs.
  const queries = [...groups]
    .sort(([a], [b]) => +b.isDeletion - +a.isDeletion)
    .map(([statement, group]) => ({
      text: sqlOf(table, key, statement, group.length),
      values: statement.columns.map((_, at) => `{${group.map(([, cells]) => cells[at]).join()}}`),
    }));
  if (key.length === 0 || queries.length === 1) return queries;
  const all = [...latest.values()];
  const values = [
    all.map(([{ isDeletion }]) => isDeletion),
    all.map((each) => each[3]),
    ...key.map((_, at) => all.map((each) => each[2][at])),
  ].map((list) => `{${list}}`);
  return [{ text: collisionSql(table, key), values }, ...queries];
}

/**
 * Several statements change the records' order. That matters if the table finds two upserts' keys equal, or
 * an upsert's and a later deletion's. The table's own columns give the union their collations.
 */
function collisionSql({ columns, name }: Table, key: readonly string[]): string {
  const parts = key.map(
    (column, at) =>
      `unnest($${at + 3}::text[])::${columns.find((each) => each.name === column)!.cast}`,
  );
  const names = key.map((_, at) => `k${at}`);
  return `SELECT true AS collides FROM (
      SELECT false, 0, ${key.map(escapeIdentifier)} FROM ${name} WHERE false
      UNION ALL SELECT unnest($1::bool[]), unnest($2::int[]), ${parts}) AS given (deletes, place, ${names})
    GROUP BY ${names} HAVING max(place) > min(place) FILTER (WHERE NOT deletes) LIMIT 1`;
}

/** The record's key supplies the key's columns that its value lacks. */
function rowOf(entry: Entry, key: readonly string[]): Row {
  const { types, value } = entry;
  if (value === null && key.length === 0) throw new Refusal("a tombstone has no row to append");
  const fields = value === null ? { names: [], values: [] } : entry.fields;
  if (fields === undefined) throw new Refusal("the value is not a JSON object");
  const lacking = key.filter((name) => !fields.names.includes(name));
  if (lacking.length === 0) return { entry, fields, types };
  const ofKey = keyFieldsOf(entry, key);
  const values = lacking.map((name) => {
    const found = ofKey.values[ofKey.names.indexOf(name)] ?? "null";
    if (found === "null") throw new Refusal(`neither the key nor the value has the field ${name}`);
    return found;
  });
  const all = { names: [...lacking, ...fields.names], values: [...values, ...fields.values] };
  return { entry, fields: all, types };
}

/** A key that is no object is the value of the only column of `key`. */
function keyFieldsOf({ key: text }: Entry, key: readonly string[]): Fields {
  const isJson = text !== undefined && /^[{"]/.test(text) && parsedOrNull(text) !== null;
  if (isJson && text[0] === "{") return fieldsOf(text);
  if (text === undefined || key.length > 1) return { names: [], values: [] };
  return { names: key, values: [isJson ? text.trim() : JSON.stringify(text)] };
}

/** How to write the rows that have the same fields and types as this one. */
function formOf(
  table: Table,
  key: readonly string[],
  { entry, fields: { names }, types }: Row,
  statements: Map<string, Statement>,
) {
  const isDeletion = entry.value === null;
  const columns = table.columns.filter(
    ({ hasDefault, name }) => names.includes(name) || !(isDeletion || hasDefault),
  );
  const readAs = columns.map(({ name, type }) => (table.isOwn && types?.get(name)) || type);
  const casts = columns.map(({ cast, type }, at) =>
    readAs[at] === type ? cast : `${readAs[at]}::text::${cast}`,
  );
  const id = JSON.stringify([isDeletion, columns.map(({ name }) => name), casts]);
  if (!statements.has(id)) statements.set(id, { isDeletion, columns, casts });
  const places = columns.map(({ name }) => names.indexOf(name));
  const encoders = columns.map(({ name }, at) => encoderOf(name, readAs[at]!, types?.get(name)));
  const homeless = [...names.keys()].filter((place) => !places.includes(place));
  return {
    statement: statements.get(id)!,
    keyPlaces: key.map((name) => columns.findIndex((column) => column.name === name)),
    matches: (row: Row): boolean =>
      row.types === types &&
      (row.entry.value === null) === isDeletion &&
      (row.fields.names === names ||
        (row.fields.names.length === names.length &&
          row.fields.names.every((name, at) => name === names[at]))),
    cellsOf({ entry: { raw }, fields: { values } }: Row): string[] {
      for (const place of homeless) {
        if (values[place] === "null") continue;
        const name = names[place]!;
        const problem = `${table.name} has no column that takes the field ${JSON.stringify(name)}`;
        if (!types?.has(name)) throw new Refusal(problem);
        // The header shows that the source's table has changed, so all later records have the field.
        throw stopped(
          `${problem} of ${raw.topic}. Run:\n    ALTER TABLE ${table.name} ADD COLUMN ${escapeIdentifier(name)} ${types.get(name)};`,
        );
      }
      return places.map((place, at) => {
        const json = values[place] ?? "null";
        if (json !== "null") return encoders[at]!(json);
        if (key.includes(columns[at]!.name))
          throw new Refusal(`the field ${names[place]} is null, and part of the key`);
        const nulls = parsedOrNull(headerText(raw, JSON_NULLS_HEADER) ?? "null");
        return Array.isArray(nulls) && nulls.includes(names[place]) ? '"null"' : "NULL";
      });
    },
  };
}

/** Each parameter is an array of one column's values. */
function sqlOf(table: Table, key: readonly string[], statement: Statement, count: number): string {
  const { casts, columns, isDeletion } = statement;
  const names = columns.map(({ name }) => escapeIdentifier(name));
  const values = casts.map((cast, at) => `given.c${at}::${cast}`);
  const given =
    columns.length === 0
      ? `generate_series(1, ${count})`
      : `unnest(${names.map((_, at) => `$${at + 1}::text[]`)}) AS given (${names.map((_, at) => `c${at}`)})`;
  if (isDeletion)
    return `DELETE FROM ${table.name} AS old USING ${given} WHERE (${names.map((name) => `old.${name}`)}) = (${values})`;
  const insert = `INSERT INTO ${table.name} ${names.length > 0 ? `(${names})` : ""} OVERRIDING SYSTEM VALUE SELECT ${values} FROM ${given}`;
  if (key.length === 0) return insert;
  // A row keeps the number that a sequence has given it.
  const updates = table.columns
    .filter((each) => !key.includes(each.name) && (!each.isSerial || columns.includes(each)))
    .map(({ name }) => `${escapeIdentifier(name)} = excluded.${escapeIdentifier(name)}`);
  const action = updates.length === 0 ? "NOTHING" : `UPDATE SET ${updates}`;
  return `${insert} ON CONFLICT (${key.map(escapeIdentifier)}) DO ${action}`;
}
