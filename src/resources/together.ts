/** The registry's client has as many connections. */
const AT_ONCE_COUNT = 8;

/** Lets reads share their round trips. The results, and the choice of an error, follow the items' order. */
export async function together<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += AT_ONCE_COUNT) {
    for (const one of await Promise.allSettled(items.slice(at, at + AT_ONCE_COUNT).map(read))) {
      if (one.status === "rejected") throw one.reason;
      results.push(one.value);
    }
  }
  return results;
}
