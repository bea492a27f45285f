/** Evaluates cron expressions. The answer depends only on the arguments and on Node's time zone data. */
export interface Calendar {
  /**
   * For a new schedule: throws INVALID_RECORD if the expression or the zone is ambiguous,
   * or the zone is known to be outdated.
   */
  check(cron: string, timeZone: string): void;
  /** Whether the time zone data may be wrong about the zone. */
  isOutdated(timeZone: string, nowMs: number): boolean;
  /**
   * The first matching time after `afterMs`, or undefined if there is none. Throws INVALID_RECORD for
   * a bad expression or an unknown time zone.
   */
  next(cron: string, timeZone: string, afterMs: number): number | undefined;
}
