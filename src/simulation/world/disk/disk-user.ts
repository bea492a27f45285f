/** What the simulated disk needs from the process that uses it. */
import type { PointKind } from "../crash-points.ts";
import type { Scheduled } from "../world.ts";

export interface DiskUser {
  readonly alive: boolean;
  readonly node: {
    /** Reports a crash point, at which the process may end. */
    reach(kind: PointKind, stage: "issued" | "completed", detail: string): void;
  };
  /** Runs `run` after `delayMs`, unless the process has ended by then. */
  later(delayMs: number, kind: "disk", label: string, run: () => void): Scheduled;
}
