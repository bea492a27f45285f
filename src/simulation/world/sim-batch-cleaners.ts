/** The log cleaner's work on records, done at once: on virtual time a thread takes none. */
import { OttlaError } from "../../core/model/errors.ts";
import { BatchCleaner } from "../../core/record/batch-cleaner.ts";
import type { OffsetMapOptions } from "../../core/record/offset-map.ts";
import type { BackgroundCleaner, BatchCleaners } from "../../ports/batch-cleaners.ts";
import type { Incarnation } from "./sim-node.ts";

export class SimBatchCleaners implements BatchCleaners {
  readonly #incarnation: Incarnation;

  constructor(incarnation: Incarnation) {
    this.#incarnation = incarnation;
  }

  open(options: OffsetMapOptions, signal: AbortSignal): BackgroundCleaner {
    const cleaner = new BatchCleaner(options);
    const run = <Result>(what: string, work: () => Result): Promise<Result> =>
      this.#incarnation.promise(0, "compute", what, () => {
        if (signal.aborted) throw new OttlaError("CLOSED", "the cleaning is over");
        return work();
      });
    return {
      map: (batches, from) => run("map keys", () => cleaner.map(batches, from)),
      clean: (batches, rules) => run("clean batches", () => cleaner.clean(batches, rules)),
    };
  }
}
