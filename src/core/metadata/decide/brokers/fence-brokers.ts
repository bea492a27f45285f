/**
 * Fences dead brokers. They first leave every ISR and their partitions get new leaders. Only then
 * are they marked as fenced, because the log may end between any two of these records.
 */
import type { BrokerId } from "../../../model/ids.ts";
import type { MetadataImage } from "../../image.ts";
import { changePartitions, electableIn } from "../../partition-change.ts";
import type { BrokerChangeRecord, MetadataRecord, PartitionState } from "../../records.ts";

/**
 * Fences the brokers together, so that no leadership moves to a broker that is about to be fenced.
 * If `limit` partitions or more change, the brokers are not fenced yet and the caller must call
 * again. Until then they are marked as shutting down, or leaders would keep adding them back to the
 * ISRs.
 */
export function decideFenceBrokers(
  image: MetadataImage,
  ids: readonly BrokerId[],
  properties: ReadonlyMap<string, string>,
  limit = Number.POSITIVE_INFINITY,
): readonly MetadataRecord[] {
  const dead = new Set(ids.filter((id) => image.brokers.get(id)?.fenced === false));
  if (dead.size === 0) return [];
  const records = leaveEverywhere(image, dead, { properties, limit });
  const change = (state: Pick<BrokerChangeRecord, "fenced" | "inControlledShutdown">) =>
    [...dead].map((id): BrokerChangeRecord => {
      const brokerEpoch = image.brokers.get(id)?.epoch ?? 0;
      return { type: "broker-change", brokerId: id, brokerEpoch, ...state };
    });
  return records.length < limit
    ? [...records, ...change({ fenced: true })]
    : [...change({ inControlledShutdown: true }), ...records];
}

/** Removes the brokers in `gone` from every ISR. They stay in ELRs, as KIP-966 specifies. */
function leaveEverywhere(
  image: MetadataImage,
  gone: ReadonlySet<BrokerId>,
  options: { readonly properties: ReadonlyMap<string, string>; readonly limit: number },
): MetadataRecord[] {
  return changePartitions(image, {
    ...options,
    electable: electableIn(image, gone),
    goalOf: (state: PartitionState) =>
      state.isr.some((id) => gone.has(id))
        ? { isr: state.isr.filter((id) => !gone.has(id)) }
        : undefined,
  });
}
