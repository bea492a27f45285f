/**
 * Lists the groups of a broker's shards. A search tests each group in memory and describes only the
 * matches within its limit, so that a page of a list costs little however many groups there are.
 */
import { matches } from "../../../core/base/text.ts";
import {
  type AnyGroupState,
  GROUP_TYPES,
  type GroupType,
  type ListedGroup,
} from "../../../core/group/calls.ts";
import type { GroupShard } from "../../../core/group/shard.ts";
import { derived } from "../../../core/metadata/derived.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { applicationOfTopic, ownTopicsOf } from "../../../core/model/streams-marks.ts";

/** A group must meet every condition that is set. */
export interface GroupSearch {
  /** An empty list matches every state. */
  readonly states: readonly AnyGroupState[];
  /** An empty or missing list matches every type. */
  readonly types?: readonly GroupType[] | undefined;
  /** Part of the id, in any case. */
  readonly text?: string | undefined;
  /** The group has an offset in this topic, or subscribes to it. */
  readonly topic?: string | undefined;
  /** The group is that of a streams application. */
  readonly streams?: boolean | undefined;
  /** Lists only this many matches, those with the lowest ids. */
  readonly limit?: number | undefined;
  /** Default: the caller sees everything. */
  readonly sight?: Sight | undefined;
}

/** A caller's rights. They apply before the limit, so that no count includes a hidden group. */
export interface Sight {
  lists(groupId: string): boolean;
  /** Without this right, the caller does not learn what the group reads or commits. */
  describes(groupId: string): boolean;
  seesTopic(topic: string): boolean;
}

export interface SearchedGroups {
  readonly groups: readonly ListedGroup[];
  /** The matches beyond the limit, if there are any. */
  readonly omittedCount?: number;
  /** Set if a group may match, and the caller may list it but not describe it. */
  readonly hasHiddenGroups?: boolean;
}

const FULL_SIGHT: Sight = { lists: () => true, describes: () => true, seesTopic: () => true };

const applicationsWithTopics = derived(
  ["topicIds"],
  ({ topicIds }): ReadonlySet<string> =>
    new Set([...topicIds.keys()].flatMap((name) => applicationOfTopic(name) ?? [])),
);

export function searchGroups(
  shards: Iterable<GroupShard>,
  search: GroupSearch,
  image: Pick<MetadataImage, "topicIds">,
): SearchedGroups {
  const { limit = Infinity, sight = FULL_SIGHT, streams, text = "", topic, types = [] } = search;
  const isVisible = (name: string): boolean => image.topicIds.has(name) && sight.seesTopic(name);
  if (topic !== undefined && !isVisible(topic)) return { groups: [] };
  const states = new Set(search.states);
  const withTopics = streams ? applicationsWithTopics(image) : undefined;
  let hasHiddenGroups = false;
  const isMatch = (shard: GroupShard, groupId: string): boolean => {
    if (!matches(groupId, text) || !sight.lists(groupId)) return false;
    if (states.size > 0 && !states.has(shard.listed(groupId).state)) return false;
    const needsMarks =
      withTopics !== undefined &&
      !(withTopics.has(groupId) && ownTopicsOf(groupId).some(isVisible));
    if (topic === undefined && !needsMarks) return true;
    if (!sight.describes(groupId)) {
      hasHiddenGroups = true;
      return false;
    }
    if (needsMarks && !shard.hasStreamsMarks(groupId, sight.seesTopic)) return false;
    return topic === undefined || shard.follows(groupId, topic);
  };
  const wanted = GROUP_TYPES.filter(
    (type) => (types.length === 0 || types.includes(type)) && (!streams || type === "classic"),
  );
  const first = new Lowest(limit);
  for (const shard of shards) {
    for (const type of wanted)
      for (const groupId of shard.idsOf(type))
        if (isMatch(shard, groupId)) first.add(groupId, shard);
  }
  const groups = first.take().map(({ groupId, shard }) => shard.listed(groupId));
  const omittedCount = first.addedCount - groups.length;
  return {
    groups,
    ...(omittedCount > 0 && { omittedCount }),
    ...(hasHiddenGroups ? { hasHiddenGroups } : {}),
  };
}

interface Match {
  readonly groupId: string;
  readonly shard: GroupShard;
}

/** Keeps the matches with the lowest ids. Most others cost one comparison. */
class Lowest {
  addedCount = 0;
  readonly #limit: number;
  readonly #kept: Match[] = [];
  /** The lowest id that is known to be beyond the limit. */
  #bound: string | undefined;

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(groupId: string, shard: GroupShard): void {
    this.addedCount++;
    if (this.#bound !== undefined && groupId >= this.#bound) return;
    if (this.#kept.push({ groupId, shard }) > 2 * this.#limit) this.take();
  }

  take(): readonly Match[] {
    if (this.#kept.length <= this.#limit) return this.#kept;
    this.#kept.sort((left, right) => (left.groupId < right.groupId ? -1 : 1));
    this.#bound = this.#kept.splice(this.#limit)[0]?.groupId;
    return this.#kept;
  }
}
