/** A view of the database that has exactly the transactions that committed before `lsn`. */
import { randomBytes } from "node:crypto";
import { type Client, escapeIdentifier, escapeLiteral } from "pg";
import { quoteTable, type TableName } from "../postgres/connection.ts";
import { type CatalogTable, readTables } from "./catalog.ts";
import { CopyReader } from "./copy-reader.ts";
import { type Column, decodeCopyRow, parseLsn, type Tuple } from "./core/pgoutput.ts";

export class Snapshot {
  readonly lsn: number;
  readonly #client: Client;

  private constructor(client: Client, lsn: number) {
    this.#client = client;
    this.lsn = lsn;
  }

  /** Waits for the transactions that are open. The slot ends with the replication connection `client`. */
  static async open(client: Client, slot: string): Promise<Snapshot> {
    await client.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ");
    const name = `${slot}_${randomBytes(4).toString("hex")}`;
    const { rows } = await client.query(
      `CREATE_REPLICATION_SLOT ${name} TEMPORARY LOGICAL pgoutput (SNAPSHOT 'use')`,
    );
    await client.query("SAVEPOINT unlocked");
    return new Snapshot(client, parseLsn(rows[0].consistent_point));
  }

  /**
   * Locks the table in place of the one before, and describes it as the snapshot sees it. Undefined if
   * it has been rewritten or replaced since, because an older snapshot then sees no rows in it.
   */
  async lock(name: TableName): Promise<CatalogTable | undefined> {
    const client = this.#client;
    await client.query(`ROLLBACK TO unlocked; LOCK TABLE ${quoteTable(name)} IN ACCESS SHARE MODE`);
    const table = (await readTables(client, [name])).get(quoteTable(name));
    if (table === undefined) return undefined;
    // These functions read the newest catalog, while the query reads the snapshot's.
    const { rows } = await client.query(`
      SELECT FROM pg_class WHERE oid IN (${table.parts.map(({ oid }) => oid)}) AND (
        relkind = 'r' AND relfilenode IS DISTINCT FROM pg_relation_filenode(oid)
        OR oid = ${table.oid} AND oid <> ${escapeLiteral(quoteTable(name))}::regclass)`);
    return rows.length === 0 ? table : undefined;
  }

  async *rows(
    table: CatalogTable,
    columns: readonly Column[],
    order = "",
  ): AsyncGenerator<Tuple[]> {
    const names = columns.map(({ name }) => escapeIdentifier(name));
    const from = `${table.kind === "p" ? "" : "ONLY "}${quoteTable(table)}`;
    const reader = new CopyReader(
      this.#client,
      `COPY (SELECT ${names} FROM ${from} ${order}) TO STDOUT`,
      decodeCopyRow,
    );
    for (let tuples = await reader.take(); tuples.length > 0; tuples = await reader.take())
      yield tuples;
  }
}
