/**
 * Detects a second cluster with this cluster's id, such as one that was started from cloned disks. Each
 * would take the other's objects for orphans. The controller logs a random token and then stores it, so
 * a stored token that the metadata lacks was written by another cluster. Each token holds a catalog.
 */

import type { MetadataImage } from "../../../core/metadata/image.ts";
import type { TopicId } from "../../../core/model/ids.ts";
import type { Catalog, CatalogTopic } from "../../../core/tier/catalog.ts";
import { timeOfToken, tokensFolder } from "../../../core/tier/keys.ts";
import { inParallel } from "../../storage/in-parallel.ts";
import type { Bucket } from "../bucket.ts";
import { unlessDamaged } from "../unless-damaged.ts";

/** What the catalogs in the tokens of other clusters say. */
export interface ForeignTokens {
  /** False if there are such tokens, and none has a catalog. Release 0.3.0 wrote empty ones. */
  readonly isDescribed: boolean;
  /** The tiered topics of the newest catalog. */
  readonly topics: readonly CatalogTopic[];
  /** The time of that catalog, or 0. */
  readonly createdMs: number;
  /** The topics that are known to have no tiered records. */
  readonly untiered: ReadonlySet<TopicId>;
}

/** A bucket that refuses deletions may hold many tokens. */
const READS_AT_ONCE_COUNT = 16;

export function storedTokens(bucket: Bucket): Promise<string[]> {
  return bucket.names(tokensFolder(bucket.clusterId));
}

/**
 * The time of a token from a broker whose clock may be ahead: when the store received the previous one.
 * That keeps the catalogs in order.
 */
export async function timeByStore(bucket: Bucket, image: () => MetadataImage): Promise<number> {
  const folder = tokensFolder(bucket.clusterId);
  const receivedMs = new Map<string, number>();
  for await (const { key, modifiedMs } of bucket.list(folder)) receivedMs.set(key, modifiedMs);
  const previous = image().remoteTokens.at(-1) ?? "";
  return Math.max(timeOfToken(previous) + 1, receivedMs.get(folder + previous) ?? 0);
}

/** If no token is foreign, the cluster's own newest catalog says which topics are not tiered. */
export async function readForeignTokens(
  bucket: Bucket,
  stored: readonly string[],
  { remoteTokens }: MetadataImage,
): Promise<ForeignTokens> {
  const foreign = stored.filter((token) => !remoteTokens.includes(token));
  const isAlone = foreign.length === 0;
  let newest: Catalog | undefined;
  await inParallel(isAlone ? stored : foreign, READS_AT_ONCE_COUNT, async (token) => {
    const key = tokensFolder(bucket.clusterId) + token;
    const catalog = await unlessDamaged(bucket.readDocument<Catalog>("catalog", key));
    if ((catalog?.createdMs ?? -1) > (newest?.createdMs ?? -1)) newest = catalog;
  });
  const { topics = [], untiered = [], createdMs = 0 } = newest ?? {};
  const isDescribed = isAlone || newest !== undefined;
  return { isDescribed, createdMs, topics: isAlone ? [] : topics, untiered: new Set(untiered) };
}

/** Whether the active controller may delete from the store. */
export async function isSoleOwner(bucket: Bucket, image: () => MetadataImage): Promise<boolean> {
  const stored = await storedTokens(bucket);
  const { remoteTokens } = image();
  return stored.every((token) => remoteTokens.includes(token));
}
