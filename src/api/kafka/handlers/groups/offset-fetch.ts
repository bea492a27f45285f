/** OffsetFetch. */
import type { FetchedOffset, GroupError, OffsetFetch } from "../../../../core/group/calls.ts";
import { committedValue } from "../../../../core/group/offsets/wide-offset.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../../core/kafka-wire/reader.ts";
import type { MetadataImage } from "../../../../core/metadata/image.ts";
import type { PartitionIndex } from "../../../../core/model/ids.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { fewRepeats, withFewRepeats } from "../common/admin-requests.ts";
import type { NamedTopic } from "../common/committed-offsets.ts";
import { nameOf, OFFSETS_AT_ONCE, TOPIC_IDS, UNKNOWN_ID } from "../common/committed-offsets.ts";

/** The first version with a top-level error code. */
const GROUP_ERROR = 2;
/** The first version that takes several groups. */
const MANY_GROUPS = 8;

interface GroupAsked {
  readonly groupId: string;
  /** From version 9, a member of a consumer group names itself. */
  readonly memberId?: string | null;
  readonly memberEpoch?: number;
  /** Null: all that the group has committed. */
  readonly topics:
    | readonly (NamedTopic & { readonly partitionIndexes: readonly number[] })[]
    | null;
}
type GroupAnswer = ResponseInputs["OffsetFetch"]["groups"][number];

export async function offsetFetch(
  request: Requests["OffsetFetch"],
  context: RequestContext,
): Promise<ResponseInputs["OffsetFetch"]> {
  const { groupId, groups, requireStable } = request;
  const stable = (asked: GroupAsked): Promise<GroupAnswer> =>
    fetchGroup(asked, requireStable, context);
  if (context.version >= MANY_GROUPS) {
    const asked = withFewRepeats(groups, ({ groupId }) => groupId);
    const fetched = await inTurns(context.ports, asked, (piece) => Promise.all(piece.map(stable)));
    return { topics: [], groups: fetched };
  }
  const topics = request.topics?.map((topic) => ({ ...topic, topicId: ZERO_UUID })) ?? null;
  const answer = await stable({ groupId, topics });
  const { errorCode = 0 } = answer;
  if (errorCode === 0 || context.version >= GROUP_ERROR) {
    return { topics: answer.topics, errorCode, groups: [] };
  }
  // The oldest version has only per-partition error codes.
  return {
    topics: (topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((index) => nothing(index, errorCode)),
    })),
    groups: [],
  };
}

async function fetchGroup(
  { groupId, memberEpoch = NONE, memberId = null, topics }: GroupAsked,
  requireStable: boolean,
  context: RequestContext,
): Promise<GroupAnswer> {
  const answers = fewRepeats();
  const named =
    topics?.map((topic) => {
      const { name, topicId, partitionIndexes: all } = topic;
      // Repeats are limited, because each carries up to `offset.metadata.max.bytes` of metadata.
      const partitionIndexes = all.filter((index) => answers(`${index} ${topicId} ${name}`));
      return { topic: { name, topicId, partitionIndexes }, name: nameOf(topic, context) };
    }) ?? null;
  const asked = named?.flatMap(({ topic, name }) =>
    name === undefined
      ? []
      : topic.partitionIndexes.map((partition) => ({ topic: name, partition })),
  );
  let error: GroupError | undefined;
  const fetch = async (piece: OffsetFetch["partitions"]): Promise<readonly FetchedOffset[]> => {
    const fetched = await context.broker.offsetFetch({
      groupId,
      ...(memberId === null ? {} : { member: { memberId, memberEpoch } }),
      requireStable,
      waitsUntilStable: true,
      starts: "offsets",
      partitions: piece,
    });
    error ??= fetched.error;
    return fetched.partitions;
  };
  const partitions = await (asked === undefined
    ? fetch(null)
    : inTurns(context.ports, asked, fetch, OFFSETS_AT_ONCE));
  if (error !== undefined) return { groupId, topics: [], errorCode: errorNumber(error) };
  if (named === null) {
    return { groupId, topics: byTopic(partitions, context), errorCode: 0 };
  }
  // As in Kafka, topics with an unknown id come last.
  named.sort((a, b) => Number(a.name === undefined) - Number(b.name === undefined));
  let next = 0;
  return {
    groupId,
    topics: named.map(({ topic, name }) => ({
      name: topic.name,
      topicId: topic.topicId,
      partitions: topic.partitionIndexes.map((index) => {
        const fetched = name === undefined ? undefined : partitions[next++];
        return fetched === undefined ? nothing(index, UNKNOWN_ID) : offsetOf(fetched);
      }),
    })),
    errorCode: 0,
  };
}

/** Groups offsets by topic. A deleted topic has no id, so versions with topic ids omit it. */
function byTopic(
  partitions: readonly FetchedOffset[],
  { broker, version }: RequestContext,
): GroupAnswer["topics"] {
  const image: MetadataImage = broker.image();
  const topics = new Map<string, FetchedOffset[]>();
  for (const one of partitions) {
    const known = topics.get(one.topic);
    if (known === undefined) topics.set(one.topic, [one]);
    else known.push(one);
  }
  return [...topics].flatMap(([name, fetched]) => {
    const topicId = image.topicIds.get(name);
    if (topicId === undefined && version >= TOPIC_IDS) return [];
    return [{ name, topicId: topicId ?? ZERO_UUID, partitions: fetched.map(offsetOf) }];
  });
}

function offsetOf(fetched: FetchedOffset): GroupAnswer["topics"][number]["partitions"][number] {
  const { error, leaderEpoch, metadata, partition } = fetched;
  return {
    partitionIndex: partition,
    committedOffset: committedValue(fetched),
    committedLeaderEpoch: leaderEpoch,
    metadata,
    errorCode: errorNumber(error),
  };
}

function nothing(partitionIndex: PartitionIndex, errorCode: number) {
  return { partitionIndex, committedOffset: NONE, metadata: "", errorCode };
}
