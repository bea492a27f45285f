/** The settings of one share group that a partition's leader applies. */
export interface SharePartitionSettings {
  /** `share.record.lock.duration.ms` */
  readonly lockDurationMs: number;
  /** `share.delivery.count.limit` */
  readonly deliveryCountLimit: number;
  /** `share.partition.max.record.locks` */
  readonly maxRecordLocks: number;
  /** `share.retry.backoff.ms` */
  readonly retryBackoffMs: number;
  /** `share.retry.backoff.max.ms` */
  readonly maxRetryBackoffMs: number;
  /** `share.paused` */
  readonly isPaused: boolean;
  /** `share.renew.acknowledge.enable` */
  readonly isRenewalEnabled: boolean;
  /** `share.auto.offset.reset`. A number is the duration of `by_duration` in ms. */
  readonly autoOffsetReset: "earliest" | "latest" | number;
  /** `share.isolation.level` */
  readonly isolationLevel: "read_uncommitted" | "read_committed";
  /** `errors.deadletterqueue.topic.name`, or "" for none. */
  readonly deadLetterTopic: string;
  /** `errors.deadletterqueue.copy.record.enable` */
  readonly copiesDeadRecords: boolean;
}

/**
 * How much longer a worker's lock lasts. The worker renews more often than this, so it may be blocked
 * for the lock's whole duration, even from just before a renewal.
 */
export function lockGraceMs(
  settings: Pick<SharePartitionSettings, "lockDurationMs" | "isRenewalEnabled">,
): number {
  return settings.isRenewalEnabled ? Math.ceil(settings.lockDurationMs / 3) : 0;
}
