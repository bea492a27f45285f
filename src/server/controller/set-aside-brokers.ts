/** Acts during one term on the brokers that are set aside: it logs the verdicts, and moves the leaders. */

import { decideHandOver } from "../../core/metadata/decide/brokers/hand-over.ts";
import type { SetAsideVerdicts } from "../../core/metadata/health/set-aside-verdicts.ts";
import { SET_ASIDE_ADVICE, type SetAsideBroker } from "../../core/model/set-aside.ts";
import { SLOW } from "../../core/model/slow-brokers.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ActiveTerm } from "./active-term.ts";
import type { MetadataChanges } from "./metadata-changes.ts";
import { STEP_PARTITIONS } from "./partition-moves.ts";

export interface SetAsideBrokersOptions {
  readonly active: ActiveTerm;
  readonly verdicts: SetAsideVerdicts;
  readonly changes: MetadataChanges;
}

export class SetAsideBrokers {
  readonly #ports: Ports;
  readonly #options: SetAsideBrokersOptions;
  #logged: readonly SetAsideBroker[] = [];
  #scanAtMs = 0;

  constructor(ports: Ports, options: SetAsideBrokersOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  tick(): void {
    const { active, changes, verdicts } = this.#options;
    const nowMs = this.#ports.clock.monotonicMs();
    const { setAside } = verdicts;
    this.#log(this.#logged, setAside);
    this.#logged = setAside;
    if (setAside.length === 0 || nowMs < this.#scanAtMs) return;
    const records = decideHandOver(active.image, verdicts, STEP_PARTITIONS);
    if (records.length < STEP_PARTITIONS) this.#scanAtMs = nowMs + SLOW.verdicts.scanMs;
    changes.start(active, "replace a slow or unreachable leader", records);
  }

  #log(before: readonly SetAsideBroker[], after: readonly SetAsideBroker[]): void {
    const { logger } = this.#ports;
    for (const { brokerId: broker, cause, reason, timesCount } of after) {
      if (before.some(({ brokerId }) => brokerId === broker)) continue;
      const action = SET_ASIDE_ADVICE[cause];
      logger.warn("setting a broker aside", { broker, cause, reason, timesCount, action });
    }
    for (const { brokerId: broker } of before) {
      if (after.some(({ brokerId }) => brokerId === broker)) continue;
      logger.info("taking a broker back", { broker });
    }
  }
}
