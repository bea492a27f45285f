import type { BrokerId } from "../../../core/model/ids.ts";
import type { ReplicaLayout } from "../../../core/placement/draft.ts";

/** A cluster as the planner sees it. */
export interface Layout extends ReplicaLayout {
  readonly voters: readonly BrokerId[];
  /** Whether the cluster's level lets a decommission hand over a vote. Default false. */
  readonly handsOverVotes?: boolean;
}
