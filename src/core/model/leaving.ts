/** The nodes that a decommission removes. */
import type { BrokerId } from "./ids.ts";

/** The machine that is decommissioned, with its nodes. */
export interface LeavingMachine {
  readonly machine: string;
  readonly brokerIds: readonly BrokerId[];
}

/** Empty for a plan or job of another kind. */
export function leavingBrokers(job: {
  readonly brokerId: BrokerId | null;
  readonly leaving?: LeavingMachine | undefined;
}): readonly BrokerId[] {
  return job.leaving?.brokerIds ?? (job.brokerId === null ? [] : [job.brokerId]);
}
