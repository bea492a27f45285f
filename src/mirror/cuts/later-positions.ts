/** A position past a rewind would skip the records that get those offsets next. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";
import type { GroupOffset } from "../groups/core/positions.ts";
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
 * Moves this cluster's positions back to `ends`, and returns warnings. `inCut` gives the offsets of a
 * failover's cut. Without it, a queue may also have finished jobs past `ends`, so it is always reset.
 */
export async function capPositions(
  list: () => Promise<readonly OwnGroup[]>,
  ends: Ends,
  inCut?: (groupId: string, place: GroupOffset) => Offset | undefined,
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
    const others = (inCut ? own : []).flatMap((one) => {
      const [offset, wanted] = [Math.min(one.offset, endOf(one)), inCut?.(group.groupId, one)];
      if (wanted === offset || (group.isQueue && wanted !== undefined)) return [];
      return `${one.topic}-${one.partition} at ${offset} (the cut has ${wanted ?? "none"})`;
    });
    if (others.length > 0)
      warnings.push(
        `group ${group.groupId} continues from this cluster's offsets; reset them before it starts if they are wrong: ${others.join(", ")}`,
      );
  };
  const groups = ends.size === 0 ? [] : await list().catch(unchecked("groups"));
  for (const some of slices(groups, GROUPS_AT_ONCE_COUNT))
    await Promise.all(some.map((group) => cap(group).catch(unchecked(`group ${group.groupId}`))));
  return warnings;
}
