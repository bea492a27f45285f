/**
 * Tells the requests of the program's own `for await` loop from those of other readers. The language
 * reads an iterator's `next` once per loop, and a program or a stream looks it up for each call.
 */
import { isCalledByStream } from "../../adapters/system/stream-caller.ts";
import type { Delivered } from "./core/outstanding.ts";
import type { PartitionState } from "./core/partition-state.ts";

/** The caller of one `next` function. */
export interface Asker {
  /** True from a request until its item is taken. */
  isWaiting: boolean;
  /** Its last item, if that is outstanding. */
  held: Delivered<PartitionState> | undefined;
}

export interface Requests<Item> {
  /** `isLoop` is false once the asker is known not to be the program's loop. */
  readonly request: (asker: Asker, isLoop: boolean) => Promise<IteratorResult<Item>>;
  readonly end: () => IteratorResult<Item>;
}

/**
 * The first request shows a stream whose generator waits inside its loop. The second, which is the
 * first to finish a message, shows one whose generator has waited before its loop.
 */
const CHECKED_COUNT = 2;

export function iteratorOf<Item>({ end, request }: Requests<Item>): AsyncIterableIterator<Item> {
  let isAsked = false;
  const newNext = (): AsyncIterator<Item>["next"] => {
    const asker: Asker = { isWaiting: false, held: undefined };
    let callsCount = 0;
    let isLoop = true;
    return function next(this: unknown) {
      if (asker.isWaiting || this !== iterator) isLoop = false;
      if (isLoop && callsCount < CHECKED_COUNT) {
        // A reader that looks `next` up for each call must not pay for a stack each time.
        if (callsCount++ > 0 || !isAsked) isLoop = !isCalledByStream(next);
        isAsked = true;
      }
      return request(asker, isLoop);
    };
  };
  const iterator: AsyncIterableIterator<Item> = {
    get next() {
      return newNext();
    },
    return: () => Promise.resolve(end()),
    // `for await` never calls this. `Readable.from` does when its stream is destroyed.
    throw: (error: unknown) => {
      end();
      return Promise.reject(error);
    },
    [Symbol.asyncIterator]: () => iterator,
  };
  return iterator;
}
