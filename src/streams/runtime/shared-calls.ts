/**
 * Lets concurrent callers share one run of `run`, which gets all their items. Runs do not overlap, and
 * each caller waits for one that began after its call.
 */
export function sharedCalls<Item>(
  run: (items: readonly Item[]) => Promise<void>,
): (item: Item) => Promise<void> {
  const waiting: Item[] = [];
  let latest = Promise.resolve();
  const next = (): Promise<void> => run(waiting.splice(0));
  return (item) => {
    if (waiting.push(item) === 1) latest = latest.then(next, next);
    return latest;
  };
}
