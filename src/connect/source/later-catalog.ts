/** Reads the catalog no earlier than a transaction of the stream, and once for all transactions before that. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "pg";
import type { Context } from "../connector.ts";
import { quoteTable } from "../postgres/connection.ts";
import type { Facts } from "./core/facts.ts";
import type { WantedTable } from "./format.ts";
import { factsOf, type SourceSettings, survey } from "./survey.ts";

export class LaterCatalog {
  readonly #settings: SourceSettings;
  readonly #client: Client;
  readonly #context: Context;
  readonly #facts = new Map<WantedTable, Facts>();
  #sees: (xid: number) => boolean = () => false;

  constructor(settings: SourceSettings, client: Client, context: Context) {
    this.#settings = settings;
    this.#client = client;
    this.#context = context;
  }

  /** The stream has a commit a moment before other sessions see it, or until a synchronous standby has it. */
  async reach(xid: number): Promise<void> {
    for (let waitMs = 0; !this.#sees(xid); waitMs = 10) {
      if (waitMs > 0) await sleep(waitMs);
      const { rows } = await this.#client.query("SELECT pg_current_snapshot()::text AS xids");
      // The stream has only the low 32 bits of an id.
      const [, next, ...open] = (rows[0].xids as string)
        .match(/\d+/g)!
        .map((each) => Number(BigInt.asUintN(32, BigInt(each))));
      this.#sees = (id) => ((id - next!) | 0) < 0 && !open.includes(id);
      this.#facts.clear();
    }
  }

  /** None if the table has gone. */
  async factsOf(wanted: WantedTable): Promise<Facts> {
    if (!this.#facts.has(wanted)) {
      const only = { ...this.#settings, tables: [wanted] };
      const found = await survey(only, this.#client, this.#context, { takesNoLock: true });
      const table = found.tables.get(quoteTable(wanted));
      this.#facts.set(wanted, table ? factsOf(only, wanted, table, found) : new Map());
    }
    return this.#facts.get(wanted)!;
  }

  forget(wanted: WantedTable): void {
    this.#facts.delete(wanted);
  }
}
