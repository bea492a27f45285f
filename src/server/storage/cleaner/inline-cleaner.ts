import { BatchCleaner } from "../../../core/record/batch-cleaner.ts";
import type { OffsetMapOptions } from "../../../core/record/offset-map.ts";
import type { BackgroundCleaner } from "../../../ports/batch-cleaners.ts";
import type { Timers } from "../../../ports/clock.ts";

/** Does the per-record work on the event loop, one call in each turn. */
export function inlineCleaner(options: OffsetMapOptions, timers: Timers): BackgroundCleaner {
  const cleaner = new BatchCleaner(options);
  return {
    map: (batches, from) => timers.yield().then(() => cleaner.map(batches, from)),
    clean: (batches, rules) => timers.yield().then(() => cleaner.clean(batches, rules)),
  };
}
