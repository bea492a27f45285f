/**
 * Controlled shutdown moves a broker's leaderships before it stops. The broker also leaves every
 * ISR that has another member, so that no producer waits for its acknowledgements.
 */
import type { BrokerId } from "../../../model/ids.ts";
import type { MetadataImage } from "../../image.ts";
import { configuredMinIsr, effectiveMinIsr } from "../../image-configs.ts";
import { changePartitions, electableIn } from "../../partition-change.ts";
import type { MetadataRecord, PartitionState } from "../../records.ts";

/** Changes at most `limit` partitions. Returns no records when there is nothing left to move. */
export function decideControlledShutdown(
  image: MetadataImage,
  id: BrokerId,
  options: { readonly limit: number; readonly properties: ReadonlyMap<string, string> },
): readonly MetadataRecord[] {
  const broker = image.brokers.get(id);
  if (broker === undefined || broker.fenced) return [];
  const records: MetadataRecord[] = [];
  if (!broker.inControlledShutdown) {
    const { epoch: brokerEpoch } = broker;
    records.push({ type: "broker-change", brokerId: id, brokerEpoch, inControlledShutdown: true });
  }
  const electable = electableIn(image, new Set([id]));
  let count = 0;
  records.push(
    ...changePartitions(image, {
      electable,
      properties: options.properties,
      goalOf: (state) => {
        if (count >= options.limit || !canLeave(state, id, electable)) return undefined;
        count++;
        return { isr: state.isr.filter((other) => other !== id), unclean: false };
      },
    }),
  );
  return records;
}

/** Whether the broker is still in an ISR that it can leave. It may stop once this is false. */
export function hasLeadersToMove(image: MetadataImage, id: BrokerId): boolean {
  const electable = electableIn(image, new Set([id]));
  for (const topic of image.topics.values()) {
    for (const state of topic.partitions) if (canLeave(state, id, electable)) return true;
  }
  return false;
}

/** Whether a partition of broker `id` takes no writes without it until one of `standIns` joins the ISR. */
export function awaitsStandIn(
  image: MetadataImage,
  id: BrokerId,
  standIns: readonly BrokerId[],
): boolean {
  const electable = electableIn(image, new Set([id]));
  const able = standIns.filter((other) => electable(other) === "yes");
  if (able.length === 0) return false;
  for (const topic of image.topics.values()) {
    const configured = configuredMinIsr(image, topic.name);
    for (const state of topic.partitions) {
      const { isr, replicas } = state;
      const othersCount = isr.filter((other) => other !== id).length;
      if (!replicas.includes(id) || othersCount >= effectiveMinIsr(configured, state)) continue;
      if (able.some((other) => replicas.includes(other) && !isr.includes(other))) return true;
    }
  }
  return false;
}

function canLeave(
  state: PartitionState,
  id: BrokerId,
  electable: ReturnType<typeof electableIn>,
): boolean {
  return (
    state.isr.includes(id) && state.isr.some((other) => other !== id && electable(other) === "yes")
  );
}
