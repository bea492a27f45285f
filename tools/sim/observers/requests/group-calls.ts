/** Consumer group requests and responses, as the invariants see them. */

import type {
  DeleteOffsets,
  Heartbeat,
  HeartbeatResult,
  JoinGroup,
  JoinGroupResult,
  LeaveGroup,
  LeaveGroupResult,
  OffsetCommit,
  OffsetFetch,
  OffsetFetchResult,
  PartitionsResult,
  SyncGroup,
  SyncGroupResult,
} from "../../../../src/core/group/calls.ts";
import type {
  ConsumerGroupHeartbeat,
  ConsumerGroupHeartbeatResult,
} from "../../../../src/core/group/consumer/calls.ts";
import type { DeletedGroup } from "../../../../src/server/coordinator/groups/group-api.ts";

export interface Calls {
  readonly join: { request: Omit<JoinGroup, "unique">; result: JoinGroupResult };
  readonly sync: { request: SyncGroup; result: SyncGroupResult };
  readonly heartbeat: { request: Heartbeat; result: HeartbeatResult };
  readonly "consumer-heartbeat": {
    request: ConsumerGroupHeartbeat;
    result: ConsumerGroupHeartbeatResult;
  };
  readonly leave: { request: LeaveGroup; result: LeaveGroupResult };
  readonly commit: { request: OffsetCommit; result: PartitionsResult };
  readonly fetch: { request: OffsetFetch; result: OffsetFetchResult };
  readonly "delete-offsets": { request: DeleteOffsets; result: PartitionsResult };
  readonly "delete-group": { request: { readonly groupId: string }; result: DeletedGroup };
}

export type CallName = keyof Calls;

export interface CallOf<Of extends CallName> {
  readonly node: string;
  readonly boot: number;
  readonly name: Of;
  readonly request: Readonly<Calls[Of]["request"]>;
}

export type GroupCalled = { readonly [Of in CallName]: CallOf<Of> }[CallName];

export type GroupAnswered = {
  readonly [Of in CallName]: {
    /** The same object as when it was called. */
    readonly call: CallOf<Of>;
    readonly name: Of;
    readonly request: CallOf<Of>["request"];
    readonly result: Calls[Of]["result"];
  };
}[CallName];
