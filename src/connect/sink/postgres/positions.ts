/** The table `ottla_positions`, in the schema of the target tables. Later releases must read it. */
import { type Client, escapeIdentifier, escapeLiteral } from "pg";
import { stopped } from "../../connector.ts";
import { quoteTable, type TableName } from "../../postgres/connection.ts";
import type { Lane, Position } from "../target.ts";
import { creation } from "./table.ts";

const VERSION = 1;

export function positionsName(schema: string): string {
  return quoteTable({ schema, name: "ottla_positions" });
}

/** `target` follows its table through a rename and a dump, and tells it from a later one of that name. */
export function positionsCreation(schema: string): string {
  return `CREATE TABLE ${positionsName(schema)} (connector text, topic text, partition int, version int NOT NULL, target regclass NOT NULL, origin text NOT NULL, next_offset bigint NOT NULL, current_at timestamptz NOT NULL, PRIMARY KEY (connector, topic, partition))`;
}

/** The positions of one topic. */
export class Positions {
  readonly #client: Client;
  readonly #table: TableName;
  readonly #name: string;
  readonly #ofTopic: string;
  readonly #values: string;
  readonly #target: string;

  constructor(client: Client, connector: string, topic: string, table: TableName) {
    this.#client = client;
    this.#table = table;
    this.#name = positionsName(table.schema);
    this.#values = `${escapeLiteral(connector)}, ${escapeLiteral(topic)}`;
    this.#ofTopic = `(connector, topic) = (${this.#values})`;
    this.#target = `to_regclass(${escapeLiteral(quoteTable(table))})`;
  }

  /** Creates what is missing. A table that has replaced the earlier one gets the topic from its start. */
  async prepare(): Promise<void> {
    const { schema } = this.#table;
    const table = quoteTable(this.#table);
    const has = async (query: string) => (await this.#client.query(query)).rowCount! > 0;
    const lock = `SELECT pg_advisory_xact_lock(hashtext(${escapeLiteral(this.#name)}))`;
    await this.#client.query(`BEGIN; ${lock}`);
    for (const [found, create] of [
      [
        `to_regnamespace(${escapeLiteral(escapeIdentifier(schema))})`,
        `CREATE SCHEMA ${escapeIdentifier(schema)}`,
      ],
      [`to_regclass(${escapeLiteral(this.#name)})`, positionsCreation(schema)],
      [this.#target, creation(this.#table)],
    ] as const) {
      if (await has(`SELECT WHERE ${found} IS NULL`)) await this.#client.query(create);
    }
    const mine = `FROM ${this.#name} WHERE ${this.#ofTopic}`;
    if (await has(`SELECT ${mine} AND version > ${VERSION}`))
      throw stopped(`${this.#name} has positions of a later release of Ottla; run that release`);
    const foreign = `${mine} AND target <> ${this.#target}`;
    if ((await has(`DELETE ${foreign}`)) && (await has(`SELECT FROM ${table} LIMIT 1`)))
      throw stopped(
        `${table} is not the table that the topic was written to, and it has rows. Empty it to get the whole topic. If it is a complete copy, run:\n    UPDATE ${this.#name} SET target = ${this.#target} WHERE ${this.#ofTopic};`,
      );
    await this.#client.query("COMMIT");
  }

  /** It waits for a transaction of the last owner that is still committing. */
  async load({ currentMs, offset, origin, partition }: Lane): Promise<Position> {
    const { rows } = await this.#client.query(
      `INSERT INTO ${this.#name} AS stored VALUES (${this.#values}, $1, ${VERSION}, ${this.#target}, $2, $3, $4)
       ON CONFLICT (connector, topic, partition) DO UPDATE SET origin = stored.origin RETURNING origin, next_offset, current_at`,
      [partition, origin, offset, new Date(currentMs)],
    );
    const [row] = rows;
    return { origin: row.origin, offset: Number(row.next_offset), currentMs: +row.current_at };
  }

  /** Throws unless each lane is still where this copy left it. Without `ends`, it changes nothing. */
  async advance(lanes: readonly Lane[], ends?: readonly number[]): Promise<void> {
    const rows = lanes.map(
      ({ currentMs, offset, partition }, at) =>
        `(${partition}, ${offset}, ${ends?.[at] ?? 0}, ${currentMs / 1_000})`,
    );
    const given = `(VALUES ${rows}) AS given (number, expected, next, seconds)`;
    const where = `WHERE ${this.#ofTopic} AND (partition, next_offset, origin, target) = (number, expected, $1, ${this.#target})`;
    const start = ends
      ? `UPDATE ${this.#name} SET next_offset = next, current_at = to_timestamp(seconds) FROM`
      : `SELECT FROM ${this.#name},`;
    const { rowCount } = await this.#client.query(`${start} ${given} ${where}`, [lanes[0]!.origin]);
    if (rowCount !== lanes.length)
      throw new Error(`the table or the stored position of ${lanes[0]!.topic} has changed`);
  }

  deletion(partition?: number): string {
    const only = partition === undefined ? "" : ` AND partition = ${partition}`;
    return `DELETE FROM ${this.#name} WHERE ${this.#ofTopic}${only};`;
  }
}
