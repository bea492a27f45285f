/** The cluster, as one backup on the active controller sees it. */
import type { ItemError } from "../../core/metadata/commands.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { BackupCalls } from "../../core/tier/backup-messages.ts";

export type AskBroker = <Name extends keyof BackupCalls>(
  brokerId: BrokerId,
  name: Name,
  request: BackupCalls[Name]["request"],
) => Promise<BackupCalls[Name]["reply"] | ItemError>;

export interface BackupCluster {
  /** Throws NOT_CONTROLLER once the term in which the backup began has ended. */
  image(): MetadataImage;
  /** Like `image`, with everything that was committed before the call. Undefined without a quorum. */
  confirmedImage(): Promise<MetadataImage | undefined>;
  /** Settles within a bounded time, and never rejects. */
  readonly ask: AskBroker;
}

/** Groups partitions into calls: by leader, and few enough for one message. */
export function callsByLeader<Item extends { readonly leader: BrokerId }>(
  items: readonly Item[],
): (readonly [leader: BrokerId, items: readonly Item[]])[] {
  const calls: [BrokerId, Item[]][] = [];
  const open = new Map<BrokerId, Item[]>();
  for (const item of items) {
    let some = open.get(item.leader);
    if (some === undefined || some.length === LIMITS.partitionsPerReportCount) {
      some = [];
      open.set(item.leader, some);
      calls.push([item.leader, some]);
    }
    some.push(item);
  }
  return calls;
}
