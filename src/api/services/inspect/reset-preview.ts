/**
 * A previewed reset as one word, such as `orders:0=40,1=52/returns:0=7@3f2a9c01`. It has the new
 * offsets, and a checksum of the state that they were planned from.
 */

import type { TopicDescription, TopicPartition } from "../../../client/index.ts";
import { utf8 } from "../../../core/base/bytes.ts";
import { murmur2 } from "../../../core/base/murmur2.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { PlannedOffset } from "./reset-plan.ts";

const TOPIC = /^([\w.-]+):(\d{1,10}=\d{1,16}(?:,\d{1,10}=\d{1,16})*)$/;

/** New records do not change the checksum, so that a busy topic can be reset. */
export function previewOf(
  groupId: string,
  plan: readonly PlannedOffset[],
  topics: ReadonlyMap<string, TopicDescription>,
): string {
  const state: unknown[] = [groupId];
  const parts = [...Map.groupBy(plan, ({ topic }) => topic)].map(([name, offsets]) => {
    const { id, partitions, rewindEpoch } = topics.get(name) ?? {};
    const moves = offsets.map((each) => [each.partition, each.currentOffset, each.newOffset]);
    state.push([id, rewindEpoch, partitions?.length, moves]);
    return `${name}:${offsets.map((each) => `${each.partition}=${each.newOffset}`).join(",")}`;
  });
  const checksum = murmur2(utf8(JSON.stringify(state))) >>> 0;
  return `${parts.join("/")}@${checksum.toString(16).padStart(8, "0")}`;
}

/** Throws INVALID_REQUEST. */
export function previewedOffsets(
  preview: string,
): (TopicPartition & { readonly offset: number })[] {
  const topics = /^(.+)@[\da-f]{8}$/.exec(preview)?.[1] ?? "";
  return topics.split("/").flatMap((part) => {
    const [, topic, pairs] = TOPIC.exec(part) ?? [];
    if (topic === undefined || pairs === undefined) {
      const message = `previewed is ${JSON.stringify(preview.slice(0, 100))}; expected the value that a preview returned`;
      throw new OttlaError("INVALID_REQUEST", message, { field: "previewed" });
    }
    return pairs.split(",").map((pair) => {
      const [partition = 0, offset = 0] = pair.split("=").map(Number);
      return { topic, partition, offset };
    });
  });
}
