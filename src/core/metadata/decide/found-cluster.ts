/** The first records of a cluster. */
import { resolveConfig } from "../../config/values.ts";
import type { ClusterId } from "../../model/ids.ts";
import { HIGHEST_METADATA_VERSION } from "../../model/metadata-version.ts";
import { MIN_INSYNC_REPLICAS } from "../image-configs.ts";
import type { MetadataRecord } from "../records.ts";

/** `min.insync.replicas` is stored in the log because it must be the same on every broker. */
export function decideFoundCluster(
  clusterId: ClusterId,
  properties: ReadonlyMap<string, string>,
): readonly MetadataRecord[] {
  return [
    { type: "feature-level", name: "metadata.version", level: HIGHEST_METADATA_VERSION },
    { type: "cluster", clusterId },
    {
      type: "config",
      resource: "broker",
      name: "",
      key: MIN_INSYNC_REPLICAS,
      value: resolveConfig("broker", MIN_INSYNC_REPLICAS, { properties }).value,
    },
  ];
}
