/** Routes each change and each row of a snapshot to its table's topic, or to the outbox. */
import { type Client, escapeIdentifier } from "pg";
import { type Context, stopped } from "../connector.ts";
import { quoteTable } from "../postgres/connection.ts";
import { type CatalogServer, isAnyNew, layoutOf, oidOf, readLayout, TypeNames } from "./catalog.ts";
import { fieldFacts, partFact, type TableState } from "./core/facts.ts";
import { type Layout, type Listed, listedNames } from "./core/listed-columns.ts";
import type { Column, RowChange, Tuple } from "./core/pgoutput.ts";
import type { WantedTable } from "./format.ts";
import { Outbox } from "./outbox.ts";
import { copiedColumns } from "./requirements.ts";
import { keyFormOf, RowShape, type TypedColumn } from "./row-shape.ts";
import type { Snapshot } from "./snapshot.ts";
import type { SourceState } from "./state.ts";
import { factsOf, keyMessage, keyOf, type SourceSettings, type Survey } from "./survey.ts";
import { type Origin, type Pause, TableTopic } from "./table-topic.ts";
import { Visibility } from "./visibility.ts";
import type { Writer } from "./writer.ts";

export interface TablesOptions {
  readonly settings: SourceSettings;
  readonly context: Context;
  readonly client: Client;
  readonly server: CatalogServer;
  readonly state: SourceState;
  readonly writer: Writer;
}

/** What the stream has said of a table since its last change. */
export interface Description {
  readonly columns: readonly Column[];
  readonly partitions: number[];
  /** Whether the table and those partitions do. */
  logsWholeRows: boolean;
  /** The transaction that may have changed the columns. */
  readonly xid: number;
}

/** Null for a table whose changes are left to its first snapshot, or that the file does not list. */
type Route = { readonly wanted: WantedTable; readonly shape: RowShape } | null;

interface Described {
  readonly columns: readonly TypedColumn[];
  /** The table's columns in the catalog, no earlier than the description. */
  readonly now: Layout;
  /** Whether the table that the file names is another one by now, or none. */
  readonly isReplaced: boolean;
}

export class Tables {
  readonly writer: Writer;
  /** Which changes this attempt has skipped, or written without a column. No snapshot brings those back. */
  readonly warnings: Set<string> = new Set();
  readonly #options: TablesOptions;
  readonly #types: TypeNames;
  readonly #visibility: Visibility;
  readonly #topics = new Map<WantedTable, TableTopic>();
  readonly #outbox: Outbox | undefined;
  readonly #described = new Map<number, Described>();
  readonly #routes = new Map<number, Route>();
  /** The tables that have lacked the replica identity FULL since their last snapshot. */
  readonly #partlyLogged = new Set<WantedTable>();

  constructor(options: TablesOptions) {
    const { client, context, server, settings, state, writer } = options;
    this.#options = options;
    this.writer = writer;
    this.#types = new TypeNames(client);
    this.#visibility = new Visibility(client);
    const { format, name, tables } = settings;
    const isReserved = (topic: string): boolean =>
      /^connect\..+\.(?:state|status|dead-letters)$/.test(topic) ||
      tables.some((each) => each.topic === topic);
    for (const wanted of tables) {
      if (wanted.topic === undefined) {
        const table = quoteTable(wanted);
        this.#outbox = new Outbox({
          context,
          client,
          writer,
          state,
          table,
          isReserved,
          warn: (text) => this.#warn(text),
        });
      } else {
        const topicOptions = {
          context,
          writer,
          format,
          connector: name,
          database: server.database,
        };
        this.#topics.set(wanted, new TableTopic(wanted, wanted.topic, topicOptions));
      }
    }
  }

  get hasRecords(): boolean {
    return this.writer.bytes > 0 || this.#outbox?.hasRows === true;
  }

  async start(): Promise<void> {
    await this.#outbox?.clean();
  }

  async commit(): Promise<void> {
    await (this.#outbox?.hasRows ? this.#outbox : this.writer).commit();
  }

  has(oid: number): boolean {
    return this.#wanted(oid) !== undefined;
  }

  async describe(oid: number, description: Description): Promise<void> {
    const { columns, logsWholeRows, partitions, xid } = description;
    const { client, server, state } = this.#options;
    const wanted = this.#wanted(oid);
    await this.#visibility.reach(xid);
    const now = await readLayout(client, oid, server.version);
    const isReplaced = wanted === undefined || (await oidOf(client, wanted)) !== oid;
    this.#described.set(oid, { columns: await this.#types.of(columns), now, isReplaced });
    this.#routes.delete(oid);
    if (wanted?.topic === undefined) return;
    if (!logsWholeRows) this.#partlyLogged.add(wanted);
    // TRUNCATE keeps the file of a partition that its own transaction has created, so no fact shows it.
    if (!logsWholeRows || (partitions.length > 0 && (await isAnyNew(client, partitions, xid))))
      this.#askForSnapshot(wanted);
    const stored = state.get(keyOf(wanted))!;
    if (stored.facts.length === 0) return;
    const only = this.#route(oid)?.shape.names;
    const copied = columns.filter(({ name }) => only?.includes(name));
    const facts = [
      ...new Set([...stored.facts, ...fieldFacts(copied), ...partitions.map(partFact)]),
    ];
    if (facts.length !== stored.facts.length) state.set(keyOf(wanted), { ...stored, facts });
  }

  change(change: RowChange, origin: Origin): void {
    const route = this.#route(change.oid);
    if (route === null) return;
    const { shape, wanted } = route;
    const topic = this.#topics.get(wanted);
    if (topic === undefined) {
      if (change.after === undefined) return;
      const version = { columns: shape.columns, tuple: change.after };
      // An update leaves out large values, so only a snapshot can read many such rows in bounded parts.
      if (change.kind === "update" && this.#outbox!.isRevived(version))
        this.#askForSnapshot(wanted);
      else this.#outbox!.add(version, origin.xid);
    } else if (!topic.change(shape, change, origin, !this.#partlyLogged.has(wanted))) {
      this.#skip(wanted);
    }
  }

  async truncate(oids: readonly number[], origin: Origin, pause: Pause): Promise<void> {
    for (const oid of oids) {
      const wanted = this.#route(oid)?.wanted;
      await (wanted && this.#topics.get(wanted))?.replace(undefined, origin, pause);
    }
  }

  /** The topics must have exactly the changes before the snapshot. A table that has been replaced since is left for the next one. */
  async copy(wanted: WantedTable, snapshot: Snapshot, found: Survey, pause: Pause): Promise<void> {
    const { context, settings, state } = this.#options;
    const claim = state.get(keyOf(wanted))!;
    const surveyed = found.tables.get(quoteTable(wanted))!;
    const table = await snapshot.lock(wanted);
    if (table === undefined || table.oid !== surveyed.oid || table.keyForm !== claim.keyForm)
      return;
    const { key, oid } = table;
    const columns = copiedColumns(wanted, table, found.server.version);
    // A migration has renamed or dropped one since the survey, and the next survey stops at that.
    if (wanted.columns?.some((name) => columns.every((each) => each.name !== name))) return;
    const copied = { layout: layoutOf(table, found.server.version), names: wanted.columns };
    const stored = { ...claim, oid, name: quoteTable(wanted), key, facts: [], copied };
    const typed = await this.#types.of(columns);
    const leaves = table.parts.filter(({ kind }) => kind === "r");
    const estimate = leaves.reduce((sum, { estimatedRows }) => sum + estimatedRows, 0);
    const shown = {
      table: `${wanted.schema}.${wanted.name}`,
      rows: 0,
      estimatedRows: estimate > 0 ? estimate : null,
    };
    context.progress.snapshot = shown;
    const topic = this.#topics.get(wanted);
    async function* batches(): AsyncGenerator<Tuple[]> {
      shown.rows = 0;
      for await (const tuples of snapshot.rows(table!, columns, topic ? "" : "ORDER BY id")) {
        yield tuples;
        shown.rows += tuples.length;
      }
    }
    if (topic === undefined) {
      await this.#outbox!.awaitOpenTransactions();
      for await (const tuples of batches()) {
        for (const tuple of tuples) this.#outbox!.add({ columns: typed, tuple }, null);
        await pause();
      }
    } else {
      // From the first record on, the topic gets every change, also if the snapshot is interrupted.
      state.set(keyOf(wanted), stored);
      const shape = new RowShape(typed, { key, format: settings.format });
      await topic.replace(
        { shape, batches, hasLooseKey: table.hasLooseKey },
        { timeMs: Date.now(), lsn: snapshot.lsn, xid: null },
        pause,
      );
    }
    const facts = [...factsOf(settings, wanted, table, found).keys()];
    state.set(keyOf(wanted), { ...stored, facts });
    this.#partlyLogged.delete(wanted);
    this.#routes.clear();
    context.log(`the snapshot of ${shown.table} has read ${shown.rows} rows`);
  }

  /** A value from anywhere else could make a row that never existed. */
  #skip(wanted: WantedTable): void {
    const { state } = this.#options;
    if (state.get(keyOf(wanted))!.facts.length > 0) this.#askForSnapshot(wanted);
    this.#warn(
      `changes of ${quoteTable(wanted)} were skipped: PostgreSQL logged them without REPLICA IDENTITY FULL, so they lack values. A snapshot writes those rows as they are now`,
    );
  }

  #warn(text: string): void {
    const { progress } = this.#options.context;
    this.warnings.add(text);
    if (progress.warnings.length === 0) progress.warnings = [...this.warnings];
  }

  #askForSnapshot(wanted: WantedTable): void {
    const { state } = this.#options;
    state.set(keyOf(wanted), { ...state.get(keyOf(wanted))!, facts: [] });
  }

  #wanted(oid: number): WantedTable | undefined {
    const { settings, state } = this.#options;
    return settings.tables.find((each) => state.get(keyOf(each))?.oid === oid);
  }

  /** By the stored oid, so that a backlog finds its table under an older name. */
  #route(oid: number): Route {
    let route = this.#routes.get(oid);
    if (route !== undefined) return route;
    const { settings, state } = this.#options;
    route = null;
    for (const wanted of settings.tables) {
      const stored = state.get(keyOf(wanted));
      if (stored?.oid !== oid || stored.key.length === 0) continue;
      const { columns } = this.#described.get(oid)!;
      const keyForm = keyFormOf(columns, stored.key);
      if (keyForm !== stored.keyForm && wanted.topic !== undefined)
        throw stopped(keyMessage(wanted, stored, keyForm));
      const listed = copiedNames(wanted, stored, this.#described.get(oid)!);
      if (listed.lacking.length > 0)
        this.#warn(
          `changes of ${stored.name} before its new snapshot lack ${listed.lacking.map(escapeIdentifier).join(", ")}`,
        );
      const only = listed.names;
      const shape = new RowShape(columns, { key: stored.key, only, format: settings.format });
      route = { wanted, shape };
    }
    this.#routes.set(oid, route);
    return route;
  }
}

/** Throws where the changes would lose a column, and an edit of the file decides what happens to it. */
function copiedNames(
  { columns: file }: WantedTable,
  { copied = { layout: [] }, name: table }: TableState,
  { columns, isReplaced, now }: Described,
): Listed {
  const described = columns.map(({ name }) => name);
  const found = listedNames(described, { copied, file, now });
  const missing = found.lacking.find((name) => now.every((each) => each?.name !== name));
  if (missing !== undefined && !isReplaced)
    throw stopped(
      `${table} no longer has the column ${escapeIdentifier(missing)}. In columns, give its new name, or remove it`,
    );
  if (found.doubtful.length > 0)
    throw stopped(
      `unread changes of ${table} have the columns (${described.join(", ")}), and several migrations leave open which of them is now ${found.doubtful.map(escapeIdentifier).join(", ")}. Leave that out of columns until the connector has caught up`,
    );
  return found;
}
