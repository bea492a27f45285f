/**
 * An operator who changes the voters amid the faults, and leaves brokers with old, new or mixed
 * `controller.quorum.voters` for their next start. Refusals and timeouts are expected.
 */
import type { Prng } from "../../../../src/core/base/prng.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { LossBudget } from "../../faults/loss-budget.ts";

const PAUSE_MS = [200, 4_000] as const;
const REQUEST_MS = 1_000;

export class VoterWorkload {
  readonly #cluster: Cluster;
  readonly #prng: Prng;
  readonly #listed: Map<number, readonly number[]>;

  /** `listed` is the shape's `listedVoters`. */
  constructor(cluster: Cluster, prng: Prng, listed: Map<number, readonly number[]>) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#listed = listed;
  }

  /** The last request has ended before the faults do. */
  start(budget: LossBudget, durationMs: number): void {
    const prng = this.#prng;
    const lastMs = durationMs - 2 * REQUEST_MS;
    for (let atMs = prng.between(...PAUSE_MS); atMs < lastMs; atMs += prng.between(...PAUSE_MS))
      this.#cluster.world.schedule(atMs, "change voters", () => this.#change(budget));
  }

  #change(budget: LossBudget): void {
    const [cluster, prng] = [this.#cluster, this.#prng];
    const ids = cluster.brokers.map(({ id }) => id);
    if (prng.chance(1, 3)) this.#listed.set(prng.pick(ids), cluster.voterIds);
    const voterIds = prng.shuffle(ids).slice(0, prng.pick([3, 3, 3, 4, 5]));
    const { id, running } = prng.pick(cluster.brokers);
    // Damage that lies unseen may cost a vote at any time, and a change may leave none to spare.
    if (running === undefined || !budget.isSound) return;
    cluster.note(`broker ${id} is asked for the voters ${voterIds}`);
    running.api
      .controller("change-voters", { voterIds, validateOnly: false }, REQUEST_MS)
      .catch(() => undefined);
  }
}
