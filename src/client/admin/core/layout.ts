import type { BrokerId } from "../../../core/model/ids.ts";
import type { ReplicaLayout } from "../../../core/placement/draft.ts";

/** A cluster as the planner sees it. */
export interface Layout extends ReplicaLayout {
  readonly voters: readonly BrokerId[];
}
