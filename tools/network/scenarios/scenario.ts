import type { Setup } from "../stage/setup.ts";
import type { Stage } from "../stage/stage.ts";

export interface Scenario {
  readonly name: string;
  readonly description: string;
  /** Whether `--quick` plays it. */
  readonly quick?: boolean;
  readonly setup?: Setup;
  /** It begins with ready brokers and empty topics. It must start the clients, and leave all brokers running. */
  play(stage: Stage): Promise<void>;
}

/**
 * Kafka's default, for scenarios that forbid failures and leave the links between brokers alone. With
 * Ottla's default of 2 s, a busy machine could fence a broker.
 */
export const PATIENT_CONTROLLER = { "broker.session.timeout.ms": 9_000 } as const;
