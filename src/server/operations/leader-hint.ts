/** The leader of a partition as this broker knows it, so that a client can go there directly. */
import type { BrokerId, LeaderEpoch } from "../../core/model/ids.ts";

export interface LeaderHint {
  readonly brokerId: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
}
