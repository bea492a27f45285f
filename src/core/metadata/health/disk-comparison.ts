/**
 * Compares the disk of a broker whose storage is stuck with those of the other brokers. On a busy machine
 * or volume all are slow, and every handover would only add load.
 */

import type { BrokerId } from "../../model/ids.ts";
import { isMuchFaster } from "../../model/slow-brokers.ts";
import type { Heartbeat } from "../session-messages.ts";

export interface DiskComparison {
  readonly faster: ReadonlySet<BrokerId>;
  /** No other disk is much faster. False while other nodes exist, but none has a test write's result yet. */
  readonly areAllSlow: boolean;
}

export function compareDisks(pendingMs: number, others: readonly Heartbeat[]): DiskComparison {
  const faster = new Set<BrokerId>();
  let isCompared = others.length === 0;
  for (const { brokerId, disk } of others) {
    const slowestMs = disk?.slowestMs;
    if (slowestMs === undefined) continue;
    isCompared = true;
    if (isMuchFaster(slowestMs, pendingMs)) faster.add(brokerId);
  }
  return { faster, areAllSlow: isCompared && faster.size === 0 };
}
