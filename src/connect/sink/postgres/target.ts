/** Writes each chunk in one transaction, together with its positions. */
import { addAbortListener } from "node:events";
import { type Client, DatabaseError } from "pg";
import { type Context, stopped } from "../../connector.ts";
import { connect, type Database, quoteTable, type TableName } from "../../postgres/connection.ts";
import { Refusal, type Types } from "../core/json-values.ts";
import type { Chunk, Entry, Lane, Position, Target } from "../target.ts";
import { Positions } from "./positions.ts";
import { type Writing, writeRows } from "./rows.ts";
import { narrow, readTable, type Table } from "./table.ts";

/** Bad data, a constraint, a limit, a trigger's exception, and a field named like a system column. */
const OF_RECORD = /^(?:2[123]|44|54|P0|42701)/;
/** The statement does not suit the table. All other errors, such as a table that has gone, are retried. */
const OF_TABLE = /^(?:0A|2B|42(?!P01)|55000)/;
/** A copy that hangs in a transaction blocks the next owner of its partitions for this long. */
const SESSION =
  "SET idle_in_transaction_session_timeout = '30s'; SET default_transaction_isolation = 'read committed'";
const WATCH_MS = 15_000;
/** Narrowing reads the whole table, so it takes at most about this share of the time. */
const NARROWING_SHARE = 0.1;
const NARROWING_PAUSE_MS = 1_000;

export interface Mapping extends Writing {
  readonly topic: string;
  readonly table: TableName;
}

interface Destination extends Mapping {
  readonly positions: Positions;
  readonly lanes: Lane[];
  /** The header of the newest record. */
  newest?: { readonly types: Types; readonly timestamp: number };
  /** The columns that are wider than that header says, and its types for them. */
  wide: (readonly [string, string])[];
}

export class PostgresTarget implements Target {
  readonly chunkBytes: number = 8 * 2 ** 20;
  readonly waitMs = 0;
  readonly #client: Client;
  readonly #destinations = new Map<string, Destination>();
  #narrowAtMs = 0;

  static async open(
    { signal }: Context,
    name: string,
    database: Database,
    mappings: readonly Mapping[],
  ): Promise<PostgresTarget> {
    const client = await connect(database, { name, signal, isPipelined: true });
    await watch(client, () => connect(database, { name, signal }), signal);
    await client.query(SESSION);
    const target = new PostgresTarget(client);
    for (const mapping of mappings) {
      const positions = new Positions(client, name, mapping.topic, mapping.table);
      await positions.prepare();
      target.#destinations.set(mapping.topic, { ...mapping, positions, lanes: [], wide: [] });
    }
    return target;
  }

  private constructor(client: Client) {
    this.#client = client;
  }

  async load(lanes: readonly Lane[]): Promise<Position[]> {
    const stored: Position[] = [];
    for (const lane of lanes) {
      const destination = this.#destinations.get(lane.topic)!;
      destination.lanes.push(lane);
      stored.push(await destination.positions.load(lane));
    }
    return stored;
  }

  howToForget({ partition, topic }: Lane, scope: "topic" | "partition"): string {
    const { positions, table } = this.#destinations.get(topic)!;
    // The log may have these rows again, or lack their tombstones.
    if (scope === "topic")
      return `move or delete its rows in ${quoteTable(table)}, and run:\n    ${positions.deletion()}`;
    return `run:\n    ${positions.deletion(partition)}`;
  }

  async write(chunk: Chunk, settle: () => Promise<void>): Promise<void> {
    if (chunk.size === 0) {
      // This notices a restored database or a dropped table while no record arrives.
      for (const { lanes, positions } of this.#destinations.values())
        await positions.advance(lanes);
    } else {
      await this.#client.query("BEGIN; SET CONSTRAINTS ALL IMMEDIATE");
      const byTopic = Map.groupBy(chunk.keys(), ({ topic }) => topic);
      // Copies take their locks in the same order.
      for (const [topic, destination] of this.#destinations) {
        const lanes = byTopic.get(topic);
        if (lanes !== undefined) await this.#writeTopic(destination, lanes, chunk);
      }
      await settle();
      await this.#client.query("COMMIT");
      for (const [lane, { end }] of chunk) lane.offset = end;
    }
    await this.#narrow();
  }

  async #writeTopic(destination: Destination, lanes: readonly Lane[], chunk: Chunk): Promise<void> {
    const name = quoteTable(destination.table);
    const parts = lanes.map((lane) => chunk.get(lane)!);
    const ends = parts.map(({ end }) => end);
    const [, , found] = await Promise.all([
      // The lock keeps the table as it is read here.
      this.#client.query(`LOCK TABLE ${name} IN ROW EXCLUSIVE MODE`),
      destination.positions.advance(lanes, ends),
      readTable(this.#client, name),
    ]);
    const entries = parts.flatMap((part) => part.entries).filter(({ refusal }) => !refusal);
    if (entries.length === 0) return;
    const table = await this.#apply(destination, found!, entries);
    if (!table.isOwn || destination.mode === "append") return;
    for (const { raw, refusal, types } of entries) {
      if (types && !refusal && raw.timestamp >= (destination.newest?.timestamp ?? -1))
        destination.newest = { types, timestamp: raw.timestamp };
    }
    destination.wide = table.columns.flatMap(({ name: column, type }) => {
      const wanted = destination.newest?.types.get(column) ?? type;
      return wanted === type ? [] : [[column, wanted] as const];
    });
  }

  /** One bad record fails its whole statement, so the records are halved until it is alone. */
  async #apply(destination: Destination, table: Table, entries: readonly Entry[]): Promise<Table> {
    await this.#client.query("SAVEPOINT part");
    try {
      const after = await writeRows(this.#client, table, destination, entries);
      await this.#client.query("RELEASE part");
      return after;
    } catch (thrown) {
      const { code = "", detail, message } = thrown as DatabaseError;
      const state = thrown instanceof DatabaseError ? code : "";
      const said = detail === undefined ? message : `${message} (${detail})`;
      if (/used by a view/.test(said) && state === "0A000")
        throw stopped(
          `a column of ${table.name} needs another type: ${said}. Drop the view, start the sink, and create the view again`,
        );
      if (OF_RECORD.test(state) || thrown instanceof Refusal)
        await this.#client.query("ROLLBACK TO part; RELEASE part");
      else throw OF_TABLE.test(state) ? stopped(`cannot write to ${table.name}: ${said}`) : thrown;
      if (entries.length === 1) {
        entries[0]!.refusal = new Refusal(said);
        return table;
      }
    }
    const half = entries.length >> 1;
    const between = await this.#apply(destination, table, entries.slice(0, half));
    return await this.#apply(destination, between, entries.slice(half));
  }

  /** After a change of type, the source rewrites the rows, and then the column can take the new type. */
  async #narrow(): Promise<void> {
    const startMs = performance.now();
    if (startMs < this.#narrowAtMs) return;
    for (const { table, wide } of this.#destinations.values()) {
      for (const [column, type] of wide.splice(0)) {
        await narrow(this.#client, quoteTable(table), column, type);
        const pauseMs = (performance.now() - startMs) / NARROWING_SHARE;
        this.#narrowAtMs = performance.now() + Math.max(pauseMs, NARROWING_PAUSE_MS);
      }
    }
  }
}

/**
 * A statement may wait for a lock or rewrite a table, so it has no deadline. To tell that from a host
 * that has vanished, a second connection asks whether a session that has gone silent is at work.
 */
async function watch(
  client: Client,
  again: () => Promise<Client>,
  signal: AbortSignal,
): Promise<void> {
  const { pid } = (await client.query("SELECT pg_backend_pid() AS pid")).rows[0];
  let isSilent = false;
  client.on("drain", () => {
    isSilent = false;
  });
  const ask = async (): Promise<void> => {
    const other = await again();
    const query = "SELECT FROM pg_stat_activity WHERE pid = $1 AND state <> 'idle'";
    const { rowCount } = await other.query(query, [pid]).finally(() => other.end());
    if (rowCount === 0) throw new Error("the connection to PostgreSQL has gone silent");
  };
  const timer = setInterval(() => {
    if (isSilent) ask().catch((error: Error) => client.connection.stream.destroy(error));
    isSilent = true;
  }, WATCH_MS);
  addAbortListener(signal, () => clearInterval(timer));
}
