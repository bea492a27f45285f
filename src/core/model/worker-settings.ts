/** The group settings that a queue's workers store when they start, by the name of their option. */
export const WORKER_SETTINGS = {
  autoOffsetReset: "share.auto.offset.reset",
  isolationLevel: "share.isolation.level",
  deliveryCountLimit: "share.delivery.count.limit",
  lockDurationMs: "share.record.lock.duration.ms",
  deadLetterTopic: "errors.deadletterqueue.topic.name",
} as const;
