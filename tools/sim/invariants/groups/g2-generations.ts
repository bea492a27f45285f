/**
 * G2: a group's generation never falls until the group is deleted, even if the coordinator moves. All
 * members of a generation get the same leader and protocol.
 * G8, on the coordinator's log: generations never fall, an assigned generation stays assigned, and
 * each partition has one owner.
 * Kafka is less strict: it loses an unassigned generation with its coordinator. Sources: KIP-62,
 * KIP-345.
 * G12 takes over from G2 once a group uses the consumer protocol.
 */
import { decodeAssignment } from "../../../../src/core/group/classic/consumer-protocol.ts";
import {
  decodeGroupValue,
  type GroupValue,
} from "../../../../src/core/group/offsets-topic/records.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import { coordinatorLogs, offsetsRecords } from "../../observers/logs/offsets-log.ts";
import type { GroupCalled } from "../../observers/requests/group-calls.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

const STATEMENT = "G2 generations never fall";
const LOG_STATEMENT = "G8 a group moves as its protocol says";

interface Generation {
  readonly leader: string;
  readonly protocol: string | null;
}

export function generations(context: RunContext): Invariant {
  const newest = new Map<string, number>();
  const told = new Map<string, Generation>();
  /** What had been told as the call came. */
  const before = new WeakMap<GroupCalled, number>();
  const deleted = new Set<string>();
  const byMemberEpoch = new Set<string>();

  function checkLog(log: ObservedLog): void {
    const groups = new Map<string, GroupValue>();
    for (const { key, value, offset } of offsetsRecords(log)) {
      if (key.type !== "group") continue;
      const { groupId } = key;
      if (value === null) {
        groups.delete(groupId);
        continue;
      }
      const after = decodeGroupValue(value);
      const wrong = wrongStep(groups.get(groupId), after) ?? twoOwners(after);
      groups.set(groupId, after);
      if (wrong === undefined) continue;
      context.fail(LOG_STATEMENT, `${log.key}:${offset}: group ${groupId} ${wrong}`);
      return;
    }
  }

  return {
    onGroupCall(call) {
      const { name, request } = call;
      if (name === "delete-group") deleted.add(request.groupId);
      if (name === "consumer-heartbeat") byMemberEpoch.add(request.groupId);
      if (name === "join") before.set(call, newest.get(request.groupId) ?? 0);
    },
    onGroupAnswer(answered) {
      if (answered.name !== "join" || answered.result.error !== undefined) return;
      const { call, request, result } = answered;
      const { groupId } = request;
      if (deleted.has(groupId) || byMemberEpoch.has(groupId)) return;
      const { generationId, leader, protocolName: protocol } = result;
      const least = before.get(call) ?? 0;
      if (generationId < least) {
        context.fail(
          STATEMENT,
          `${call.node} tells generation ${generationId} of ${groupId}, ${least} was told before`,
        );
      }
      newest.set(groupId, Math.max(newest.get(groupId) ?? 0, generationId));
      const id = `${groupId} ${generationId}`;
      const known = told.get(id);
      told.set(id, { leader, protocol });
      // A static leader that comes back leads on under its new id.
      const isSame = known === undefined || known.leader === leader || request.groupInstanceId;
      if (isSame && (known === undefined || known.protocol === protocol)) return;
      context.fail(
        STATEMENT,
        `${call.node} tells leader ${leader} and ${protocol} of generation ${id}, before it was ${known?.leader} and ${known?.protocol}`,
      );
    },
    atEnd() {
      for (const log of coordinatorLogs(context)) checkLog(log);
    },
  };
}

function isAssigned({ completing, members }: GroupValue): boolean {
  return !completing && members.some(({ assignment }) => assignment.length > 0);
}

function wrongStep(before: GroupValue | undefined, after: GroupValue): string | undefined {
  if (before === undefined) return undefined;
  if (after.generation < before.generation) {
    return `goes from generation ${before.generation} to ${after.generation}`;
  }
  if (after.generation > before.generation) return undefined;
  if (isAssigned(before) && after.completing) return `is assigned anew in ${after.generation}`;
  const known = new Set(before.members.map(({ memberId }) => memberId));
  const came = after.members.find(
    ({ memberId, instanceId }) => !known.has(memberId) && instanceId === null,
  );
  if (came === undefined || before.members.length === 0) return undefined;
  return `takes in ${came.memberId} within generation ${after.generation}`;
}

function twoOwners({ members, protocolType }: GroupValue): string | undefined {
  if (protocolType !== "consumer") return undefined;
  const owners = new Map<string, string>();
  for (const { assignment, memberId } of members) {
    for (const { topic, partitions } of decodeAssignment(assignment).partitions) {
      for (const partition of partitions) {
        const owner = owners.get(`${topic}-${partition}`);
        if (owner !== undefined) return `gives ${topic}-${partition} to ${owner} and ${memberId}`;
        owners.set(`${topic}-${partition}`, memberId);
      }
    }
  }
  return undefined;
}
