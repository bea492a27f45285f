interface Details {
  readonly seed: number;
  readonly faults: readonly string[];
  readonly timeline: readonly string[];
  readonly cause: unknown;
}

/** A seed failed. The message is the whole report, and `cause` is what the test or a process threw. */
export class SimulationError extends Error {
  override readonly name = "SimulationError";
  readonly seed: number;
  // Behind getters, so that test runners do not print them a second time.
  readonly #details: Details;

  constructor(message: string, details: Details) {
    super(message, details.cause === undefined ? {} : { cause: details.cause });
    this.seed = details.seed;
    this.#details = details;
  }

  /** The random faults that remain after shrinking. */
  get faults(): readonly string[] {
    return this.#details.faults;
  }

  /** The whole timeline of the run with those faults. */
  get timeline(): readonly string[] {
    return this.#details.timeline;
  }
}
