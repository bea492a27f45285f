/** Works through the items of a large request without holding the event loop for long. */
import type { Ports } from "../../ports/ports.ts";

type Turning = Pick<Ports, "turns">;

/** Items handled between two yields to the event loop, at 10 to 40 us each. */
export const TURN_COUNT = 500;

/**
 * Calls `call` with `size` items at a time, and joins the results. The broker limits the items per
 * call, while Kafka clients put all of them in one request. An empty list makes one call.
 */
export async function inPieces<Item, Result>(
  items: readonly Item[],
  size: number,
  call: (piece: readonly Item[]) => Promise<readonly Result[]>,
): Promise<readonly Result[]> {
  const results = [...(await call(items.slice(0, size)))];
  for (let at = size; at < items.length; at += size) {
    results.push(...(await call(items.slice(at, at + size))));
  }
  return results;
}

/** Like `inPieces`, but yields to the event loop between calls. */
export function inTurns<Item, Result>(
  { turns }: Turning,
  items: readonly Item[],
  call: (piece: readonly Item[]) => Promise<readonly Result[]>,
  size: number = TURN_COUNT,
): Promise<readonly Result[]> {
  return inPieces(items, size, async (piece) => {
    const results = await call(piece);
    if (items.length > size) await turns.next("large");
    return results;
  });
}

/**
 * Visits the items in order, at most `size` in one turn. Returns undefined if it has visited them all.
 * `visit` may start work without waiting for it, which the clock does not see: `size` bounds that.
 */
export function eachInTurns<Item>(
  { turns }: Turning,
  items: readonly Item[],
  visit: (item: Item) => void,
  size: number = TURN_COUNT,
): Promise<void> | undefined {
  let at = 0;
  const step = (): boolean => {
    for (const end = Math.min(items.length, at + size); at < end;) visit(items[at++] as Item);
    return at < items.length;
  };
  const rest = async (): Promise<void> => {
    do await turns.next("large");
    while (step());
  };
  return step() ? rest() : undefined;
}

/** Runs a generator that yields between its steps. */
export async function runInTurns<Result>(
  { turns }: Turning,
  steps: Iterator<unknown, Result>,
): Promise<Result> {
  for (;;) {
    if (turns.isSpent) await turns.next("large");
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
