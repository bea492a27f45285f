/**
 * Only with the replica identity FULL does an update have the large values that it leaves unchanged.
 * The connector does not set it, because that locks the table.
 */
import { escapeIdentifier } from "pg";
import { advice, type Finding, problem } from "../connector.ts";
import { quoteTable } from "../postgres/connection.ts";
import { type CatalogServer, type CatalogTable, GENERATED_VERSION, GUARD } from "./catalog.ts";

/**
 * It looks only at the statement's own tables, because each of its ALTER TABLEs fires it again. It refuses only
 * a column that the transaction has made, so that an older one can still be dropped.
 */
export const GUARD_SQL = `CREATE OR REPLACE FUNCTION ${GUARD}() RETURNS event_trigger LANGUAGE plpgsql AS $$
DECLARE part regclass; added name;
BEGIN
  FOR part IN SELECT DISTINCT child.oid FROM pg_event_trigger_ddl_commands()
    JOIN pg_inherits ON objid IN (inhrelid, inhparent)
    JOIN pg_class child ON child.oid = inhrelid JOIN pg_class parent ON parent.oid = inhparent
    WHERE child.relispartition AND child.relkind IN ('r', 'p') AND child.relreplident <> 'f' AND parent.relreplident = 'f'
  LOOP EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', part); END LOOP;
  FOR part, added IN WITH RECURSIVE changed (oid) AS (
      SELECT objid FROM pg_event_trigger_ddl_commands() UNION SELECT inhrelid FROM pg_inherits JOIN changed ON inhparent = oid)
    SELECT oid, attname FROM changed JOIN pg_class USING (oid) JOIN pg_attribute a ON attrelid = oid
    WHERE relreplident = 'f' AND attgenerated <> '' AND NOT attisdropped AND age(a.xmin) <= 0
      AND current_setting('server_version_num')::int >= ${GENERATED_VERSION}0000
  LOOP IF EXISTS (SELECT FROM pg_publication JOIN pg_publication_tables USING (pubname)
      JOIN pg_namespace n ON nspname = schemaname JOIN pg_class c ON relnamespace = n.oid AND relname = tablename
      WHERE (c.oid = part OR c.oid IN (SELECT pg_partition_ancestors(part)))
        AND (pubupdate OR pubdelete) AND added <> ALL (attnames)) THEN
    RAISE 'this would block the updates of %; write STORED, and give its publications publish_generated_columns = stored', part;
  END IF; END LOOP;
END $$;
DROP EVENT TRIGGER IF EXISTS ${GUARD};
CREATE EVENT TRIGGER ${GUARD} ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA', 'CREATE TABLE', 'ALTER TABLE') EXECUTE FUNCTION ${GUARD}();
ALTER EVENT TRIGGER ${GUARD} ENABLE ALWAYS;`;

export function wholeRowFindings(table: CatalogTable, { version }: CatalogServer): Finding[] {
  const name = quoteTable(table);
  const virtual = table.columns.flatMap((each) =>
    each.generated === "v" ? escapeIdentifier(each.name) : [],
  );
  const [partial] = table.partialPublications;
  const conflict = `PostgreSQL refuses the updates of ${name} while it has both REPLICA IDENTITY FULL, which the connector needs, and`;
  if (virtual.length > 0)
    return [
      problem(`${conflict} a virtual column. Drop ${virtual.join(", ")}, and add each as STORED`),
    ];
  if (partial !== undefined)
    return [
      problem(
        `${conflict} the publication ${partial}, which leaves out columns. Let it publish all, also generated ones`,
      ),
    ];
  const findings: Finding[] = [];
  const sql = table.parts
    .filter(({ identity }) => identity !== "f")
    .map((part) => `ALTER TABLE ${quoteTable(part)} REPLICA IDENTITY FULL;`);
  if (sql.length > 0)
    findings.push(
      problem(
        `PostgreSQL does not log whole rows of ${name}, so changes of large rows can be lost`,
        sql.join("\n"),
      ),
    );
  if (version < GENERATED_VERSION && table.columns.some(({ generated }) => generated !== ""))
    findings.push(
      advice(
        `run "ottla connect drop" before you upgrade to PostgreSQL ${GENERATED_VERSION}, which refuses the updates of ${name} while its generated columns are not published`,
      ),
    );
  return findings;
}

/** Only the database can prevent these: by the time the connector sees such a migration, the harm is done. */
export function guardFindings(
  tables: readonly CatalogTable[],
  { hasGuard, version }: CatalogServer,
): Finding[] {
  const risks = [
    ...(tables.some(({ kind }) => kind === "p")
      ? ["a new partition does not inherit REPLICA IDENTITY FULL, so its updates could be lost"]
      : []),
    ...(tables.length > 0 && version >= GENERATED_VERSION
      ? ["a new generated column can block the updates of a table with REPLICA IDENTITY FULL"]
      : []),
  ];
  if (hasGuard || risks.length === 0) return [];
  return [
    problem(
      `${risks.join("; ")}. An event trigger prevents that. If nobody may create one, accept the risk with "eventTrigger: false"`,
      GUARD_SQL,
    ),
  ];
}
