/** A position past a rewind would skip the records that get those offsets next. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";
import { topicsOf } from "../groups/core/moves.ts";
import { type GroupOffset, named } from "../groups/core/positions.ts";
import type { Ends } from "../growth.ts";

const GROUPS_AT_ONCE_COUNT = 50;

export interface OwnGroup {
  readonly groupId: string;
  readonly isQueue: boolean;
  positions(): Promise<readonly GroupOffset[]>;
  /** A queue forgets the state of its jobs in these partitions. */
  set(positions: readonly GroupOffset[]): Promise<unknown>;
}

/**
 * Moves this cluster's positions back to `ends`, and returns warnings. `inCut` has the groups whose positions
 * a failover has stored. Without it, a queue may also have finished jobs past `ends`, so it is always reset.
 */
export async function capPositions(
  list: () => Promise<readonly OwnGroup[]>,
  ends: Ends,
  inCut?: ReadonlySet<string>,
): Promise<string[]> {
  const warnings: string[] = [];
  const unchecked =
    (who: string) =>
    (thrown: unknown): [] => {
      warnings.push(
        `${who} may have positions that were not moved back, and would skip new records: ${toOttlaError(thrown).message}`,
      );
      return [];
    };
  const endOf = ({ partition, topic }: GroupOffset): Offset => ends.get(topic)?.[partition] ?? 0;
  const cap = async (group: OwnGroup): Promise<void> => {
    const own = (await group.positions()).filter(
      ({ offset, topic }) => offset >= 0 && ends.has(topic),
    );
    const later = own.filter((one) => one.offset > endOf(one) || (group.isQueue && !inCut));
    if (later.length > 0)
      await group.set(
        later.map((one) => ({
          topic: one.topic,
          partition: one.partition,
          offset: Math.min(one.offset, endOf(one)),
        })),
      );
    if (own.length > 0 && inCut?.has(group.groupId) === false)
      warnings.push(
        `group ${group.groupId} is not in the cut, and continues from this cluster's offsets of ${named(topicsOf(own))}`,
      );
  };
  const groups = ends.size === 0 ? [] : await list().catch(unchecked("groups"));
  for (const some of slices(groups, GROUPS_AT_ONCE_COUNT))
    await Promise.all(some.map((group) => cap(group).catch(unchecked(`group ${group.groupId}`))));
  return warnings;
}
