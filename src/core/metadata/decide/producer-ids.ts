/**
 * Allocates blocks of producer ids. A broker assigns single ids, and the log records only blocks.
 */
import type { AllocateProducerIds } from "../commands.ts";
import type { MetadataImage } from "../image.ts";
import { checkBrokerEpoch, type Decision } from "./decision.ts";

const BLOCK_COUNT = 1000;

export function decideAllocateProducerIds(
  image: MetadataImage,
  { brokerId, brokerEpoch }: AllocateProducerIds,
): Decision<{ readonly start: number; readonly count: number }> {
  checkBrokerEpoch(image, brokerId, brokerEpoch);
  const start = image.nextProducerId;
  const nextProducerId = start + BLOCK_COUNT;
  return {
    records: [{ type: "producer-ids", brokerId, brokerEpoch, nextProducerId }],
    reply: { start, count: BLOCK_COUNT },
  };
}
