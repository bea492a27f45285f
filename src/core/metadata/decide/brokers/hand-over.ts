/** Moves leaderships away from brokers that are set aside, or that their followers cannot reach. */
import { type BrokerId, NONE } from "../../../model/ids.ts";
import type { SetAsideVerdicts } from "../../health/set-aside-verdicts.ts";
import type { MetadataImage } from "../../image.ts";
import { configuredMinIsr, effectiveMinIsr } from "../../image-configs.ts";
import { changePartition, electableIn, withEnd } from "../../partition-change.ts";
import type { MetadataRecord, PartitionState } from "../../records.ts";

type Verdicts = Pick<SetAsideVerdicts, "setAside" | "reaches" | "hasFailed">;

/** Changes at most `limit` partitions. Every election is clean, and no partition loses its leader. */
export function decideHandOver(
  image: MetadataImage,
  verdicts: Verdicts,
  limit: number,
): readonly MetadataRecord[] {
  const aside = new Set(verdicts.setAside.map(({ brokerId }) => brokerId));
  const electable = electableIn(image);

  const successorOf = (state: PartitionState, minIsr: number): BrokerId | undefined => {
    const { elr, isr, leader, replicas } = state;
    const live = replicas.filter((id) => electable(id) === "yes");
    const canCommit = (to: BrokerId): boolean =>
      live.filter((from) => verdicts.reaches(from, to)).length >= minIsr;
    const isCutOff = live.some((id) => verdicts.hasFailed(id, leader)) && !canCommit(leader);
    if (!isCutOff && !aside.has(leader)) return undefined;
    const complete = isCutOff ? [...isr, ...elr] : isr;
    const able = live.filter((id) => complete.includes(id) && canCommit(id));
    return able.find((id) => !aside.has(id)) ?? (isCutOff ? able[0] : undefined);
  };

  const records: MetadataRecord[] = [];
  for (const topic of image.topics.values()) {
    const configured = configuredMinIsr(image, topic.name);
    for (const [partition, state] of topic.partitions.entries()) {
      if (records.length >= limit) return records;
      const minIsr = effectiveMinIsr(configured, state);
      const successor = state.leader === NONE ? undefined : successorOf(state, minIsr);
      if (successor === undefined) continue;
      const only = (id: BrokerId) => (id === successor ? "yes" : "no");
      const change = changePartition(topic.id, partition, state, {}, { electable: only, minIsr });
      records.push(...withEnd(topic.id, partition, state, change, electable));
    }
  }
  return records;
}

/** A view for planned elections, which pass over a broker that is shutting down. */
export function withoutPreference(
  image: MetadataImage,
  setAside: readonly { readonly brokerId: BrokerId }[],
): MetadataImage {
  if (setAside.length === 0) return image;
  const brokers = new Map(image.brokers);
  for (const { brokerId: id } of setAside) {
    const broker = brokers.get(id);
    if (broker !== undefined) brokers.set(id, { ...broker, inControlledShutdown: true });
  }
  return { ...image, brokers };
}
