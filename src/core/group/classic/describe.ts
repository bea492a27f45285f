/** Read-only views of a group, for DescribeGroups and for metrics. */
import type { Offset, PartitionIndex } from "../../model/ids.ts";
import type { AnyGroupState, DescribedGroup, GroupType } from "../calls.ts";
import type { Group, Member } from "./group.ts";

export interface MeasuredGroup {
  readonly type: GroupType;
  readonly state: AnyGroupState;
  readonly generation: number;
  readonly membersCount: number;
  /** The committed offsets, without negative ones, which name no position. */
  readonly offsets: () => Iterable<MeasuredOffset>;
}

export interface MeasuredOffset {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly offset: Offset;
  /** In a share group: the records above the offset that are finished. */
  readonly finishedCount?: number;
}

export function describeGroup(group: Group): DescribedGroup {
  const chosen = group.state === "Stable" || group.state === "CompletingRebalance";
  return {
    error: undefined,
    groupId: group.id,
    state: group.state,
    generationId: group.generation,
    protocolType: group.protocolType,
    protocolName: group.protocolName ?? "",
    leader: group.leaderId ?? "",
    stateTimestampMs: group.stateTimestampMs,
    members: [...group.members.values()].map((member) => ({
      memberId: member.id,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      sessionTimeoutMs: member.sessionTimeoutMs,
      rebalanceTimeoutMs: member.rebalanceTimeoutMs,
      metadata: member.metadata(chosen ? group.protocolName : null),
      assignment: group.state === "Stable" ? member.assignment : new Uint8Array(0),
      waitsFor: waitsFor(member),
    })),
  };
}

export function measureGroup(group: Group): MeasuredGroup {
  const { generation, members, state } = group;
  return {
    type: "classic",
    state,
    generation,
    membersCount: members.size,
    offsets: function* () {
      for (const [topic, partition, { value }] of group.offsets.entries()) {
        if (value !== undefined && value.offset >= 0)
          yield { topic, partition, offset: value.offset };
      }
    },
  };
}

function waitsFor({ joinToken, syncToken }: Member): "join" | "sync" | undefined {
  if (joinToken !== undefined) return "join";
  return syncToken === undefined ? undefined : "sync";
}
