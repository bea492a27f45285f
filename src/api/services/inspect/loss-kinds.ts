/** What the removal of a topic, its records or a hold can lose. */
export const LOSS_KINDS = [
  "records",
  "remote",
  "schedules",
  "offsets",
  "jobs",
  "dead-letters",
  "streams",
] as const;
export type LossKind = (typeof LOSS_KINDS)[number];
