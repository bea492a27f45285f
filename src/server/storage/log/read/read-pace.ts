/**
 * Limits the bytes of consumers' disk reads that start in one turn of the event loop. Reads that start
 * together end together, and checking and sending them all would delay replication. An idle loop turns
 * at once, so this limits neither the rate of a quiet broker nor the reads that wait for a slow disk.
 */
import { OVERLOAD } from "../../../../core/model/overload.ts";
import type { Batch } from "../../../../core/record/batch.ts";
import type { Clock, Timers } from "../../../../ports/clock.ts";
import type { Turns } from "../../../../ports/turns.ts";

interface PacePorts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "yield">;
  readonly turns: Pick<Turns, "pace">;
}

export class ReadPace {
  readonly #ports: PacePorts;
  #earnedCount = 0;
  #last: Promise<void> | undefined;
  #startedBytes = 0;

  constructor(ports: PacePorts) {
    this.#ports = ports;
  }

  /** Starts the reads in the order of the calls. */
  async run(bytes: number, read: () => Promise<readonly Batch[]>): Promise<readonly Batch[]> {
    const reading = this.#last?.then(read) ?? read();
    this.#count(bytes);
    const batches = await reading;
    // A read returns its first batch whatever its limit.
    this.#count(Math.max(0, (batches[0]?.bytes.length ?? 0) - bytes));
    return batches;
  }

  #count(bytes: number): void {
    const { clock, turns } = this.#ports;
    const { readBytes, shortReadBytes } = OVERLOAD.steps;
    const turnBytes = turns.pace.hasLightProducer(clock.monotonicMs()) ? shortReadBytes : readBytes;
    this.#startedBytes += bytes;
    for (; this.#startedBytes >= turnBytes; this.#startedBytes -= turnBytes) {
      this.#last = (this.#last ?? Promise.resolve()).then(() => this.#nextTurn());
    }
  }

  async #nextTurn(): Promise<void> {
    if (this.#earnedCount < 1) {
      const earnedSteps = this.#ports.turns.pace.measureTurn();
      await this.#ports.timers.yield();
      this.#earnedCount += earnedSteps();
    }
    this.#earnedCount--;
  }
}
