/** Tells whether the broker holds its clients back most of the time, and reports it. */
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import type { SaturationCause } from "../access/broker-api.ts";

const SAMPLE_MS = 1_000;
const SAMPLES_COUNT = 10;
/** Saturation begins above the first share of the samples, and ends below the second. */
const SHARE = { begins: 1 / 2, ends: 1 / 4 } as const;

export class Saturation {
  readonly #ports: Ports;
  readonly #timer: Timer;
  readonly #samples: (SaturationCause | undefined)[] = [];
  #cause: SaturationCause | undefined;
  #sinceMs = 0;

  constructor(ports: Ports, writesWaitFor: () => SaturationCause | undefined) {
    this.#ports = ports;
    this.#timer = ports.timers.every(SAMPLE_MS, () => {
      this.#add(writesWaitFor() ?? (ports.turns.hasBacklog === true ? "cpu" : undefined));
    });
    ports.meter.onCollect((set) => {
      for (const cause of ["commits", "cpu"]) {
        set("ottla_broker_saturated", { cause }, cause === this.#cause ? 1 : 0);
      }
    });
  }

  /** Undefined unless the broker is saturated. */
  get cause(): SaturationCause | undefined {
    return this.#cause;
  }

  close(): void {
    this.#timer.cancel();
  }

  #add(sample: SaturationCause | undefined): void {
    const { clock, logger } = this.#ports;
    if (this.#samples.push(sample) > SAMPLES_COUNT) this.#samples.shift();
    const held = this.#samples.filter((cause) => cause !== undefined);
    const wasSaturated = this.#cause !== undefined;
    if (held.length > SAMPLES_COUNT * (wasSaturated ? SHARE.ends : SHARE.begins)) {
      const cpuCount = held.filter((cause) => cause === "cpu").length;
      this.#cause = 2 * cpuCount > held.length ? "cpu" : "commits";
      if (wasSaturated) return;
      this.#sinceMs = clock.monotonicMs();
      logger.warn("the broker is saturated, and slows its clients down", { cause: this.#cause });
    } else if (wasSaturated) {
      this.#cause = undefined;
      const seconds = Math.round((clock.monotonicMs() - this.#sinceMs) / 1_000);
      logger.info("the broker is no longer saturated", { seconds });
    }
  }
}
