/** Deletes objects, and goes on if the store refuses one: a locked bucket keeps its younger objects. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { ObjectStore } from "../../../ports/object-store.ts";

export class Deletions {
  refusedCount = 0;
  firstRefusal: OttlaError | undefined;
  readonly #store: ObjectStore;

  constructor(store: ObjectStore) {
    this.#store = store;
  }

  /** Returns false if the store refuses. Rejects if it is unavailable. */
  async delete(key: string): Promise<boolean> {
    try {
      await this.#store.delete(key);
      return true;
    } catch (error) {
      if (!(error instanceof OttlaError) || error.code !== "INVALID_CONFIG") throw error;
      this.refusedCount++;
      this.firstRefusal ??= error;
      return false;
    }
  }
}
