/** What a history says about the records of share groups. */
import type { EventLine, InvokeOf } from "./format.ts";
import { OPEN, type Outcome } from "./outcome.ts";

type EventOf<Name> = Extract<EventLine, { readonly f: Name }>;
export type AcquireLine = EventOf<"acquire">;
export type DrainedLine = EventOf<"drained">;

export interface Settlement {
  readonly invoke: InvokeOf<"settle">;
  readonly delivery: AcquireLine;
  completedAt: number;
  outcome: Outcome;
}

/** One record, as one group saw it. */
export interface Job {
  readonly group: string;
  readonly key: string;
  readonly offset: number;
  readonly deliveries: AcquireLine[];
  readonly settlements: Settlement[];
  readonly letters: EventOf<"deadLetter">[];
}

export class QueueTables {
  readonly jobs = new Map<string, Job>();
  readonly drains: DrainedLine[] = [];
  readonly #deliveries = new Map<number, AcquireLine>();

  find(group: string, key: string, offset: number): Job | undefined {
    return this.jobs.get(`${key} ${offset} ${group}`);
  }

  take(line: EventOf<"acquire" | "deadLetter" | "drained">): void {
    if (line.f === "drained") this.drains.push(line);
    else if (line.f === "deadLetter") this.#job(line).letters.push(line);
    else {
      this.#job(line).deliveries.push(line);
      this.#deliveries.set(line.i, line);
    }
  }

  /** Undefined unless the line names an `acquire` of its own process. */
  settle(invoke: InvokeOf<"settle">): Settlement | undefined {
    const delivery = this.#deliveries.get(invoke.delivery);
    if (delivery?.p !== invoke.p) return undefined;
    const settlement: Settlement = { invoke, delivery, completedAt: -1, outcome: OPEN };
    this.#job(delivery).settlements.push(settlement);
    return settlement;
  }

  #job({ group, key, offset }: Pick<Job, "group" | "key" | "offset">): Job {
    const known = this.find(group, key, offset);
    if (known !== undefined) return known;
    const job = { group, key, offset, deliveries: [], settlements: [], letters: [] };
    this.jobs.set(`${key} ${offset} ${group}`, job);
    return job;
  }
}
