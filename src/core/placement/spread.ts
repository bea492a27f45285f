/**
 * The rule for spreading a partition's replicas, or the voters. They use as many racks as possible,
 * and then lie evenly on machines and racks. Liveness and load only choose among the brokers that
 * this rule ranks equally.
 */
import type { BrokerId } from "../model/ids.ts";

export interface PlacedBroker {
  readonly id: BrokerId;
  /** Brokers without a rack count as one rack. */
  readonly rack: string | null;
  /** Unique within the rack. If it is unknown, the broker counts as a machine of its own. */
  readonly machine?: string | undefined;
  readonly live: boolean;
}

/** More than any number of replicas, so that one number can hold three ranked counts. */
const RANK = 2 ** 12;

export class Topology {
  /** The brokers of each machine, sorted by id. */
  readonly machines: readonly (readonly PlacedBroker[])[];
  readonly #places = new Map<BrokerId, { rack: number; machine: number; position: number }>();
  readonly #live: readonly BrokerId[];
  readonly #racksCount: number;
  readonly #verdicts = new Map<string, boolean>();

  constructor(brokers: readonly PlacedBroker[]) {
    const machines = new Map<string, PlacedBroker[]>();
    for (const broker of [...brokers].sort((left, right) => left.id - right.id)) {
      const key = JSON.stringify([broker.rack ?? "", broker.machine || broker.id]);
      machines.set(key, [...(machines.get(key) ?? []), broker]);
    }
    const racks = [...new Set(brokers.map(({ rack }) => rack ?? ""))];
    this.machines = [...machines.values()];
    for (const [machine, members] of this.machines.entries()) {
      for (const [position, { id, rack }] of members.entries()) {
        this.#places.set(id, { rack: racks.indexOf(rack ?? ""), machine, position });
      }
    }
    this.#live = brokers.filter(({ live }) => live).map(({ id }) => id);
    this.#racksCount = racks.length;
  }

  /** How much the broker shares with the replicas, apart from `replaced`. Lower is better. */
  overlap(id: BrokerId, replicas: readonly BrokerId[], replaced: BrokerId = id): number {
    const own = this.#places.get(id);
    let inRack = 0;
    let onMachine = 0;
    for (const other of replicas) {
      const place = other === replaced ? undefined : this.#places.get(other);
      if (place === undefined || place.rack !== own?.rack) continue;
      if (this.#racksCount > 1) inRack++;
      if (place.machine === own.machine) onMachine++;
    }
    return (Math.min(inRack, 1) * RANK + onMachine) * RANK + inRack;
  }

  /** Whether `to` is spread better than `from`, which has as many replicas. */
  improves(from: readonly BrokerId[], to: readonly BrokerId[]): boolean {
    const total = (ids: readonly BrokerId[]): number =>
      ids.reduce((sum, id, index) => sum + this.overlap(id, ids.slice(0, index)), 0);
    return total(to) < total(from);
  }

  /** Whether moving one of the replicas to a live broker would spread them better. */
  isBadlySpread(replicas: readonly BrokerId[]): boolean {
    if (this.machines.length < 2) return false;
    if (replicas.every((id) => this.overlap(id, replicas) === 0)) return false;
    const key = [...replicas].sort((left, right) => left - right).join();
    const verdict =
      this.#verdicts.get(key) ?? replicas.some((id) => this.betterThan(id, replicas).length > 0);
    this.#verdicts.set(key, verdict);
    return verdict;
  }

  /** The live brokers that would spread the replicas better than the replica on `from` does. */
  betterThan(from: BrokerId, replicas: readonly BrokerId[]): readonly BrokerId[] {
    const now = this.overlap(from, replicas);
    if (now === 0) return [];
    return this.#live.filter(
      (to) => !replicas.includes(to) && this.overlap(to, replicas, from) < now,
    );
  }

  machinesCountOf(ids: readonly BrokerId[]): number {
    return new Set(ids.flatMap((id) => this.#places.get(id)?.machine ?? [])).size;
  }

  /** Whether both have the same position among the brokers of their machines. */
  areAligned(left: BrokerId, right: BrokerId): boolean {
    return this.#places.get(left)?.position === this.#places.get(right)?.position;
  }
}

/** The first item with the lowest cost. Each further cost decides only the ties of those before it. */
export function least<Item>(
  items: readonly Item[],
  ...costs: readonly ((item: Item) => number)[]
): Item | undefined {
  const tied = [...items];
  let tiedCount = tied.length;
  for (const costOf of costs) {
    if (tiedCount < 2) break;
    let lowest = Number.POSITIVE_INFINITY;
    let keptCount = 0;
    for (let index = 0; index < tiedCount; index++) {
      const item = tied[index] as Item;
      const cost = costOf(item);
      if (cost > lowest) continue;
      if (cost < lowest) keptCount = 0;
      lowest = cost;
      tied[keptCount++] = item;
    }
    tiedCount = keptCount;
  }
  return tied[0];
}
