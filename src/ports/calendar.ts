/** Evaluates cron expressions. The answer depends only on the arguments. */
export interface Calendar {
  /**
   * The first matching time after `afterMs`, or undefined if there is none. Throws INVALID_RECORD for
   * a bad expression or an unknown time zone.
   */
  next(cron: string, timeZone: string, afterMs: number): number | undefined;
}
