/** The stream has a commit a moment before other sessions see it, or until a synchronous standby has it. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "pg";

export class Visibility {
  readonly #client: Client;
  #sees: (xid: number) => boolean = () => false;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Resolves once the client's queries see the transaction, and so the types that it has created. */
  async reach(xid: number): Promise<void> {
    for (let waitMs = 0; !this.#sees(xid); waitMs = 10) {
      if (waitMs > 0) await sleep(waitMs);
      const { rows } = await this.#client.query("SELECT pg_current_snapshot()::text AS xids");
      // The stream has only the low 32 bits of an id.
      const [, next, ...open] = (rows[0].xids as string)
        .match(/\d+/g)!
        .map((each) => Number(BigInt.asUintN(32, BigInt(each))));
      this.#sees = (id) => ((id - next!) | 0) < 0 && !open.includes(id);
    }
  }
}
