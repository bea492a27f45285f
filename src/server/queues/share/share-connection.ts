/**
 * A client's connection or stream. A listener makes one for each, and closes it when the client is
 * gone. That ends the connection's share sessions and releases the records that they hold.
 */
export class ShareConnection {
  /** Set before `close`, as when a login expires. A worker then reconnects, so it keeps its locks. */
  isEndedByBroker = false;
  /** The listener calls it when the client reports that a response is still arriving. */
  onReceiving: () => void = () => undefined;
  readonly #listeners = new Set<() => void>();
  #closed = false;

  get closed(): boolean {
    return this.#closed;
  }

  /** Returns a function that unsubscribes. */
  onClose(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close(): void {
    this.#closed = true;
    for (const listener of [...this.#listeners]) listener();
    this.#listeners.clear();
  }
}
