import type { MembershipConfig, ShareGroupConfig } from "../config/group-config.ts";

/** The settings of one share group that a partition's leader applies. */
export type SharePartitionSettings = Omit<
  ShareGroupConfig,
  keyof MembershipConfig | "createsDeadLetterTopic" | "retentionHoldMs" | "maxRetentionHoldMs"
>;

/**
 * How much longer a worker's lock lasts. The worker renews more often than this, so it may be blocked
 * for the lock's whole duration, even from just before a renewal.
 */
export function lockGraceMs(
  settings: Pick<SharePartitionSettings, "lockDurationMs" | "isRenewalEnabled">,
): number {
  return settings.isRenewalEnabled ? Math.ceil(settings.lockDurationMs / 3) : 0;
}
