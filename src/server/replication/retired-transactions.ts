/** Transactions that were copied from a backup or another cluster have no coordinator here. */
import { RETIRED_PRODUCER_IDS } from "../../core/model/ids.ts";
import { buildMarker } from "../../core/record/markers.ts";
import type { Ports } from "../../ports/ports.ts";
import type { LeaderReplica } from "./leader-replica.ts";

export function abortRetiredTransactions(
  { clock, codecs }: Pick<Ports, "clock" | "codecs">,
  leader: LeaderReplica,
): void {
  for (const {
    producerId,
    epoch,
    lastMarker,
    transactionStart,
  } of leader.log.producers.entries()) {
    if (transactionStart === undefined || producerId < RETIRED_PRODUCER_IDS) continue;
    const coordinatorEpoch = lastMarker?.coordinatorEpoch ?? 0;
    const marker = { producerId, producerEpoch: epoch, committed: false, coordinatorEpoch };
    leader.append(buildMarker(marker, Math.floor(clock.wallMs()), codecs.crc32c));
  }
}
