/**
 * Detects a second cluster with this cluster's id, such as one that was started from cloned disks. Each
 * would take the other's objects for orphans. The controller logs a random token and then stores it, so
 * a stored token that the metadata lacks was written by another cluster.
 */

import type { MetadataImage } from "../../../core/metadata/image.ts";
import { byCodeUnits } from "../../../core/security/order.ts";
import { tokensFolder } from "../../../core/tier/keys.ts";
import type { Bucket } from "../bucket.ts";

export async function storedTokens(bucket: Bucket): Promise<string[]> {
  const folder = tokensFolder(bucket.clusterId);
  const tokens: string[] = [];
  for await (const { key } of bucket.list(folder)) tokens.push(key.slice(folder.length));
  return tokens.sort(byCodeUnits);
}

/** Whether the active controller may delete from the store. */
export async function isSoleOwner(bucket: Bucket, image: () => MetadataImage): Promise<boolean> {
  const stored = await storedTokens(bucket);
  const { remoteTokens } = image();
  return stored.every((token) => remoteTokens.includes(token));
}
