/** What the HTTP requests of one broker hold together, and what gives way at a limit. */

import type { WorkMemory } from "../../ports/work-memory.ts";
import type { ClientSpeed } from "../services/gateway/client-speed.ts";
import type { HttpLimits } from "./limits.ts";

/** A limited amount that requests take parts of, such as bytes of bodies. */
export class Allowance {
  readonly limit: number;
  readonly #held = new Map<ClientSpeed, number>();
  readonly #presentLimit: () => number;
  #total = 0;

  constructor(limit: number, budget?: WorkMemory) {
    this.limit = limit;
    this.#presentLimit = budget?.addPool(limit, () => this.#total) ?? (() => limit);
  }

  get total(): number {
    return this.#total;
  }

  /** Whether `amount` fits. Stalled clients are cut off as far as that is needed. */
  makeRoom(client: ClientSpeed, amount: number): boolean {
    for (const other of this.#held.keys()) {
      if (this.#fits(client, amount)) return true;
      if (other === client || !other.isStalled) continue;
      other.cutOff();
      this.release(other);
    }
    return this.#fits(client, amount);
  }

  /** A request that is alone has the whole limit, so that the largest one can always be served. */
  #fits(client: ClientSpeed, amount: number): boolean {
    const isAlone = this.#total === (this.#held.get(client) ?? 0);
    return this.#total + amount <= (isAlone ? this.limit : this.#presentLimit());
  }

  add(client: ClientSpeed, amount: number): void {
    this.#held.set(client, (this.#held.get(client) ?? 0) + amount);
    this.#total += amount;
  }

  /** Adds `amount` if it fits. */
  take(client: ClientSpeed, amount: number): boolean {
    const fits = this.makeRoom(client, amount);
    if (fits) this.add(client, amount);
    return fits;
  }

  release(client: ClientSpeed): void {
    this.#total -= this.#held.get(client) ?? 0;
    this.#held.delete(client);
  }
}

export type Usage = Readonly<Record<"streams" | "bodies" | "elements" | "responses", Allowance>>;

export function newUsage(limits: HttpLimits, budget?: WorkMemory): Usage {
  return {
    streams: new Allowance(limits.streamsCount),
    bodies: new Allowance(limits.bodiesBytes, budget),
    elements: new Allowance(limits.elementsCount, budget),
    responses: new Allowance(limits.responsesBytes, budget),
  };
}
