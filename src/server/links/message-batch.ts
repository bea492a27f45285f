/** Collects the items that are added in one turn of the event loop, so that they share a message. */
export class MessageBatch<Item> {
  readonly #maxSize: number;
  readonly #send: (items: readonly Item[]) => void;
  #items: Item[] = [];
  #size = 0;

  /** A message is sent before it would pass `maxSize`. A larger item travels alone. */
  constructor(maxSize: number, send: (items: readonly Item[]) => void) {
    this.#maxSize = maxSize;
    this.#send = send;
  }

  add(item: Item, size = 1): void {
    if (this.#size + size > this.#maxSize) this.#flush();
    this.#size += size;
    if (this.#items.push(item) === 1) void Promise.resolve().then(() => this.#flush());
  }

  #flush(): void {
    const items = this.#items;
    if (items.length === 0) return;
    this.#items = [];
    this.#size = 0;
    this.#send(items);
  }
}
