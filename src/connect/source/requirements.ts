/** What a source needs of the server, of each table and of the publication, with the SQL that is missing. */
import { escapeIdentifier } from "pg";
import { advice, type Finding, problem } from "../connector.ts";
import { quoteTable } from "../postgres/connection.ts";
import {
  type CatalogColumn,
  type CatalogServer,
  type CatalogTable,
  GENERATED_VERSION,
  isSent,
  type Publication,
} from "./catalog.ts";
import type { WantedTable } from "./format.ts";
import { wholeRowFindings } from "./whole-rows.ts";

export const OLDEST_VERSION = 15;

export function serverFindings(server: CatalogServer): Finding[] {
  const { slot, slotsCount, slotsMax, user, version, walLevel } = server;
  if (version < OLDEST_VERSION)
    return [problem(`PostgreSQL is ${version}; expected ${OLDEST_VERSION} or later`)];
  if (server.isStandby) return [problem("the server is a standby; connect to the primary")];
  const findings: Finding[] = [];
  const setting = (text: string, assignment: string) =>
    findings.push(problem(text, `ALTER SYSTEM SET ${assignment}; -- then restart PostgreSQL`));
  if (walLevel !== "logical")
    setting(`wal_level is ${walLevel}; expected logical`, "wal_level = logical");
  if (slot === undefined && slotsCount + 2 > slotsMax)
    setting(
      `${slotsCount} of ${slotsMax} replication slots are used; the connector needs one, and another during a snapshot`,
      `max_replication_slots = ${slotsCount + 10}`,
    );
  if (!server.mayReplicate)
    findings.push(
      problem(`${user} may not replicate`, `ALTER ROLE ${escapeIdentifier(user)} REPLICATION;`),
    );
  return findings;
}

/** The columns that the connector reads. */
export function copiedColumns(
  { columns: only }: WantedTable,
  { columns }: CatalogTable,
  version: number,
): CatalogColumn[] {
  return columns.filter((each) => isSent(each, version) && (only?.includes(each.name) ?? true));
}

/** A table that fails these would make the application's own updates fail once it is published. */
export function tableFindings(
  wanted: WantedTable,
  table: CatalogTable | undefined,
  server: CatalogServer,
  publication: Publication | undefined,
): Finding[] {
  const { user, version } = server;
  const name = quoteTable(wanted);
  const role = escapeIdentifier(user);
  const isOutbox = wanted.topic === undefined;
  if (table === undefined)
    return [
      problem(`the table ${name} does not exist`, isOutbox ? outboxSql(name, role) : undefined),
    ];
  const findings: Finding[] = [];
  const need = (isMet: boolean, text: string, sql?: string) =>
    isMet || findings.push(problem(text, sql));
  const copied = copiedColumns(wanted, table, version).map((column) => column.name);
  if (!/[rp]/.test(table.kind)) return [problem(`${name} is not a table`)];
  if (publication?.tables.some(({ oid }) => oid === table.oid))
    need(table.key.length > 0, `${name} has no primary key; add the one that it had again`);
  else
    need(
      table.key.length > 0,
      `${name} has no primary key, which its records need as their key`,
      `ALTER TABLE ${name} ADD COLUMN ${copied.includes("id") ? "row_id" : "id"} bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY; -- or use columns that it has`,
    );
  need(
    !table.isKeyDeferrable,
    `the primary key of ${name} is DEFERRABLE, so two rows can share a key for a moment; create it again without that`,
  );
  for (const column of new Set([
    ...table.key,
    ...(wanted.columns ?? []),
    ...(isOutbox ? OUTBOX_NEEDS : []),
  ]))
    need(
      copied.includes(column),
      `${name} needs the column ${escapeIdentifier(column)}, which is missing, renamed, generated, or left out of columns`,
    );
  need(
    table.mayRead,
    `${user} may not read ${name}`,
    `GRANT USAGE ON SCHEMA ${escapeIdentifier(wanted.schema)} TO ${role};\nGRANT SELECT ON ${name} TO ${role};`,
  );
  need(
    !table.hasRowSecurity,
    `row security would hide rows of ${name} from the snapshot`,
    `ALTER ROLE ${role} BYPASSRLS;`,
  );
  if (isOutbox) {
    const id = table.columns.find((column) => column.name === "id");
    need(
      table.key.join() === "id" && INTEGER_OIDS.includes(id?.typeOid ?? 0),
      `the primary key of the outbox ${name} must be an integer column named id`,
    );
    need(
      table.columns.every(
        (column) => column.name !== "deliver_at" || column.typeOid === TIMESTAMPTZ_OID,
      ),
      `deliver_at of ${name} must be a timestamptz, because a time without a zone is ambiguous`,
      `ALTER TABLE ${name} ALTER deliver_at TYPE timestamptz USING deliver_at AT TIME ZONE 'UTC';`,
    );
    need(
      table.columns.some((column) => column.name === "token" && column.typeOid === UUID_OID),
      `${name} needs a random token in each row, because a restored database uses its ids again`,
      `ALTER TABLE ${name} ADD ${TOKEN_SQL};`,
    );
    need(
      table.mayChange,
      `${user} may not delete the rows of ${name} that it has sent`,
      `GRANT UPDATE, DELETE ON ${name} TO ${role};`,
    );
  }
  for (const part of table.parts) {
    const partName = quoteTable(part);
    need(
      part.kind !== "f",
      `the partition ${partName} is a foreign table, whose changes are not logged`,
    );
    need(part.isLogged, `${partName} is not logged`, `ALTER TABLE ${partName} SET LOGGED;`);
  }
  // An outbox's rows are read from the table.
  if (!isOutbox || table.parts.some(({ identity }) => identity !== "d"))
    findings.push(...wholeRowFindings(table, server));
  const left = table.columns.filter(
    (column) => !copied.includes(column.name) && wanted.columns === undefined,
  );
  if (left.length > 0)
    findings.push(
      advice(
        `PostgreSQL does not replicate the generated columns of ${name}, so its records lack ${left.map((column) => column.name).join(", ")}`,
      ),
    );
  return findings;
}

const INTEGER_OIDS = [20, 23];
const TIMESTAMPTZ_OID = 1184;
const UUID_OID = 2950;
const TOKEN_SQL = "token uuid NOT NULL DEFAULT gen_random_uuid()";
const OUTBOX_NEEDS = ["topic", "value", "error"];

function outboxSql(name: string, role: string): string {
  return `CREATE TABLE ${name} (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  topic text NOT NULL,
  key text,
  value jsonb,
  headers jsonb,
  deliver_at timestamptz,
  error text,
  ${TOKEN_SQL}
);
GRANT SELECT, UPDATE, DELETE ON ${name} TO ${role};`;
}

export interface PublicationPlan {
  readonly findings: Finding[];
  /** What the connector has to run, and may. */
  readonly sql: string | undefined;
}

/** The connector adds tables. It never removes one, because a mistake in the file would then skip changes. */
export function planPublication(
  name: string,
  publication: Publication | undefined,
  wanted: readonly WantedTable[],
  found: ReadonlyMap<string, CatalogTable>,
  server: CatalogServer,
): PublicationPlan {
  const findings: Finding[] = [];
  const tables = [...found.values()];
  const generated =
    server.version >= GENERATED_VERSION ? ", publish_generated_columns = stored" : "";
  const options = `(publish = 'insert, update, delete, truncate', publish_via_partition_root = true${generated})`;
  if (publication?.isOpenEnded)
    findings.push(problem(`the publication ${name} must list single tables`));
  else if (publication?.isComplete === false)
    findings.push(
      problem(
        `the publication ${name} leaves out changes`,
        `ALTER PUBLICATION ${name} SET ${options};`,
      ),
    );
  // A table that seems to have left the file may only be misspelled there.
  const isListSound = wanted.every((each) => found.has(quoteTable(each)));
  for (const listed of isListSound ? (publication?.tables ?? []) : []) {
    const remove = `ALTER PUBLICATION ${name} DROP TABLE ONLY ${quoteTable(listed)};`;
    if (!tables.some(({ oid }) => oid === listed.oid))
      findings.push(
        problem(
          `the file no longer lists ${quoteTable(listed)}. List it again, or give up its changes`,
          remove,
        ),
      );
    else if (listed.isFiltered)
      findings.push(
        problem(
          `the publication ${name} has only some rows or columns of ${quoteTable(listed)}`,
          remove,
        ),
      );
  }
  for (const table of tables) {
    if (tables.some(({ oid }) => table.ancestors.includes(oid)))
      findings.push(
        problem(
          `${quoteTable(table)} is a partition of another table in the file, which gets its changes`,
        ),
      );
  }
  for (const table of tables) {
    const child = table.children.map(quoteTable).find((each) => !found.has(each));
    if (child !== undefined)
      findings.push(
        problem(
          `${child} inherits from ${quoteTable(table)}, whose topic would lack its rows. List it as a table of its own`,
        ),
      );
  }
  // The SQL includes an outbox that an earlier finding creates.
  const missing = wanted
    .filter((each) => each.topic === undefined || found.has(quoteTable(each)))
    .map(quoteTable)
    .filter((table) => !publication?.tables.some((listed) => quoteTable(listed) === table));
  if (missing.length === 0) return { findings, sql: undefined };
  const list = missing.map((table) => `ONLY ${table}`).join(", ");
  const sql =
    publication === undefined
      ? `CREATE PUBLICATION ${name} FOR TABLE ${list} WITH ${options};`
      : `ALTER PUBLICATION ${name} ADD TABLE ${list};`;
  if (
    (publication?.isOwner ?? server.mayCreate) &&
    missing.every((table) => found.get(table)?.isOwner ?? true)
  )
    return { findings, sql };
  // While a table has a problem, publishing it could make its updates fail.
  findings.push(
    problem(
      `${server.user} may not publish the tables. Once they have no other problem, a superuser can, or their owner with the right CREATE on the database`,
      sql,
    ),
  );
  return { findings, sql: undefined };
}
