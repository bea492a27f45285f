/**
 * G3: a commit or sync is refused if its generation is old or its member was never admitted.
 * G6: only a static member's newest id is accepted, and older ids are fenced.
 * G7: a broker answers as coordinator only if its metadata says that it leads the group's partition.
 * Sources: Kafka's classic group protocol, KIP-345.
 *
 * A partitioned coordinator's heartbeat responses are not judged, because they write nothing to the
 * log. A join response delayed by a hung disk does not define the newest id if the next coordinator
 * has read that join from the log and has since replaced the member.
 * G13 takes over from G3 and G6 once a group uses the consumer protocol.
 */

import { partitionOfGroup } from "../../../../src/core/group/offsets-topic/partition-of.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import type { GroupAnswered, GroupCalled } from "../../observers/requests/group-calls.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

interface Known {
  readonly generation: number;
  /** Of the static member that calls: told last, before it called. */
  readonly memberId: string | undefined;
}

interface Instance {
  readonly memberId: string;
  readonly generation: number;
  /** Process of the coordinator that told it. */
  readonly by: string;
}

export function fencedMembers(context: RunContext): Invariant {
  const newest = new Map<string, number>();
  const joined = new Set<string>();
  /** Static members: the id that was told last, by group and instance. */
  const instances = new Map<string, Instance>();
  const known = new WeakMap<GroupCalled, Known>();
  const deleted = new Set<string>();
  const byMemberEpoch = new Set<string>();

  function checkCoordinator(node: string, groupId: string): void {
    const image = context.imageOf(node);
    if (image === undefined) return;
    const partitions = topicByName(image, OFFSETS_TOPIC)?.partitions ?? [];
    const state = partitions[partitionOfGroup(groupId, Math.max(1, partitions.length))];
    if (state?.leader === context.brokerIdOf(node)) return;
    context.fail(
      "G7 the coordinator answers",
      `${node} answers for group ${groupId}, whose partition ${state === undefined ? "it does not know" : `broker ${state.leader} leads`}`,
    );
  }

  /** One coordinator tells in order; of two, the later generation is the newer one's. */
  function isLate(told: Instance, last: Instance | undefined, then: Known | undefined): boolean {
    if (last === undefined || last.by === told.by) return false;
    if (told.generation !== last.generation) return told.generation < last.generation;
    return last.memberId !== then?.memberId;
  }

  function isTaken({ name, request, result }: GroupAnswered): boolean {
    if (result.error !== undefined) return false;
    if (name !== "commit") return name === "sync";
    return request.generationId >= 0 && result.partitions.some(({ error }) => error === undefined);
  }

  return {
    onGroupCall(call) {
      const { name, request } = call;
      if (name === "delete-group") deleted.add(request.groupId);
      if (name === "consumer-heartbeat") byMemberEpoch.add(request.groupId);
      if (name !== "join" && name !== "sync" && name !== "commit") return;
      const { groupId, groupInstanceId } = request;
      known.set(call, {
        generation: newest.get(groupId) ?? -1,
        memberId: instances.get(`${groupId} ${groupInstanceId}`)?.memberId,
      });
    },
    onGroupAnswer(answered) {
      const { call, name, request, result } = answered;
      const { groupId } = request;
      if (result.error === undefined && name !== "delete-group") {
        checkCoordinator(call.node, groupId);
      }
      if (name === "join" && result.error === undefined) {
        const { generationId, memberId } = result;
        newest.set(groupId, Math.max(newest.get(groupId) ?? -1, generationId));
        joined.add(`${groupId} ${generationId} ${memberId}`);
        const { groupInstanceId } = request;
        if (groupInstanceId !== null) {
          const id = `${groupId} ${groupInstanceId}`;
          const by = `${call.node} ${call.boot}`;
          const told = { memberId, generation: generationId, by };
          if (!isLate(told, instances.get(id), known.get(call))) instances.set(id, told);
        }
      }
      if ((name !== "sync" && name !== "commit") || !isTaken(answered)) return;
      if (deleted.has(groupId) || byMemberEpoch.has(groupId)) return;
      const { generationId, memberId, groupInstanceId } = request;
      const then = known.get(call) ?? { generation: -1, memberId: undefined };
      const who = `${call.node} takes a ${name} of ${memberId} in generation ${generationId} of ${groupId}`;
      if (generationId < then.generation) {
        context.fail(
          "G3 old generations are refused",
          `${who}, ${then.generation} was told before`,
        );
      }
      if (!joined.has(`${groupId} ${generationId} ${memberId}`)) {
        context.fail("G3 strangers are refused", `${who}, which was never told so`);
      }
      if (groupInstanceId === null || then.memberId === undefined) return;
      if (then.memberId === memberId) return;
      context.fail(
        "G6 static members are fenced",
        `${who}, ${groupInstanceId} is ${then.memberId}`,
      );
    },
  };
}
