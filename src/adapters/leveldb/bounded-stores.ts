/** Keeps a broker's databases within a low limit on open files. */
import type { KeyValueStores } from "../../ports/key-value-store.ts";
import { Semaphore } from "../../server/concurrency/semaphore.ts";

/** The databases that the pool may not keep when they are idle, so that a waiting one gets its turn. */
const IN_TRANSIT_COUNT = { least: 5, most: 64 } as const;

/**
 * Opening an append-only database waits while `mostCount` of them are open. The segment pool alone
 * exceeds `openCountMax` by those that are in use or closing.
 */
export function boundedStores(stores: KeyValueStores, mostCount: number): KeyValueStores {
  if (mostCount === Number.POSITIVE_INFINITY) return stores;
  const permits = new Semaphore(mostCount);
  const acquire = (): Promise<() => void> =>
    new Promise(
      (granted) => void permits.run(() => new Promise<void>((release) => granted(release))),
    );
  const { least, most } = IN_TRANSIT_COUNT;
  return {
    ...stores,
    openCountMax: mostCount - Math.min(most, Math.max(least, Math.floor(mostCount / 4))),
    async open(path, options) {
      if (options?.appendOnly !== true) return await stores.open(path, options);
      const release = await acquire();
      try {
        const store = await stores.open(path, options);
        const close = store.close.bind(store);
        return Object.assign(store, { close: () => close().finally(release) });
      } catch (thrown) {
        release();
        throw thrown;
      }
    },
  };
}
