/** Transaction metrics. Only a transaction's coordinator exports them, so sums over brokers are right. */

import type { Decision, TransactionShard } from "../../../core/transaction/shard.ts";
import { isCompleting } from "../../../core/transaction/transaction.ts";
import type { Meter } from "../../../ports/meter.ts";
import type { Ports } from "../../../ports/ports.ts";

export function countDecision(meter: Meter, { cause, commit }: Decision): void {
  if (cause === "failover") return;
  if (commit) meter.count("ottla_transaction_commits_total", {}, 1);
  else meter.count("ottla_transaction_aborts_total", { cause }, 1);
}

export function registerTransactionMetrics(
  { clock, meter }: Ports,
  shards: () => Iterable<TransactionShard>,
): void {
  for (const cause of ["expired", "evicted"]) {
    meter.count("ottla_transactional_ids_forgotten_total", { cause }, 0);
  }
  meter.onCollect((set) => {
    const wallMs = clock.wallMs();
    let idsCount = 0;
    let openCount = 0;
    let markersCount = 0;
    let oldestMs = wallMs;
    for (const shard of shards()) {
      idsCount += shard.idsCount;
      openCount += shard.open.size;
      for (const transaction of shard.open) {
        oldestMs = Math.min(oldestMs, transaction.startTimeMs);
        if (isCompleting(transaction)) markersCount += transaction.partitions.size;
      }
    }
    set("ottla_transactional_ids", {}, idsCount);
    set("ottla_transactions_open", {}, openCount);
    set("ottla_transaction_oldest_open_seconds", {}, (wallMs - oldestMs) / 1000);
    set("ottla_transaction_markers_pending", {}, markersCount);
  });
}
