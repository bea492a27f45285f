/** Runs the many requests of an import: it reports progress, and lets one of them fail alone. */

import type { SchemaRegistry } from "../../../client/schema/index.ts";
import { toOttlaError } from "../../../core/model/errors.ts";

export interface Reporter {
  progress(phase: string, done: number, total: number): void;
  failure(message: string): void;
  warning(message: string): void;
}

/** As many as the client has connections. */
const PARALLEL_READS = 8;

export class Steps {
  readonly registry: SchemaRegistry;
  readonly reporter: Reporter;

  constructor(registry: SchemaRegistry, reporter: Reporter) {
    this.registry = registry;
    this.reporter = reporter;
  }

  /** Resolves to undefined after a failure. Only an outage of the whole registry rejects. */
  async attempt<Result>(failure: string, work: Promise<Result>): Promise<Result | undefined> {
    try {
      return await work;
    } catch (thrown) {
      const { message, retriable } = toOttlaError(thrown);
      // A registry also answers with a server error if one stored schema is broken.
      if (retriable) await this.registry.subjects({ prefix: ":.ottla:" });
      this.reporter.failure(`${failure}: ${message}`);
      return undefined;
    }
  }

  inOrder<Item>(phase: string, items: readonly Item[], work: Work<Item>): Promise<void> {
    return this.#run(phase, items, work, 1);
  }

  inParallel<Item>(phase: string, items: readonly Item[], work: Work<Item>): Promise<void> {
    return this.#run(phase, items, work, PARALLEL_READS);
  }

  async #run<Item>(
    phase: string,
    items: readonly Item[],
    work: Work<Item>,
    width: number,
  ): Promise<void> {
    // A generator ends for all loops when one of them throws.
    const queue = (function* () {
      yield* items;
    })();
    let done = 0;
    const loop = async (): Promise<void> => {
      for (const item of queue) {
        await work(item);
        this.reporter.progress(phase, ++done, items.length);
      }
    };
    await Promise.all(Array.from({ length: width }, loop));
  }
}

type Work<Item> = (item: Item) => Promise<unknown>;
