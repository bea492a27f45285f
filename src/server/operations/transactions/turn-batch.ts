/** Collects the items that are added in one turn of the event loop, so that they share a message. */

/** Keeps a message far below the size limit: a transactional id has at most 32 KiB. */
const MESSAGE_ITEMS_COUNT = 256;

export class TurnBatch<Item> {
  readonly #send: (items: readonly Item[]) => void;
  #items: Item[] = [];

  constructor(send: (items: readonly Item[]) => void) {
    this.#send = send;
  }

  add(item: Item): void {
    const count = this.#items.push(item);
    if (count === MESSAGE_ITEMS_COUNT) this.#flush();
    else if (count === 1) void Promise.resolve().then(() => this.#flush());
  }

  #flush(): void {
    const items = this.#items;
    if (items.length === 0) return;
    this.#items = [];
    this.#send(items);
  }
}
