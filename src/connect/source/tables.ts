/** Routes each change and each row of a snapshot to its table's topic, or to the outbox. */
import type { Client } from "pg";
import { type Context, stopped } from "../connector.ts";
import { quoteTable } from "../postgres/connection.ts";
import { type CatalogServer, TypeNames } from "./catalog.ts";
import { fieldFacts, hasLabels, keptColumns, partFact, UNFINISHED } from "./core/facts.ts";
import type { Column, RowChange, Tuple } from "./core/pgoutput.ts";
import type { WantedTable } from "./format.ts";
import { LaterCatalog } from "./later-catalog.ts";
import { Outbox } from "./outbox.ts";
import { copiedColumns } from "./requirements.ts";
import { keyFormOf, RowShape, type TypedColumn } from "./row-shape.ts";
import type { Snapshot } from "./snapshot.ts";
import type { SourceState } from "./state.ts";
import { factsOf, keyMessage, keyOf, type SourceSettings, type Survey } from "./survey.ts";
import { type Origin, type Pause, TableTopic } from "./table-topic.ts";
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
  /** The transaction that may have changed the columns. */
  readonly xid: number;
}

/** Null for a table whose changes are left to its first snapshot, or that the file does not list. */
type Route = {
  readonly wanted: WantedTable;
  readonly shape: RowShape;
  /** Known from the first update that omits a value. */
  isKept?: (column: string) => boolean;
} | null;

export class Tables implements Disposable {
  readonly writer: Writer;
  readonly #options: TablesOptions;
  readonly #types: TypeNames;
  readonly #catalog: LaterCatalog;
  readonly #topics = new Map<WantedTable, TableTopic>();
  readonly #outbox: Outbox | undefined;
  readonly #columns = new Map<number, readonly TypedColumn[]>();
  readonly #routes = new Map<number, Route>();
  /** The tables with updates that are left to a snapshot. */
  readonly #merged = new Set<WantedTable>();

  constructor(options: TablesOptions) {
    const { client, context, server, settings, state, writer } = options;
    this.#options = options;
    this.writer = writer;
    this.#types = new TypeNames(client);
    this.#catalog = new LaterCatalog(settings, client, context);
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
          system: server.system,
          isReserved,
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

  async describe(oid: number, { columns, partitions, xid }: Description): Promise<void> {
    const { state } = this.#options;
    await this.#catalog.reach(xid);
    this.#columns.set(oid, await this.#types.of(columns));
    this.#routes.delete(oid);
    const wanted = this.#wanted(oid);
    const stored = wanted?.topic && state.get(keyOf(wanted));
    if (!stored || stored.facts.length === 0) return;
    const copied = columns.filter(({ name }) => wanted.columns?.includes(name) ?? true);
    const facts = [
      ...new Set([...stored.facts, ...fieldFacts(copied), ...partitions.map(partFact)]),
    ];
    if (facts.length !== stored.facts.length) state.set(keyOf(wanted), { ...stored, facts });
  }

  /** Returns false if the change omits a large value, and must go to `complete`. */
  change(change: RowChange, origin: Origin): boolean {
    const route = this.#route(change.oid);
    if (route === null) return true;
    const { shape, wanted } = route;
    const topic = this.#topics.get(wanted);
    if (topic !== undefined) return topic.change(shape, change, origin);
    if (change.kind === "insert")
      this.#outbox!.add(change.oid, shape.columns, change.after!, origin.xid);
    return true;
  }

  /** Takes the omitted values from the topic, unless a migration may have changed them without logging that. */
  async complete(change: RowChange, origin: Origin): Promise<void> {
    const { context, state } = this.#options;
    const route = this.#route(change.oid)!;
    const { shape, wanted } = route;
    const topic = this.#topics.get(wanted)!;
    const stored = state.get(keyOf(wanted))!;
    if (await this.#areKept(route, shape.omitted(change.after!), stored.facts)) {
      await topic.keepRows();
      if (topic.change(shape, change, origin, true)) return;
    }
    if (!this.#merged.has(wanted))
      context.log(`updates of ${stored.name} omit large values, and are left to its next snapshot`);
    this.#merged.add(wanted);
    // The update may have changed another large value, so no later one may use the topic's.
    state.set(keyOf(wanted), { ...stored, facts: [] });
  }

  async truncate(oids: readonly number[], origin: Origin, pause: Pause): Promise<void> {
    for (const oid of oids) {
      const wanted = this.#route(oid)?.wanted;
      await (wanted && this.#topics.get(wanted))?.replace(undefined, origin, pause);
    }
  }

  /** Leaves the table's changes to its next snapshot. */
  ignore(wanted: WantedTable): void {
    const { state } = this.#options;
    state.set(keyOf(wanted), { ...state.get(keyOf(wanted))!, key: [], facts: [] });
    this.#routes.clear();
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
    const stored = { ...claim, oid, name: quoteTable(wanted), key, facts: [] };
    const columns = copiedColumns(wanted, table, found.server.version);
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
      for await (const tuples of batches()) {
        for (const tuple of tuples) this.#outbox!.add(table.oid, typed, tuple, null);
        await pause();
      }
    } else {
      // From the first record on, the topic gets every change, also if the snapshot is interrupted.
      const facts = claim.facts.length > 0 ? [...new Set([...claim.facts, UNFINISHED])] : [];
      state.set(keyOf(wanted), { ...stored, facts });
      const shape = new RowShape(typed, { key, format: settings.format });
      await topic.replace(
        { shape, batches, hasLooseKey: table.hasLooseKey },
        { timeMs: Date.now(), lsn: snapshot.lsn, xid: null },
        pause,
      );
    }
    const facts = [...factsOf(settings, wanted, table, found).keys()];
    state.set(keyOf(wanted), { ...stored, facts });
    this.#merged.delete(wanted);
    this.#catalog.forget(wanted);
    this.#routes.clear();
    context.log(`the snapshot of ${shown.table} has read ${shown.rows} rows`);
  }

  [Symbol.dispose](): void {
    for (const topic of this.#topics.values()) topic[Symbol.dispose]();
  }

  async #areKept(route: Route & {}, columns: string[], facts: readonly string[]): Promise<boolean> {
    if (facts.length === 0) return false;
    const judge = async () => keptColumns(facts, await this.#catalog.factsOf(route.wanted));
    route.isKept ??= await judge();
    if (columns.every(route.isKept) && !columns.some((name) => hasLabels(facts, name))) return true;
    // The last look at the catalog may be older than the stored facts.
    this.#catalog.forget(route.wanted);
    route.isKept = await judge();
    return columns.every(route.isKept);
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
      const shape = new RowShape(this.#columns.get(oid)!, {
        key: stored.key,
        only: wanted.columns,
        format: settings.format,
      });
      const keyForm = keyFormOf(shape.columns, stored.key);
      if (keyForm !== stored.keyForm && wanted.topic !== undefined)
        throw stopped(keyMessage(wanted, stored, keyForm));
      route = { wanted, shape };
    }
    this.#routes.set(oid, route);
    return route;
  }
}
