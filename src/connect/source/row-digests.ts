/** The digest of the newest row of each key of a topic, in a temporary file, so that no table is too large for memory. */
import { hash } from "node:crypto";
import { DatabaseSync, type StatementSync } from "node:sqlite";

/** The headers count, because a new type can leave the JSON as it is, and a sink must still get the row. */
export function digest(
  row: string,
  headers: readonly { readonly value: Buffer | string | null }[],
): string {
  return hash("sha256", `${row}${headers.map(({ value }) => value)}`, "base64");
}

export class RowDigests implements Disposable {
  /** SQLite unlinks the file at once, so a killed process leaves nothing behind. */
  readonly #database = new DatabaseSync("");
  readonly #get: StatementSync;
  readonly #set: StatementSync;
  readonly #take: StatementSync;
  readonly #first: StatementSync;

  constructor() {
    const database = this.#database;
    database.exec(`PRAGMA journal_mode = OFF; PRAGMA cache_size = -8192;
      CREATE TABLE rows (key TEXT PRIMARY KEY, digest TEXT) WITHOUT ROWID; BEGIN`);
    this.#get = database.prepare("SELECT digest FROM rows WHERE key = ?");
    this.#set = database.prepare("INSERT OR REPLACE INTO rows VALUES (?, ?)");
    this.#take = database.prepare("DELETE FROM rows WHERE key = ?");
    this.#first = database.prepare("SELECT key FROM rows WHERE key > ? ORDER BY key LIMIT 5000");
  }

  get(key: string): string | undefined {
    return this.#get.get(key)?.["digest"] as string | undefined;
  }

  set(key: string, digest: string | undefined): void {
    if (digest === undefined) this.#take.run(key);
    else this.#set.run(key, digest);
  }

  /** The keys, in pages. */
  *pages(): Generator<string[]> {
    for (let last = ""; ;) {
      const keys = this.#first.all(last).map(({ key }) => key as string);
      if (keys.length === 0) return;
      last = keys.at(-1)!;
      yield keys;
    }
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }
}
