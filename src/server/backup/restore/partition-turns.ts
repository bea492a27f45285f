/** Works on as many partitions at once as fit into a restore's memory. Small ones mostly wait for round trips. */

import type { PartitionBackup } from "../../../core/tier/restore-point.ts";

/** A partition holds up to about this much, or one object whose footer is lost. */
const MOST_HELD_BYTES = 30 * 1024 * 1024;
/** Eight large partitions at once. */
const BUDGET_BYTES = 8 * MOST_HELD_BYTES;
/** 64 small partitions at once. */
const LEAST_HELD_BYTES = BUDGET_BYTES / 64;
/** A batch is held as it was read, in its request, and in the encoded message. */
const COPIES_COUNT = 3;

/** After the first failure, the other work stops at its next `checkRunning`. Then that one is thrown. */
export async function untilFailure<
  Item extends { readonly backup: Pick<PartitionBackup, "sizeBytes"> },
>(
  items: readonly Item[],
  work: (item: Item, checkRunning: () => void) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  const checkRunning = (): void => {
    if (failures.length > 0) throw failures[0];
  };
  let freeBytes = BUDGET_BYTES;
  let onFreed = (): void => undefined;
  const untilFree = async (bytes: number): Promise<void> => {
    while (freeBytes < bytes) {
      await new Promise<void>((resolve) => {
        onFreed = resolve;
      });
    }
  };
  for (const item of items) {
    const copiedBytes = COPIES_COUNT * item.backup.sizeBytes;
    const heldBytes = Math.min(Math.max(copiedBytes, LEAST_HELD_BYTES), MOST_HELD_BYTES);
    await untilFree(heldBytes);
    if (failures.length > 0) break;
    freeBytes -= heldBytes;
    void work(item, checkRunning)
      .catch((thrown: unknown) => failures.push(thrown))
      .then(() => {
        freeBytes += heldBytes;
        onFreed();
      });
  }
  await untilFree(BUDGET_BYTES);
  checkRunning();
}
