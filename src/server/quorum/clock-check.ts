/**
 * A starting broker has only its machine's clock to begin the cluster time with. It therefore
 * registers only once another node's clock agrees with it.
 */
import { OttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { Logger } from "../../ports/logger.ts";
import type { AgreedTimeFile } from "./agreed-time-file.ts";
import { outOfStep } from "./clock-agreement.ts";
import type { ClusterClock } from "./cluster-clock.ts";

/** Running brokers reconnect within this time. A sole voter that hears none goes on alone. */
const LISTEN_MS = 2_000;

export interface ClockCheckOptions {
  readonly clock: ClusterClock;
  /** `broker.clock.offset.max.ms`. 0 disables the check. */
  readonly toleranceMs: number;
  readonly votersCount: () => number;
  readonly isVoter: (id: BrokerId) => boolean;
  /** Only a voter has one. */
  readonly agreedTime?: AgreedTimeFile | undefined;
}

export class ClockCheck {
  readonly #logger: Logger;
  readonly #options: ClockCheckOptions;
  #sinceMs: number | undefined;
  #problem = "";

  constructor(logger: Logger, options: ClockCheckOptions) {
    this.#logger = logger;
    this.#options = options;
    const { agreedTime, clock, toleranceMs } = options;
    // The controller and the listeners already answer requests before the check has passed.
    clock.isUnchecked = () =>
      toleranceMs > 0 &&
      clock.readings().every(({ aheadMs }) => Math.abs(aheadMs + clock.offsetMs) > toleranceMs);
    if (agreedTime === undefined) return;
    clock.onReading = (otherMs) => {
      if (Math.abs(otherMs - clock.wallMs()) <= toleranceMs) agreedTime.store(clock.wallMs());
    };
  }

  /** Why the check has not passed, or "". */
  get problem(): string {
    return this.#problem;
  }

  /** The error that ends the broker if most voters contradict its clock. */
  refusal(): OttlaError | undefined {
    const { clock, isVoter, toleranceMs, votersCount } = this.#options;
    if (toleranceMs === 0) return undefined;
    const voters = clock.readings().filter(({ id }) => isVoter(id));
    const verdict = outOfStep(voters, { toleranceMs, votersCount: votersCount() });
    if (verdict === undefined) return undefined;
    const message = this.#describe(verdict.aheadMs, `voters ${verdict.voterIds.join(", ")}`);
    return new OttlaError("CLOCK_OUT_OF_STEP", message, { field: "broker.clock.offset.max.ms" });
  }

  /** Call it before each attempt at the first registration. */
  passes(): boolean {
    const { clock, toleranceMs } = this.#options;
    this.#sinceMs ??= clock.monotonicMs();
    const hasListened = clock.monotonicMs() - this.#sinceMs >= LISTEN_MS;
    const readings = clock.readings();
    const [other] = readings;
    const agrees = readings.some(({ aheadMs }) => Math.abs(aheadMs) <= toleranceMs);
    const isTrusted = agrees || toleranceMs === 0 || (!other && clock.isOnlyNode());
    if (!isTrusted && !hasListened) return false;
    if (!isTrusted && other) return this.#wait(other.aheadMs, `node ${other.id}`);
    clock.reset();
    if (!isTrusted) {
      // Whatever got too old a timestamp would expire as soon as the clock is set.
      const behindMs = (this.#options.agreedTime?.foundMs ?? -Infinity) - clock.wallMs();
      if (behindMs > toleranceMs) return this.#wait(behindMs, "the cluster when it last ran");
      clock.awaitConfirmation(toleranceMs);
    }
    clock.isUnchecked = () => false;
    this.#problem = "";
    return true;
  }

  #wait(aheadMs: number, whose: string): false {
    if (this.#problem !== "") return false;
    this.#problem = this.#describe(aheadMs, whose);
    this.#logger.warn("the broker waits until another node's clock agrees with its own", {
      reason: this.#problem,
      action: "Set the clock that is wrong (chronyd, ntpd), or start the other nodes.",
    });
    return false;
  }

  #describe(aheadMs: number, whose: string): string {
    const seconds = Math.round(Math.abs(aheadMs) / 1_000);
    const where = aheadMs > 0 ? "behind" : "ahead of";
    return `this clock is ${seconds} s ${where} that of ${whose}; broker.clock.offset.max.ms is ${this.#options.toleranceMs}`;
  }
}
