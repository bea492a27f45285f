/** A value that follows a piece of code across its `await`s and callbacks. */
import { AsyncLocalStorage } from "node:async_hooks";

/** Before Node 24, tracking costs every promise of the process some time, so it is on only while in use. */
export class AsyncContext<Value> {
  readonly #storage = new AsyncLocalStorage<Value | null>();
  #usersCount = 0;

  get value(): Value | undefined {
    return this.#storage.getStore() ?? undefined;
  }

  /** Starts tracking. Returns a function that ends this use. */
  use(): () => void {
    this.#usersCount++;
    this.#storage.run(null, () => undefined);
    return () => {
      if (--this.#usersCount === 0) this.#storage.disable();
    };
  }

  run<Result>(value: Value, work: () => Result): Result {
    return this.#storage.run(value, work);
  }

  /** Sets the value for the rest of the caller's code. */
  enter(value: Value): void {
    if (this.#usersCount > 0) this.#storage.enterWith(value);
  }
}
