/** Search and paging of lists. */

export { matches } from "../../../core/base/text.ts";

interface Paging {
  readonly offset: number;
  readonly limit: number;
}

/**
 * Returns the items of one page, and the members that describe the page in a response.
 * `omittedCount` items belong to later pages, and are not in `items`.
 */
export function pageOf<Item>(items: readonly Item[], { limit, offset }: Paging, omittedCount = 0) {
  const total = items.length + omittedCount;
  return [items.slice(offset, offset + limit), { total, offset, limit }] as const;
}
