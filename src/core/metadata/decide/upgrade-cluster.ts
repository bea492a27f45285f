/** Raises `metadata.version` once every registered broker supports the new level. */
import { OttlaError } from "../../model/errors.ts";
import { formatRange } from "../../model/metadata-version.ts";
import type { MetadataImage } from "../image.ts";
import * as is from "../shapes.ts";
import type { Decision } from "./decision.ts";

export const UPGRADE_CLUSTER = is.object({
  /** Default: the highest level that any registered broker supports. */
  metadataVersion: is.optional(is.integer(0)),
  validateOnly: is.boolean,
});
export type UpgradeCluster = is.Of<typeof UPGRADE_CLUSTER>;

export interface UpgradeClusterResult {
  readonly previousMetadataVersion: number;
  readonly metadataVersion: number;
  /** The broker that was asked adds these two, if there are any. */
  readonly dormantTieringTopics?: string[];
  readonly topicsWithoutSpareReplica?: string[];
}

export function decideUpgradeCluster(
  image: MetadataImage,
  request: UpgradeCluster,
): Decision<UpgradeClusterResult> {
  const current = image.metadataVersion;
  // Fenced brokers count too: one that is down could not rejoin a cluster at a higher level.
  const brokers = [...image.brokers.values()].sort((left, right) => left.id - right.id);
  const highest = Math.max(current, ...brokers.map(({ features }) => features[1]));
  const level = request.metadataVersion ?? highest;
  if (level < current) {
    throw refusal(`metadata.version cannot be lowered from ${current} to ${level}`);
  }
  if (level > highest) {
    throw refusal(`no broker supports metadata.version ${level}; the highest level is ${highest}`);
  }
  const behind = brokers
    .filter(({ features }) => features[1] < level)
    .map(
      ({ id, features, fenced }) =>
        `broker ${id} supports ${formatRange(features)}${fenced ? " and is fenced" : ""}`,
    );
  if (behind.length > 0) {
    throw refusal(`metadata.version cannot be raised to ${level}: ${behind.join(", ")}`);
  }
  const reply = { previousMetadataVersion: current, metadataVersion: level };
  if (level === current || request.validateOnly) return { records: [], reply };
  return { records: [{ type: "feature-level", name: "metadata.version", level }], reply };
}

function refusal(message: string): OttlaError {
  return new OttlaError("FEATURE_UPDATE_FAILED", message, { field: "metadata.version" });
}
