/** The interface that every kind of fault implements. */
import type { Site } from "../site.ts";
import type { FaultStage } from "../stage.ts";

export interface InjectedFault {
  readonly targets: readonly number[];
  /** What the seed drew, for a person. */
  readonly detail: string;
  /** How long it stays before it is healed. */
  readonly holdMs: number;
  /** Checks the cluster while the fault lasts, which is until this settles. Returns what went wrong. */
  readonly watch?: () => Promise<string | undefined>;
  /** Ends it; what has been seen of it, for a person. Called once. */
  readonly heal: () => Promise<string | undefined>;
}

export interface FaultKind {
  readonly name: string;
  readonly group: "process" | "network" | "proxy" | "resources" | "storage" | "clock" | "lasting";
  /** The fault slows all brokers alike, so no send may fail and no leader may move. */
  readonly onlySlows?: true;
  /** Why this machine cannot make it; undefined if it can. */
  readonly obstacle: (site: Site) => string | undefined;
  /** Makes it. It must undo what it had begun if it throws. */
  readonly inject: (on: FaultStage) => Promise<InjectedFault>;
}

/** How long all brokers stay slow: several session timeouts, so that a needless fencing shows. */
export const ALL_SLOW_MS = [8_000, 15_000] as const;

export const NO_OBSTACLE = (): undefined => undefined;
