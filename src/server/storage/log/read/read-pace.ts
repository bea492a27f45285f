/**
 * Limits the bytes of consumers' disk reads that start in one turn of the event loop. Reads that start
 * together end together, and checking and sending them all would delay replication. An idle loop turns
 * at once, so this limits neither the rate of a quiet broker nor the reads that wait for a slow disk.
 */
import type { Batch } from "../../../../core/record/batch.ts";
import type { Timers } from "../../../../ports/clock.ts";
import { measureTurn, type StepPorts } from "../../../concurrency/bulk-steps.ts";

const TURN_BYTES = { usual: 2 * 1024 * 1024, short: 512 * 1024 } as const;
const TURN_MS = { usual: 16, longest: 64 } as const;

interface PacePorts extends StepPorts {
  readonly timers: Pick<Timers, "yield">;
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
    const isShort = clock.monotonicMs() < (turns.light?.activeUntilMs ?? 0);
    const turnBytes = isShort ? TURN_BYTES.short : TURN_BYTES.usual;
    this.#startedBytes += bytes;
    for (; this.#startedBytes >= turnBytes; this.#startedBytes -= turnBytes) {
      this.#last = (this.#last ?? Promise.resolve()).then(() => this.#nextTurn());
    }
  }

  async #nextTurn(): Promise<void> {
    if (this.#earnedCount < 1) {
      const earnedSteps = measureTurn(this.#ports, TURN_MS);
      await this.#ports.timers.yield();
      this.#earnedCount += earnedSteps();
    }
    this.#earnedCount--;
  }
}
