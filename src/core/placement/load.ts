import type { BrokerId } from "../model/ids.ts";

/** Counts the replicas and the preferred leaders on each broker. */
export class Load {
  readonly #replicas: Map<BrokerId, number>;
  readonly #leaders: Map<BrokerId, number>;

  constructor(copied?: Load) {
    this.#replicas = new Map(copied ? copied.#replicas : []);
    this.#leaders = new Map(copied ? copied.#leaders : []);
  }

  replicasOn(id: BrokerId): number {
    return this.#replicas.get(id) ?? 0;
  }

  leadersOn(id: BrokerId): number {
    return this.#leaders.get(id) ?? 0;
  }

  /** Adds one partition, or removes it with a `step` of -1. */
  count(replicas: readonly BrokerId[], step: 1 | -1 = 1): void {
    for (const id of replicas) this.#replicas.set(id, this.replicasOn(id) + step);
    const [leader] = replicas;
    if (leader !== undefined) this.#leaders.set(leader, this.leadersOn(leader) + step);
  }
}
