/** How many bytes brokers can still receive. */
import type { BrokerId } from "../model/ids.ts";
import type { LayoutBroker } from "./draft.ts";
import type { PlacedBroker } from "./spread.ts";

/** A log directory's file system. Both are negative if the directory is offline. */
export interface DiskSpace {
  readonly totalBytes: number;
  readonly usableBytes: number;
}

const MIB = 1024 * 1024;

/**
 * The free space beyond a reserve of 5 % of each disk, from 512 MiB to 10 GiB. Directories that
 * report the same figures are taken to share a disk.
 */
export function roomIn(directories: readonly DiskSpace[]): number {
  const disks = new Map<string, number>();
  for (const { totalBytes, usableBytes } of directories) {
    if (usableBytes < 0) continue;
    const reserve = Math.min(Math.max(totalBytes / 20, 512 * MIB), 10_240 * MIB);
    disks.set(`${totalBytes}/${usableBytes}`, Math.max(0, usableBytes - reserve));
  }
  if (disks.size === 0) return Number.POSITIVE_INFINITY;
  return [...disks.values()].reduce((sum, bytes) => sum + bytes, 0);
}

/** Brokers on one machine that report the same disk share its room. */
export function withRoom(
  brokers: readonly PlacedBroker[],
  directoriesOf: (id: BrokerId) => readonly DiskSpace[],
): readonly LayoutBroker[] {
  const share = (left: PlacedBroker, right: PlacedBroker): boolean =>
    Boolean(left.machine) &&
    left.machine === right.machine &&
    directoriesOf(left.id).some((one) =>
      directoriesOf(right.id).some((other) => isSameDisk(one, other)),
    );
  const disks = brokers.map(
    (broker) => (brokers.find((other) => share(broker, other)) ?? broker).id,
  );
  return brokers.map((broker, index) => {
    const sharing = brokers.filter((_, other) => disks[other] === disks[index]);
    const roomBytes = Math.min(...sharing.map(({ id }) => roomIn(directoriesOf(id))));
    return { ...broker, disk: disks[index], roomBytes };
  });
}

/** Brokers measure at different moments, so the free space may differ by 1 % of the disk. */
function isSameDisk(left: DiskSpace, right: DiskSpace): boolean {
  const gapBytes = Math.abs(left.usableBytes - right.usableBytes);
  return left.totalBytes === right.totalBytes && gapBytes <= left.totalBytes / 100;
}

/** The online directory with the least room, if any. A broker may put any new replica there. */
export function fullestOf(directories: readonly DiskSpace[] = []): readonly DiskSpace[] {
  const online = directories.filter(({ totalBytes }) => totalBytes >= 0);
  return online.sort((left, right) => roomIn([left]) - roomIn([right])).slice(0, 1);
}
