/**
 * Handles a live broker whose storage is stuck. It leaves only the ISRs in which brokers with much
 * faster disks can take over, and is fenced only if that holds for all of them.
 */

import type { BrokerId } from "../../../model/ids.ts";
import { SLOW } from "../../../model/slow-brokers.ts";
import type { MetadataImage, TopicImage } from "../../image.ts";
import { configuredMinIsr, effectiveMinIsr } from "../../image-configs.ts";
import { changePartitions, type Electable, electableIn } from "../../partition-change.ts";
import type { MetadataRecord, PartitionState } from "../../records.ts";

export interface StuckBroker {
  readonly id: BrokerId;
  /** The age of its oldest storage operation. */
  readonly pendingMs: number;
  /** The brokers whose disks have just proved to be much faster. */
  readonly faster: ReadonlySet<BrokerId>;
}

/** Returns no records if nothing would get better. Changes at most `limit` partitions. */
export function decideStuckBroker(
  image: MetadataImage,
  { id, pendingMs, faster }: StuckBroker,
  options: { readonly limit: number; readonly properties: ReadonlyMap<string, string> },
): readonly MetadataRecord[] {
  const broker = image.brokers.get(id);
  const available = electableIn(image, new Set([id]));
  const isBetter = (other: BrokerId): boolean => faster.has(other) && available(other) === "yes";
  if (broker === undefined || broker.fenced || ![...faster].some(isBetter)) return [];
  const isSpare = (state: PartitionState, topic: TopicImage): boolean => {
    const minIsr = effectiveMinIsr(configuredMinIsr(image, topic.name), state);
    // Slow writes are better than failed ones, until they time out anyway.
    return pendingMs > SLOW.lastingMs || state.replicas.filter(isBetter).length >= minIsr;
  };
  const canLeave = (state: PartitionState, topic: TopicImage): boolean => {
    if (![...state.isr, ...state.elr].some(isBetter)) return false;
    return isSpare(state, topic);
  };
  const electable: Electable = (other) =>
    available(other) === "yes" && !faster.has(other) ? "last-resort" : available(other);
  let isNeeded = false;
  const records = changePartitions(image, {
    ...options,
    electable,
    goalOf: (state, topic) => {
      if (!state.isr.includes(id)) {
        // A fenced broker could not join an ISR that is too small without it.
        isNeeded ||= state.replicas.includes(id) && !isSpare(state, topic);
        return undefined;
      }
      if (canLeave(state, topic)) {
        return { isr: state.isr.filter((other) => other !== id), unclean: false };
      }
      isNeeded = true;
      // The broker is not electable here, so an empty goal moves only the leadership.
      return state.leader === id && state.isr.some(isBetter) ? { unclean: false } : undefined;
    },
  });
  const change = { type: "broker-change", brokerId: id, brokerEpoch: broker.epoch } as const;
  if (!isNeeded && records.length < options.limit) return [...records, { ...change, fenced: true }];
  // The mark of a shutdown is the stored way to keep an unfenced broker out of ISRs. Without it, the leaders
  // of idle partitions would add the broker back at once.
  const isMarked = broker.inControlledShutdown || records.length === 0;
  return isMarked ? records : [{ ...change, inControlledShutdown: true }, ...records];
}
