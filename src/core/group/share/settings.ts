/** The membership settings of one share group, with the group's own overrides applied. */
export interface ShareGroupSettings {
  /** `group.share.session.timeout.ms` */
  readonly sessionTimeoutMs: number;
  /** `group.share.heartbeat.interval.ms` */
  readonly heartbeatIntervalMs: number;
  /** `group.share.max.size` */
  readonly maxSize: number;
}
