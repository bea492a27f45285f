import { DEAD_LETTER_TOPIC } from "../config/group-config.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { configResource } from "../metadata/image-configs.ts";

/** If the offsets of `<queue>.redrive` expired, the next redrive would repeat jobs that have run. */
export function holdsRedriveMarks({ configs }: MetadataImage, groupId: string): boolean {
  if (!groupId.endsWith(".redrive")) return false;
  const queue = groupId.slice(0, groupId.lastIndexOf("."));
  return configs.get(configResource("group", queue))?.has(DEAD_LETTER_TOPIC) === true;
}
