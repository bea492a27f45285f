/** Search and paging of lists. */

export function matches(name: string, search: string): boolean {
  return name.toLowerCase().includes(search.toLowerCase());
}

/** Returns the items of one page, and the members that describe the page in a response. */
export function pageOf<Item>(
  items: readonly Item[],
  { limit, offset }: { readonly offset: number; readonly limit: number },
) {
  return [items.slice(offset, offset + limit), { total: items.length, offset, limit }] as const;
}
