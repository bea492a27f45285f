/** The order in which the jobs of several clients get a worker thread. */

/** The client that a job is for. */
export interface JobOwner {
  /** Its principal and host. */
  readonly caller: string;
  /** Tells apart the clients of one caller, such as anonymous ones behind a proxy. */
  readonly connection: unknown;
  /** Aborts when the client has gone. */
  readonly signal?: AbortSignal | undefined;
}

/** More owners than the listeners have connections. */
const REMEMBERED_COUNT = 10_000;

/**
 * Turns alternate between the job of the owner with the fewest costly jobs and the oldest job. So a
 * new client never waits for another's backlog, and new connections cannot starve an old one.
 */
export class JobQueue<Job extends { readonly owner: JobOwner }> {
  readonly #jobs = new Set<Job>();
  /** By caller and by connection, since the queue was last idle. */
  readonly #costs = new Map<unknown, number>();
  #isOldestTurn = false;

  get jobs(): ReadonlySet<Job> {
    return this.#jobs;
  }

  add(job: Job): void {
    this.#jobs.add(job);
  }

  delete(job: Job): void {
    this.#jobs.delete(job);
  }

  /** Counts a costly job against its owner. */
  charge({ caller, connection }: JobOwner): void {
    if (this.#costs.size >= REMEMBERED_COUNT) this.forgive();
    for (const key of [caller, connection]) this.#costs.set(key, this.#costOf(key) + 1);
  }

  forgive(): void {
    this.#costs.clear();
  }

  take(): Job | undefined {
    let [next] = this.#jobs;
    if (next === undefined) return undefined;
    if (!this.#isOldestTurn) {
      for (const job of this.#jobs) if (this.#compare(job.owner, next.owner) <= 0) next = job;
    }
    this.#jobs.delete(next);
    this.#isOldestTurn = this.#jobs.size > 0 && !this.#isOldestTurn;
    return next;
  }

  #compare(left: JobOwner, right: JobOwner): number {
    return (
      this.#costOf(left.caller) - this.#costOf(right.caller) ||
      this.#costOf(left.connection) - this.#costOf(right.connection)
    );
  }

  #costOf(key: unknown): number {
    return this.#costs.get(key) ?? 0;
  }
}
