import type { GroupShard } from "../../../../src/core/group/shard.ts";
import { searchGroups } from "../../../../src/server/coordinator/groups/group-search.ts";

/** What ListGroups reports of the shard. */
export const listedGroups = (shard: GroupShard) =>
  searchGroups([shard], { states: [] }, { topicIds: new Map() }).groups;
