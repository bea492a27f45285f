/** Tells the timeline what the brokers did, by comparing their state after each event. */
import { count } from "../../console/lib/format.ts";
import type { MetadataImage } from "../../src/core/metadata/image.ts";
import { NONE } from "../../src/core/model/ids.ts";
import { type Brokers, partitionsIn } from "./brokers.ts";
import type { Timeline } from "./timeline.ts";

/** Returns an observer for the world. */
export function narrator(brokers: Brokers, timeline: Timeline): () => void {
  let { image, controllerId } = brokers;
  const ends: number[][] = [];
  return () => {
    if (controllerId !== brokers.controllerId) {
      controllerId = brokers.controllerId;
      if (controllerId) timeline.say("info", `Broker ${controllerId} is elected controller.`);
      else
        timeline.say("warn", "There is no controller. Electing one takes two connected brokers.");
    }
    if (image !== brokers.image) tellChanges(image, brokers.image, timeline);
    image = brokers.image;
    for (const [partition, { replicas }] of brokers.partitions.entries()) {
      ends[partition] = replicas.map((id, index) => {
        const before = ends[partition]?.[index] ?? 0;
        const end = brokers.replica(id, partition)?.logEndOffset ?? before;
        if (end < before) {
          timeline.say(
            "warn",
            `Broker ${id} drops ${count(before - end, "record")} from the end of partition ${partition}.`,
          );
        }
        return end;
      });
    }
  };
}

function tellChanges(before: MetadataImage, after: MetadataImage, timeline: Timeline): void {
  for (const { id, fenced } of after.brokers.values()) {
    if (fenced === before.brokers.get(id)?.fenced) continue;
    if (fenced) timeline.say("warn", `The controller fences broker ${id}: it may not lead.`);
    else timeline.say("good", `The controller unfences broker ${id}.`);
  }
  for (const [index, { isr, leader, leaderEpoch }] of partitionsIn(after).entries()) {
    const old = partitionsIn(before)[index];
    if (old && old.isr.length !== isr.length) {
      const members = isr.toSorted((a, b) => a - b).join(", ") || "none";
      const tone = isr.length > old.isr.length ? "good" : "warn";
      timeline.say(tone, `In-sync replicas of partition ${index}: ${members}.`);
    }
    if (leader === old?.leader) continue;
    if (leader === NONE) timeline.say("bad", `Partition ${index} has no leader.`);
    else timeline.say("info", `Broker ${leader} leads partition ${index} in epoch ${leaderEpoch}.`);
  }
}
