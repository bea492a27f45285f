/** When each activity, such as "the producer writes events-1", last began something that succeeded. */
export class Progress {
  readonly #beganMs = new Map<string, number>();

  /** Declares an activity. Call the result after each success, with the time at which it began. */
  track(activity: string): (beganMs?: number) => void {
    this.#beganMs.set(activity, Number.NEGATIVE_INFINITY);
    return (beganMs = performance.now()) => {
      this.#beganMs.set(activity, Math.max(beganMs, this.#beganMs.get(activity) as number));
    };
  }

  /** The activities that have finished nothing that began after `sinceMs`. */
  stalled(sinceMs: number): string[] {
    return [...this.#beganMs].filter(([, ms]) => ms <= sinceMs).map(([activity]) => activity);
  }
}
