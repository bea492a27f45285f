/**
 * When partitions were created. The times follow the controller's clock, but each is above all
 * earlier ones, so they order partitions exactly whatever the clocks do.
 */
import { BEGINNINGS_METADATA_VERSION } from "../model/metadata-version.ts";
import type { MetadataImage } from "./image.ts";
import type { PartitionState } from "./records.ts";

/** The field for the partitions that one decision creates. It is empty below its level. */
export function creationTime(image: MetadataImage, wallMs = 0): Pick<PartitionState, "createdMs"> {
  const lastMs = lastCreationMs(image);
  return lastMs === undefined ? {} : { createdMs: Math.max(wallMs, lastMs + 1) };
}

/** Every later partition gets a higher time. Undefined if the cluster's level stores none. */
export function lastCreationMs(image: MetadataImage): number | undefined {
  if (image.metadataVersion < BEGINNINGS_METADATA_VERSION) return undefined;
  return image.lastCreatedMs ?? 0;
}
