/** Reads what the source needs to know of a database. A replication connection takes no parameters, so values are escaped. */
import { type Client, escapeLiteral } from "pg";
import { COLUMN_TYPES } from "../core/row-headers.ts";
import { quoteTable, type TableName } from "../postgres/connection.ts";
import { looseColumnsSql } from "../postgres/loose-keys.ts";
import type { Layout } from "./core/listed-columns.ts";
import { type Column, parseLsn } from "./core/pgoutput.ts";
import type { Server } from "./core/position.ts";
import { keyFormOf, type TypedColumn } from "./row-shape.ts";

/** From this version on, stored generated columns can be published. They must be, if the identity is FULL. */
export const GENERATED_VERSION = 18;
/** The event trigger that keeps migrations from breaking whole rows. */
export const GUARD = "ottla_whole_rows";

export interface CatalogTable extends TableName {
  readonly oid: number;
  /** `r` is a table, and `p` a partitioned one. */
  readonly kind: string;
  readonly isOwner: boolean;
  readonly mayRead: boolean;
  readonly mayChange: boolean;
  readonly hasRowSecurity: boolean;
  readonly key: readonly string[];
  readonly keyForm: string;
  /** Changes if the key is dropped and added again. Meanwhile, two rows may have shared a key. */
  readonly keyOid: number | null;
  readonly isKeyDeferrable: boolean;
  readonly hasLooseKey: boolean;
  readonly droppedColumnsCount: number;
  readonly columns: readonly CatalogColumn[];
  /** The table and its partitions at any depth. */
  readonly parts: readonly Part[];
  readonly ancestors: readonly number[];
  /** The tables that inherit from it without being partitions. */
  readonly children: readonly TableName[];
  /** Those that publish its updates or deletions without some columns. PostgreSQL then refuses them if the identity is FULL. */
  readonly partialPublications: readonly string[];
}

export interface CatalogColumn extends Column {
  readonly number: number;
  /** `s` for stored, `v` for virtual, or empty. */
  readonly generated: string;
  /** Whether it was added with a default that the older rows take without storing it. */
  readonly hasMissing: boolean;
  /** The enums' values and the composite types' attributes in its type. Each changes when it is altered. */
  readonly members: readonly string[];
}

export interface Part extends TableName {
  readonly oid: number;
  readonly kind: string;
  /** Changes with each rewrite, and with each ATTACH. */
  readonly file: string;
  /** Whether it has never had rows, as far as its file shows. TRUNCATE gives it another file. */
  readonly isEmptyPartition: boolean;
  readonly isLogged: boolean;
  /** `d` for the primary key, `f` for the full row. */
  readonly identity: string;
  readonly estimatedRows: number;
}

const FIRST_USER_OID = 16_384;

const TABLES = (names: string): string => `
SELECT json_build_object(
  'oid', c.oid::int8, 'schema', n.nspname, 'name', c.relname, 'kind', c.relkind,
  'isOwner', pg_has_role(c.relowner, 'USAGE'),
  'mayRead', has_table_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE'),
  'mayChange', has_table_privilege(c.oid, 'DELETE') AND has_table_privilege(c.oid, 'UPDATE'),
  'hasRowSecurity', row_security_active(c.oid),
  'key', ARRAY(SELECT attname FROM unnest(k.conkey) WITH ORDINALITY AS u (number, place)
    JOIN pg_attribute ON attrelid = c.oid AND attnum = number ORDER BY place),
  'keyOid', k.oid::int8, 'isKeyDeferrable', coalesce(k.condeferrable, false),
  'hasLooseKey', ${looseColumnsSql("i.indrelid = c.oid AND i.indisprimary")} <> '{}',
  'droppedColumnsCount', (SELECT count(*) FROM pg_attribute WHERE attrelid = c.oid AND attisdropped),
  'ancestors', ARRAY(SELECT relid::int8 FROM pg_partition_ancestors(c.oid) WHERE relid <> c.oid),
  'children', ARRAY(SELECT json_build_object('schema', s.nspname, 'name', p.relname)
    FROM pg_inherits JOIN pg_class p ON p.oid = inhrelid JOIN pg_namespace s ON s.oid = p.relnamespace
    WHERE inhparent = c.oid AND c.relkind = 'r' AND p.relpersistence <> 't'),
  'partialPublications', ARRAY(SELECT b.pubname FROM pg_publication b, LATERAL (
      SELECT count(*) AS entries, count(prattrs) AS lists FROM pg_publication_rel
      WHERE prpubid = b.oid AND (prrelid = ANY (tree.oids) OR prrelid IN (SELECT pg_partition_ancestors(c.oid)))) r
    WHERE (b.pubupdate OR b.pubdelete) AND (r.lists > 0 OR to_jsonb(b) ->> 'pubgencols' = 'n'
      AND EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated = 's' AND NOT attisdropped)
      AND (r.entries > 0 OR b.puballtables OR EXISTS (SELECT FROM pg_publication_namespace JOIN pg_class ON relnamespace = pnnspid
        WHERE pnpubid = b.oid AND (pg_class.oid = ANY (tree.oids) OR pg_class.oid IN (SELECT pg_partition_ancestors(c.oid))))))),
  'columns', ARRAY(SELECT json_build_object(
      'name', a.attname, 'number', a.attnum, 'typeOid', a.atttypid::int8, 'typeModifier', a.atttypmod,
      'generated', a.attgenerated,
      'hasMissing', EXISTS (SELECT FROM pg_attribute m WHERE m.attrelid = ANY (tree.oids) AND m.attname = a.attname AND m.atthasmissing),
      'members', ARRAY(WITH RECURSIVE types (oid) AS (
          SELECT a.atttypid WHERE a.atttypid >= ${FIRST_USER_OID}
          UNION SELECT inside FROM types JOIN pg_type t USING (oid), unnest(ARRAY[t.typelem, t.typbasetype]
            || ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = t.typrelid)
            || ARRAY(SELECT rngsubtype FROM pg_range WHERE t.oid IN (rngtypid, rngmultitypid))) AS inside
          WHERE inside >= ${FIRST_USER_OID})
        SELECT e.oid || '.' || e.xmin FROM pg_enum e WHERE enumtypid = ANY (ARRAY(TABLE types))
        UNION ALL SELECT m.attnum || '.' || m.xmin FROM pg_attribute m
          WHERE m.attrelid = ANY (ARRAY(SELECT typrelid FROM types JOIN pg_type USING (oid))) ORDER BY 1))
    FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum),
  'parts', ARRAY(SELECT json_build_object(
      'oid', p.oid::int8, 'schema', s.nspname, 'name', p.relname, 'kind', p.relkind,
      'file', concat(p.relfilenode, ' ', (SELECT min(i.xmin::text) FROM pg_inherits i WHERE i.inhrelid = p.oid)),
      'isEmptyPartition', CASE WHEN p.oid <> c.oid THEN p.relfilenode IN (0, p.oid) AND pg_relation_size(p.oid) = 0 ELSE false END,
      'isLogged', p.relpersistence = 'p', 'identity', p.relreplident,
      'estimatedRows', p.reltuples::int8)
    FROM pg_class p JOIN pg_namespace s ON s.oid = p.relnamespace WHERE p.oid = ANY (tree.oids))
) AS found
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN pg_constraint k ON k.conrelid = c.oid AND k.contype = 'p'
CROSS JOIN LATERAL (
  WITH RECURSIVE below (oid) AS (
    SELECT c.oid UNION SELECT inhrelid FROM pg_inherits JOIN below ON inhparent = below.oid WHERE c.relkind = 'p')
  SELECT array_agg(oid) AS oids FROM below) tree
WHERE (n.nspname, c.relname) IN (${names})`;

/** By `quoteTable`. A table that does not exist is left out. */
export async function readTables(
  client: Client,
  tables: readonly TableName[],
): Promise<Map<string, CatalogTable>> {
  const names = tables.map(
    ({ name, schema }) => `(${escapeLiteral(schema)}, ${escapeLiteral(name)})`,
  );
  const { rows } = await client.query<{ found: CatalogTable }>(TABLES(names.join(", ")));
  const types = new TypeNames(client);
  const byName = new Map<string, CatalogTable>();
  for (const { found } of rows) {
    const typed = await types.of(found.columns.filter(({ name }) => found.key.includes(name)));
    byName.set(quoteTable(found), { ...found, keyForm: keyFormOf(typed, found.key) });
  }
  return byName;
}

export interface Publication {
  /** Changes with its options, which may have left out changes for a while. */
  readonly revision: string;
  readonly isOwner: boolean;
  /** Whether it publishes every kind of change, as changes of the listed tables. */
  readonly isComplete: boolean;
  /** Whether it has all tables, or all of a schema. */
  readonly isOpenEnded: boolean;
  /** `entry` changes if the table is removed and added again. */
  readonly tables: readonly (TableName & { oid: number; entry: number; isFiltered: boolean })[];
}

/** `to_jsonb` reads the columns that only some versions have. */
export async function readPublication(
  client: Client,
  name: string,
): Promise<Publication | undefined> {
  const { rows } = await client.query<{ found: Publication }>(`
    SELECT json_build_object(
      'isOwner', pg_has_role(pubowner, 'USAGE'), 'revision', p.xmin::text,
      'isComplete', pubinsert AND pubupdate AND pubdelete AND pubtruncate AND pubviaroot
        AND coalesce(to_jsonb(p) ->> 'pubgencols', 's') = 's',
      'isOpenEnded', puballtables OR EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid),
      'tables', ARRAY(SELECT json_build_object('oid', c.oid::int8, 'entry', r.oid::int8, 'schema', nspname, 'name', relname,
          'isFiltered', prqual IS NOT NULL OR prattrs IS NOT NULL)
        FROM pg_publication_rel r JOIN pg_class c ON c.oid = prrelid JOIN pg_namespace n ON n.oid = relnamespace
        WHERE prpubid = p.oid)) AS found
    FROM pg_publication p WHERE pubname = ${escapeLiteral(name)}`);
  return rows[0]?.found;
}

export interface CatalogServer extends Server {
  /** The major version. */
  readonly version: number;
  readonly database: string;
  readonly user: string;
  readonly isStandby: boolean;
  readonly mayReplicate: boolean;
  readonly mayCreate: boolean;
  readonly hasGuard: boolean;
  readonly walLevel: string;
  readonly slotsCount: number;
  readonly slotsMax: number;
}

export async function readServer(client: Client, slotName: string): Promise<CatalogServer> {
  const { rows } = await client.query(`
    SELECT (pg_control_system()).system_identifier::text AS system, pg_is_in_recovery() AS "isStandby",
      current_setting('server_version_num')::int / 10000 AS version, current_database() AS database, current_user AS user,
      current_setting('wal_level') AS "walLevel", current_setting('max_replication_slots')::int AS "slotsMax",
      (SELECT count(*)::int FROM pg_replication_slots) AS "slotsCount",
      EXISTS (SELECT FROM pg_roles WHERE rolname = current_user AND (rolsuper OR rolreplication)
        OR rolname = 'rds_replication' AND pg_has_role(oid, 'MEMBER')) AS "mayReplicate",
      has_database_privilege(current_database(), 'CREATE') AS "mayCreate", wal::text,
      EXISTS (SELECT FROM pg_event_trigger WHERE evtname = '${GUARD}' AND evtenabled = 'A') AS "hasGuard",
      (SELECT json_build_object('confirmed', coalesce(confirmed_flush_lsn, '0/0'), 'isActive', active,
          'isLost', coalesce(wal_status = 'lost' OR to_jsonb(s) ->> 'invalidation_reason' IS NOT NULL, false),
          'isOfDatabase', database IS NOT DISTINCT FROM current_database(), 'heldBytes', wal - restart_lsn)
        FROM pg_replication_slots s WHERE slot_name = ${escapeLiteral(slotName)}) AS slot
    FROM (SELECT CASE WHEN pg_is_in_recovery() THEN '0/0' ELSE pg_current_wal_insert_lsn() END AS wal) now`);
  const { slot, wal, ...server } = rows[0];
  const confirmed = slot === null ? undefined : { ...slot, confirmedLsn: parseLsn(slot.confirmed) };
  return { ...server, walLsn: parseLsn(wal), slot: confirmed };
}

/** Whether the transaction, or one that began after it, has created one of the partitions. It takes no lock. */
export async function isAnyNew(
  client: Client,
  oids: readonly number[],
  xid: number,
): Promise<boolean> {
  const { rows } = await client.query(
    "SELECT FROM pg_inherits WHERE inhrelid = ANY ($1) AND age(xmin) BETWEEN 0 AND age($2::xid)",
    [oids, xid],
  );
  return rows.length > 0;
}

/** It takes no lock. Empty if the table has been dropped. */
export async function readLayout(client: Client, oid: number, version: number): Promise<Layout> {
  const { rows } = await client.query(
    "SELECT attname AS name, attgenerated AS generated, attisdropped FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 ORDER BY attnum",
    [oid],
  );
  return rows.map((row) =>
    row.attisdropped ? null : { name: row.name, isSent: isSent(row, version) },
  );
}

export async function oidOf(client: Client, table: TableName): Promise<number | null> {
  const { rows } = await client.query("SELECT to_regclass($1)::oid", [quoteTable(table)]);
  return rows[0].to_regclass;
}

export function layoutOf({ columns, droppedColumnsCount }: CatalogTable, version: number): Layout {
  const layout: Layout[number][] = Array(columns.length + droppedColumnsCount).fill(null);
  for (const column of columns)
    layout[column.number - 1] = { name: column.name, isSent: isSent(column, version) };
  return layout;
}

/** Whether changes have the column. */
export function isSent({ generated }: Pick<CatalogColumn, "generated">, version: number): boolean {
  return generated === "" || (generated === "s" && version >= GENERATED_VERSION);
}

interface CatalogType {
  readonly name: string;
  /** Of a domain. */
  readonly base: number;
  readonly baseModifier: number;
  /** Of an array. */
  readonly element: number;
}

/** Names the types of columns as the header of types does. */
export class TypeNames {
  readonly #client: Client;
  readonly #types = new Map<number, CatalogType | undefined>();

  constructor(client: Client) {
    this.#client = client;
  }

  async of(columns: readonly Column[]): Promise<TypedColumn[]> {
    const typed: TypedColumn[] = [];
    for (const { name, typeModifier, typeOid } of columns)
      typed.push({ name, typeModifier, type: await this.#name(typeOid, typeModifier) });
    return typed;
  }

  async #name(oid: number, modifier: number): Promise<string> {
    if (!this.#types.has(oid)) {
      const { rows } = await this.#client.query<CatalogType>(`
        SELECT CASE WHEN typnamespace = 'pg_catalog'::regnamespace THEN typname ELSE '' END AS name,
          typbasetype AS base, typtypmod AS "baseModifier",
          CASE WHEN typoutput = 'array_out'::regproc AND typdelim = ',' THEN typelem ELSE 0 END AS element
        FROM pg_type WHERE oid = ${oid}`);
      this.#types.set(oid, rows[0]);
    }
    const type = this.#types.get(oid);
    if (type === undefined) return "text";
    if (type.base !== 0) return await this.#name(type.base, type.baseModifier);
    if (type.element !== 0) {
      const element = await this.#name(type.element, modifier);
      return `${element.endsWith("[]") ? "text" : element}[]`;
    }
    if (!COLUMN_TYPES.has(type.name)) return "text";
    if (modifier < 0) return type.name;
    if (type.name === "time" || type.name === "timestamp") return `${type.name}(${modifier})`;
    // A negative scale reads as one above the precision.
    const [precision, scale] = [(modifier - 4) >> 16, (modifier - 4) & 0x7ff];
    return type.name === "numeric" && scale <= precision
      ? `numeric(${precision},${scale})`
      : type.name;
  }
}
