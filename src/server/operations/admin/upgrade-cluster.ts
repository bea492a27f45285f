/** A request to raise `metadata.version`, as the broker that receives it handles it. */

import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import { bypassOf } from "../../../core/config/security/peer-authentication.ts";
import type { UpgradeCluster, UpgradeClusterResult } from "../../../core/metadata/commands.ts";
import { dormantTopics } from "../../../core/metadata/decide/topics/tiering-checks.ts";
import { decideUpgradeCluster } from "../../../core/metadata/decide/upgrade-cluster.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import {
  ACKS_ONE_METADATA_VERSION,
  HIGHEST_METADATA_VERSION,
} from "../../../core/model/metadata-version.ts";
import { topicsWithoutSpareReplica } from "../../../core/replica/acks-one.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { MetadataBarrier } from "../metadata-barrier.ts";

export interface UpgradeContext {
  readonly ports: Pick<Ports, "clock" | "timers">;
  readonly config: BrokerConfig;
  readonly barrier: Pick<MetadataBarrier, "pass">;
  readonly image: () => MetadataImage;
  readonly askController: (
    request: UpgradeCluster,
    timeoutMs: number,
  ) => Promise<UpgradeClusterResult>;
}

const RETRY_MS = 100;
const NAMED_TOPICS_COUNT = 1_000;

/**
 * The broker decides on its own up-to-date metadata first, and forwards only an upgrade that changes it.
 * An upgrade follows a rolling restart, so it often has to wait for the election of a controller.
 */
export async function upgradeCluster(
  { askController, barrier, config, image, ports }: UpgradeContext,
  request: UpgradeCluster,
  timeoutMs: number,
): Promise<UpgradeClusterResult> {
  refuseBypass(config, request);
  const deadlineMs = ports.clock.monotonicMs() + timeoutMs;
  const remainingMs = (): number => deadlineMs - ports.clock.monotonicMs();
  while (!(await barrier.pass())) {
    if (remainingMs() <= RETRY_MS) {
      const message = "the broker cannot confirm its metadata with the controller";
      throw new OttlaError("NO_QUORUM", message);
    }
    await ports.timers.sleep(RETRY_MS);
  }
  const { records, reply } = decideUpgradeCluster(image(), request);
  const result = records.length === 0 ? reply : await askController(request, remainingMs());
  const { metadataVersion: level, previousMetadataVersion: previous } = result;
  const dormant = dormantTopics(image());
  const tight =
    previous < ACKS_ONE_METADATA_VERSION
      ? topicsWithoutSpareReplica(image(), config.properties, level)
      : [];
  return {
    ...result,
    ...(dormant.length > 0 && { dormantTieringTopics: dormant.slice(0, NAMED_TOPICS_COUNT) }),
    ...(tight.length > 0 && { topicsWithoutSpareReplica: tight.slice(0, NAMED_TOPICS_COUNT) }),
  };
}

/** If every broker had this problem, their registrations alone would show no level to upgrade to. */
function refuseBypass(config: BrokerConfig, request: UpgradeCluster): void {
  const level = request.metadataVersion ?? HIGHEST_METADATA_VERSION;
  const bypass = bypassOf(config);
  if (bypass === undefined || level < bypass.level) return;
  const message = `metadata.version cannot be raised to ${level}: on broker ${config.nodeId}, ${bypass.message}. Levels up to ${bypass.level - 1} do not need that`;
  throw new OttlaError("FEATURE_UPDATE_FAILED", message, { field: "metadata.version" });
}
