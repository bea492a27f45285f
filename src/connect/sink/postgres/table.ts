/** Reads a target table from the catalog, and changes the columns of one that a sink has created. */
import { type Client, DatabaseError, escapeIdentifier } from "pg";
import { advice, type Finding, problem } from "../../connector.ts";
import { quoteTable, type TableName } from "../../postgres/connection.ts";
import { looseColumnsSql } from "../../postgres/loose-keys.ts";
import { inferredType, widerType } from "../core/column-types.ts";
import { type Fields, Refusal, type Types } from "../core/json-values.ts";

/** The comment of a table whose columns a sink may change. Unlike an oid, it survives a dump. */
export const OWN_COMMENT = "Managed by ottla connect";
export const NAME_BYTES_MAX = 63;

export interface Table {
  /** In quotes. */
  readonly name: string;
  readonly isOwn: boolean;
  readonly columns: readonly Column[];
  /** The columns of each index that an upsert can use, the primary key's first. */
  readonly keys: readonly (readonly string[])[];
  readonly hasPrimaryKey: boolean;
  readonly looseColumns: readonly string[];
  /** Whether it is in the publication of a `fromPostgres`. */
  readonly isCaptured: boolean;
  /** The SQL that drops each constraint between rows. `columns` is set for a unique index. */
  readonly links: readonly { readonly columns: readonly string[] | null; readonly drop: string }[];
}

export interface Column {
  readonly name: string;
  /** As in the header of types, and with the base type of a domain. */
  readonly type: string;
  /** For a cast. It has no length, because a cast would cut the value where an assignment refuses it. */
  readonly cast: string;
  readonly hasDefault: boolean;
  readonly isSerial: boolean;
}

const TABLE = `
SELECT obj_description(c.oid, 'pg_class') IS NOT DISTINCT FROM '${OWN_COMMENT}' AS "isOwn",
  EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indimmediate) AS "hasPrimaryKey",
  ${looseColumnsSql("i.indrelid = c.oid")} AS "looseColumns",
  EXISTS (SELECT FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid
    WHERE starts_with(pubname, 'ottla_') AND (prrelid = c.oid OR prrelid IN (SELECT pg_partition_ancestors(c.oid)))) AS "isCaptured",
  ARRAY(SELECT json_build_object(
      'columns', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (indkey[:indnkeyatts - 1])),
      'drop', coalesce((SELECT format('ALTER TABLE %s DROP CONSTRAINT %I;', c.oid::regclass, conname) FROM pg_constraint
        WHERE conindid = indexrelid AND contype IN ('p', 'u')), format('DROP INDEX %s;', indexrelid::regclass)))
    FROM pg_index WHERE indrelid = c.oid AND indisunique
    UNION ALL SELECT json_build_object('columns', NULL, 'drop', format('ALTER TABLE %s DROP CONSTRAINT %I;', conrelid::regclass, conname))
    FROM pg_constraint WHERE contype IN ('f', 'x') AND c.oid IN (conrelid, confrelid) AND conparentid = 0) AS links,
  ARRAY(SELECT to_json(ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (indkey[:indnkeyatts - 1]) ORDER BY attnum))
    FROM pg_index WHERE indrelid = c.oid AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL AND indexprs IS NULL
    ORDER BY NOT indisprimary) AS keys,
  ARRAY(SELECT json_build_object('name', attname,
      'type', concat(typname, substring(format_type(leaf.oid, modifier) FROM '\\(.*\\)'), brackets),
      'cast', format_type(leaf.oid, -1) || brackets,
      'hasDefault', atthasdef OR attidentity <> '' OR (SELECT typdefault IS NOT NULL FROM pg_type WHERE oid = atttypid),
      'isSerial', attidentity <> '' OR EXISTS (SELECT FROM pg_attrdef WHERE adrelid = c.oid AND adnum = attnum AND pg_get_expr(adbin, adrelid) LIKE 'nextval(%'))
    FROM pg_attribute CROSS JOIN LATERAL (
      WITH RECURSIVE below (oid, modifier, brackets, depth) AS (
        SELECT atttypid, atttypmod, '', 0 UNION ALL
        SELECT coalesce(nullif(typbasetype, 0), typelem), greatest(modifier, typtypmod), CASE WHEN typbasetype = 0 THEN '[]' ELSE brackets END, depth + 1
        FROM below JOIN pg_type USING (oid) WHERE typbasetype <> 0 OR typcategory = 'A')
      SELECT *, (SELECT typname FROM pg_type WHERE oid = below.oid) FROM below ORDER BY depth DESC LIMIT 1) leaf
    WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum) AS columns
FROM pg_class c WHERE c.oid = to_regclass($1)`;

export async function readTable(client: Client, name: string): Promise<Table | undefined> {
  const { rows } = await client.query({ name: "table", text: TABLE, values: [name] });
  return rows[0] && { ...rows[0], name };
}

/**
 * Rows of other keys and tables arrive in another order than they were written, so a constraint between rows
 * would refuse or delete some. An index that includes the key cannot, nor can one on a sequence of the table's own.
 */
export function orderFinding(
  table: Table,
  key: readonly string[],
  fields: readonly string[] | undefined,
): Finding | undefined {
  const drops = table.links
    .filter(({ columns }) => columns === null || !key.every((name) => columns.includes(name)))
    .filter(
      ({ columns }) =>
        !columns?.some(
          (name) =>
            fields?.includes(name) === false &&
            table.columns.some((each) => each.name === name && each.isSerial),
        ),
    )
    .map(({ drop }) => drop);
  if (drops.length === 0) return undefined;
  const text = `a copy of a PostgreSQL table gets its rows in another order, so ${table.name} must have no foreign key and no other unique index`;
  return advice(text, drops.sort((left, right) => left.localeCompare(right)).join("\n"));
}

/** The sink would overwrite the application's rows with older ones, and each of its writes would be captured again. */
export function loopProblem({ isCaptured, isOwn, name }: Table): Finding[] {
  return isCaptured && !isOwn
    ? [problem(`${name} is a table that a source reads; give the sink another database or table`)]
    : [];
}

/** It has no columns until the first record arrives. */
export function creation(table: TableName): string {
  const name = quoteTable(table);
  return `CREATE TABLE ${name} (); COMMENT ON TABLE ${name} IS '${OWN_COMMENT}'`;
}

export interface TypedFields {
  readonly fields: Fields;
  readonly types: Types | undefined;
}

/**
 * Adds the columns that the rows need, and `key` as the primary key. A header can widen a column, so
 * that it holds the rows from before and after a change at the source. A mere value cannot.
 */
export async function grow(
  client: Client,
  table: Table,
  rows: Iterable<TypedFields>,
  key: readonly string[] | undefined,
): Promise<Table> {
  const present = new Map(table.columns.map(({ name, type }) => [name, type]));
  const wanted = new Map(present);
  let complete: TypedFields | undefined;
  for (const row of rows) {
    const { fields, types } = row;
    if (fields.names === complete?.fields.names && types === complete.types) continue;
    for (const [index, name] of fields.names.entries()) {
      const [known, declared, value] = [wanted.get(name), types?.get(name), fields.values[index]!];
      if (declared !== undefined) wanted.set(name, widerType(known ?? declared, declared));
      else if (known === undefined && value !== "null") wanted.set(name, inferredType(value));
    }
    if (fields.names.every((name) => wanted.has(name))) complete = row;
  }
  const changes: string[] = [];
  for (const [name, type] of wanted) {
    if (present.has(name)) {
      if (present.get(name) !== type) changes.push(retyping(name, type));
    } else if (name === "" || name.includes("\0") || Buffer.byteLength(name) > NAME_BYTES_MAX)
      throw new Refusal(
        `the field ${JSON.stringify(name.slice(0, 100))} cannot name a column; expected 1 to ${NAME_BYTES_MAX} bytes without NUL`,
      );
    else changes.push(`ADD COLUMN ${escapeIdentifier(name)} ${type}`);
  }
  if (key !== undefined) changes.push(`ADD PRIMARY KEY (${key.map(escapeIdentifier)})`);
  if (changes.length === 0) return table;
  await client.query(`ALTER TABLE ${table.name} ${changes.join(", ")}`);
  return (await readTable(client, table.name))!;
}

/** Gives a column exactly this type, if every value keeps its text. Call it outside a transaction. */
export async function narrow(
  client: Client,
  table: string,
  column: string,
  type: string,
): Promise<boolean> {
  const text = `${escapeIdentifier(column)}::text`;
  const probe = `SELECT FROM ${table} WHERE ${text}::${type}::text <> ${text} LIMIT 1`;
  const fits = async () => (await client.query(probe)).rowCount === 0;
  try {
    // The first look keeps no reader waiting.
    if (!(await fits())) return false;
    await client.query(`BEGIN; SET LOCAL lock_timeout = '1s'; LOCK TABLE ${table}`);
    const stillFits = await fits();
    if (stillFits) await client.query(`ALTER TABLE ${table} ${retyping(column, type)}`);
    await client.query("COMMIT");
    return stillFits;
  } catch (thrown) {
    if (!(thrown instanceof DatabaseError)) throw thrown;
    await client.query("ROLLBACK");
    return false;
  }
}

function retyping(column: string, type: string): string {
  const name = escapeIdentifier(column);
  return `ALTER COLUMN ${name} TYPE ${type} USING ${name}::text::${type}`;
}
