import { expect, test } from "vitest";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { unwrittenMarkers } from "../../../../src/core/tier/joining.ts";

const MARKER = { producerId: 7, producerEpoch: 0, committed: true, coordinatorEpoch: 0 };
const MANY = LIMITS.producersKeptCount;

test.each([
  ["is still open", { transactionStart: 3 }, MANY, true],
  ["continues in a restarted log", { transactionStart: 11 }, 1, true],
  ["has only an earlier marker", { lastMarker: { offset: 2 } }, MANY, true],
  [
    "has its marker, and a successor",
    { lastMarker: { offset: 10 }, transactionStart: 11 },
    1,
    false,
  ],
  ["may have been forgotten with its marker", { transactionStart: 11 }, MANY, false],
  ["is of an older epoch", { epoch: 1, transactionStart: 11 }, 1, false],
])("the marker of a tiered transaction that %s", (_, state, size, isWritten) => {
  const producers = { size, get: () => ({ producerId: 7, epoch: 0, batches: [], ...state }) };
  const log = { logStartOffset: 10, logEndOffset: 12, producers };
  expect(unwrittenMarkers(log as never, 10, [MARKER])).toEqual(isWritten ? [MARKER] : []);
});
