const AT_ONCE_COUNT = 20;

/** Asks about each item, with a bounded number of calls in flight. The answers are in the order of the items. */
export async function fewAtOnce<Item, Answer>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Answer>,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (let at = 0; at < items.length; at += AT_ONCE_COUNT) {
    answers.push(...(await Promise.all(items.slice(at, at + AT_ONCE_COUNT).map(ask))));
  }
  return answers;
}
