/**
 * Shares the event loop between requests. Work that is short by itself still stalls a broker when a
 * thousand clients ask for it in the same turn, and `Timers.yield` resumes all of its callers at once.
 */
export interface Turns {
  /** Whether this turn has run so long that work which can wait should call `next`. */
  readonly isSpent: boolean;
  /** Whether work waits for a later turn. */
  readonly hasBacklog?: boolean;
  readonly pace: Pace;
  /**
   * Whether a small request that is sensitive to latency may start now. Each client may start a few
   * in a spent turn, until that turn is far too long.
   */
  admits(client: unknown): boolean;
  /**
   * Resolves in a later turn that has time left. Small work goes first, and large work has time of its
   * own in each turn. Owners, such as connections, take turns with their waiting work.
   */
  next(size: "small" | "large", owner?: unknown): Promise<void>;
}

/**
 * Paces bulk appends and disk reads, whose work comes later and so escapes the turn's clock. A light
 * producer's commit takes several turns, so they take small steps while one is active.
 */
export interface Pace {
  /** A producer with little in flight has appended a batch. */
  onLightBatch(nowMs: number): void;
  hasLightProducer(nowMs: number): boolean;
  /** Begins to measure a turn, and returns a function that gives the steps that it has earned. */
  measureTurn(): () => number;
}
