/**
 * The position of one partition, kept in the object store. Later releases must read it.
 *
 * A file is named after the first offset of its range, so writing a range twice is harmless, but all
 * copies must agree on where it ends. A store has no compare-and-set and a put may arrive late, so they
 * agree as in Paxos, with objects that never change. A new owner puts a claim with a higher epoch, and then
 * takes over the newest entry. An owner puts each range as an entry, and writes the files only if it then
 * lists no higher epoch. So every later owner knows of each range that may have files.
 */
import type { ObjectStore } from "../../../ports/object-store.ts";
import { stopped } from "../../connector.ts";
import { parsedOrNull } from "../core/json-values.ts";
import type { Position } from "../target.ts";

const VERSION = 1;
/** The epoch, the owner, and the number of the entry. Number 0 is the claim. */
const NAME = /\/(\d{10})-[\w-]+-(\d{15})$/;

export interface JournalEntry extends Position {
  readonly format: string;
  /** Each typed field, and the family of its type in the first file that had it. */
  readonly families: readonly (readonly [string, string])[];
  /** The end of the range that starts at `offset`, if its files may be incomplete. */
  readonly planned?: number;
}

export class Journal {
  readonly #store: ObjectStore;
  readonly #folder: string;
  #prefix = "";
  #count = 0;

  constructor(store: ObjectStore, folder: string) {
    this.#store = store;
    this.#folder = folder;
  }

  /** Fences the earlier owners, and returns their newest entry. `owner` is unique to this call. */
  async claim(owner: string): Promise<JournalEntry | undefined> {
    const epoch = Number(NAME.exec((await this.#list()).at(-1) ?? "")?.[1] ?? 0) + 1;
    this.#prefix = `${this.#folder}${String(epoch).padStart(10, "0")}-${owner}-`;
    const earlier = await this.#add({});
    const newest = earlier.findLast((key) => Number(NAME.exec(key)![2]) > 0);
    if (newest === undefined) return undefined;
    const bytes = await this.#store.get(newest);
    if (bytes === undefined) throw this.#fenced();
    const { version, ...entry } = Object(parsedOrNull(Buffer.from(bytes).toString()));
    if (version === VERSION) return entry;
    throw stopped(`${newest} in ${this.#store.url} is damaged, or from a later release of Ottla`);
  }

  /** Resolves only if every later owner will find this entry or a newer one. */
  async append(entry: JournalEntry): Promise<void> {
    for (const key of await this.#add(entry)) await this.#store.delete(key);
  }

  /** Returns the keys before the new one. */
  async #add(content: object): Promise<string[]> {
    const key = this.#prefix + String(this.#count++).padStart(15, "0");
    await this.#store.put(key, [Buffer.from(JSON.stringify({ version: VERSION, ...content }))]);
    const keys = await this.#list();
    if (keys.pop() !== key) throw this.#fenced();
    return keys;
  }

  async #list(): Promise<string[]> {
    const keys: string[] = [];
    let continuation: string | undefined;
    do {
      const page = await this.#store.list(this.#folder, continuation);
      for (const { key } of page.objects) if (NAME.test(key)) keys.push(key);
      ({ continuation } = page);
    } while (continuation !== undefined);
    return keys.sort((left, right) => (left < right ? -1 : 1));
  }

  #fenced(): Error {
    return new Error(`another copy has taken over ${this.#folder} in ${this.#store.url}`);
  }
}
