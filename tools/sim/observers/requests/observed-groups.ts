/** As `observed-api.ts`: what a broker is asked about consumer groups, and what it answers. */
import type {
  DeletedGroup,
  GroupApi,
} from "../../../../src/server/coordinator/groups/group-api.ts";
import type { Incarnation } from "../../../../src/simulation/world/sim-node.ts";
import type { InvariantHooks } from "../observation.ts";
import type { CallName, Calls, GroupAnswered, GroupCalled } from "./group-calls.ts";

export function observedGroups(
  api: GroupApi,
  incarnation: Incarnation,
  told: InvariantHooks,
): GroupApi {
  const { boot, node } = incarnation;
  const observed = <Of extends CallName>(
    name: Of,
    request: Calls[Of]["request"],
    run: () => Promise<Calls[Of]["result"]>,
  ): Promise<Calls[Of]["result"]> => {
    const call = { node: node.name, boot, name, request };
    told.emit("onGroupCall", call as unknown as GroupCalled);
    return run().then((result) => {
      const answered = { call, name, request, result };
      if (incarnation.alive) told.emit("onGroupAnswer", answered as unknown as GroupAnswered);
      return result;
    });
  };
  return {
    findCoordinator: (groupId) => api.findCoordinator(groupId),
    joinGroup: (request) => observed("join", request, () => api.joinGroup(request)),
    syncGroup: (request) => observed("sync", request, () => api.syncGroup(request)),
    heartbeat: (request) => observed("heartbeat", request, () => api.heartbeat(request)),
    leaveGroup: (request) => observed("leave", request, () => api.leaveGroup(request)),
    offsetCommit: (request) => observed("commit", request, () => api.offsetCommit(request)),
    offsetFetch: (request) => observed("fetch", request, () => api.offsetFetch(request)),
    listGroups: (request) => api.listGroups(request),
    describeGroups: (groupIds) => api.describeGroups(groupIds),
    deleteGroups: (groupIds) =>
      Promise.all(
        groupIds.map((groupId) =>
          observed("delete-group", { groupId }, async () => {
            const [deleted] = await api.deleteGroups([groupId]);
            return deleted as DeletedGroup;
          }),
        ),
      ),
    deleteOffsets: (request) =>
      observed("delete-offsets", request, () => api.deleteOffsets(request)),
    consumerGroupHeartbeat: (request) =>
      observed("consumer-heartbeat", request, () => api.consumerGroupHeartbeat(request)),
    consumerGroupDescribe: (groupIds) => api.consumerGroupDescribe(groupIds),
    watchGroup: (...call) => api.watchGroup(...call),
  };
}
