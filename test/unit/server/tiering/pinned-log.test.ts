import { expect, test } from "vitest";
import { LeaderEpochs } from "../../../../src/core/replica/leader-epochs.ts";
import type { LeaderReplica } from "../../../../src/server/replication/leader-replica.ts";
import { PinnedLog } from "../../../../src/server/tiering/upload/pinned-log.ts";

test("a pin keeps the epochs of mirrored batches that were appended and deleted after it", () => {
  const epochs = new LeaderEpochs([{ epoch: 5, startOffset: 0 }]);
  let neededOffset = (): number => -1;
  const keepFrom = (needed: () => number): void => {
    neededOffset = needed;
  };
  const log = { epochs, keepFrom, logStartOffset: 0, logEndOffset: 2 };
  const pinned = new PinnedLog({ log, leaderEpoch: 100_005 } as unknown as LeaderReplica, {
    clock: { monotonicMs: () => 0 },
    runningBackupId: () => "backup",
    remote: () => undefined,
  });
  pinned.pin(0);
  epochs.assign(6, 4);
  expect(neededOffset()).toBe(0);
  epochs.clear();
  log.logStartOffset = 6;
  expect([1, 3, 5].map(pinned.epochs.epochAt)).toEqual([5, 5, 6]);
});
