/** Reads the messages of a COPY or of a replication stream in batches, with backpressure. */
import type { Client, Connection, Submittable } from "pg";

/** The socket pauses while this much waits to be taken. */
const BATCH_BYTES = 2 * 2 ** 20;

/** `pg` calls the `handle` methods. */
export class CopyReader<Item> implements Submittable {
  readonly #client: Client;
  readonly #sql: string;
  readonly #decode: (bytes: Buffer) => Item | undefined;
  #items: Item[] = [];
  #bytes = 0;
  #end: { readonly error?: Error } | undefined;
  #wake: (() => void) | undefined;

  /** `decode` must keep none of the bytes, because `pg` reuses them. */
  constructor(client: Client, sql: string, decode: (bytes: Buffer) => Item | undefined) {
    this.#client = client;
    this.#sql = sql;
    this.#decode = decode;
    client.query(this);
  }

  get isWaiting(): boolean {
    return this.#wake !== undefined;
  }

  /** All that has arrived since the last call. Empty at the end. */
  async take(): Promise<Item[]> {
    while (this.#items.length === 0 && this.#end === undefined) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
    if (this.#end?.error !== undefined) throw this.#end.error;
    const items = this.#items;
    this.#items = [];
    this.#bytes = 0;
    this.#client.connection.stream.resume();
    return items;
  }

  submit(connection: Connection): void {
    connection.query(this.#sql);
  }

  handleCopyData({ chunk }: { readonly chunk: Buffer }): void {
    try {
      const item = this.#decode(chunk);
      if (item !== undefined) this.#items.push(item);
    } catch (thrown) {
      this.handleError(thrown as Error);
    }
    this.#bytes += chunk.length;
    if (this.#bytes >= BATCH_BYTES && this.#items.length > 0)
      this.#client.connection.stream.pause();
    this.#wake?.();
  }

  handleError(error: Error): void {
    this.#end ??= { error };
    this.#wake?.();
  }

  handleCommandComplete(): void {
    // ReadyForQuery follows, unless the connection ends, which is an error.
  }

  handleReadyForQuery(): void {
    this.#end ??= {};
    this.#wake?.();
  }
}
