/**
 * Calls of a group's member to its coordinator in Kafka's protocol, on connections of their own, as
 * Kafka's clients have it: a broker serves one request of a connection at a time, so a fetch would
 * wait behind a join, which waits for others.
 */
import type { ApiName } from "../../../../src/core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../../../src/core/kafka-wire/messages.ts";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import { type KafkaClientOptions, KafkaLink, throwIfError } from "./kafka-link.ts";

/** What a member says of itself in every call. */
export interface MemberIdentity {
  readonly memberId: string;
  readonly generationId: number;
}

export interface OffsetOfPartition {
  readonly topic: string;
  readonly partition: number;
  /** Of a commit: of the next record; of an answer: -1 for none. */
  readonly offset: number;
}

export interface KafkaCoordinatorOptions extends KafkaClientOptions {
  readonly groupId: string;
  readonly groupInstanceId: string | null;
}

const FIND_COORDINATOR_VERSION = 4;
const OFFSET_COMMIT_VERSION = 8;
const OFFSET_FETCH_VERSION = 8;
const LEAVE_GROUP_VERSION = 4;

export class KafkaCoordinator {
  readonly #link: KafkaLink;
  readonly #options: KafkaCoordinatorOptions;
  #broker: number | undefined;

  constructor(options: KafkaCoordinatorOptions) {
    this.#link = new KafkaLink(options);
    this.#options = options;
  }

  close(): void {
    this.#link.close();
  }

  /** It is asked for again before the next call. */
  forget(): void {
    this.#broker = undefined;
  }

  async ask<Name extends ApiName>(
    api: Name,
    version: number,
    body: RequestInputs[Name],
    timeoutMs?: number,
  ): Promise<Responses[Name]> {
    this.#broker ??= await this.#find();
    return await this.#link.ask(this.#broker, api, version, body, timeoutMs);
  }

  async commit(
    offsets: readonly OffsetOfPartition[],
    { generationId, memberId }: MemberIdentity,
  ): Promise<void> {
    const { groupId, groupInstanceId } = this.#options;
    const { topics } = await this.ask("OffsetCommit", OFFSET_COMMIT_VERSION, {
      groupId,
      generationIdOrMemberEpoch: generationId,
      memberId,
      groupInstanceId,
      topics: byTopic(offsets).map(([name, list]) => ({
        name,
        topicId: this.#link.topic(name)?.id ?? "",
        partitions: list.map(({ offset, partition }) => ({
          partitionIndex: partition,
          committedOffset: offset,
          committedLeaderEpoch: -1,
          committedMetadata: null,
        })),
      })),
    });
    for (const { partitions } of topics) {
      for (const { errorCode } of partitions) throwIfError(errorCode, "OffsetCommit");
    }
  }

  async committed(
    partitions: readonly { readonly topic: string; readonly partition: number }[],
  ): Promise<readonly OffsetOfPartition[]> {
    const { groupId } = this.#options;
    const { groups } = await this.ask("OffsetFetch", OFFSET_FETCH_VERSION, {
      groupId,
      topics: [],
      groups: [
        {
          groupId,
          topics: byTopic(partitions).map(([name, list]) => ({
            name,
            topicId: this.#link.topic(name)?.id ?? "",
            partitionIndexes: list.map(({ partition }) => partition),
          })),
        },
      ],
      requireStable: true,
    });
    const [group] = groups;
    if (group === undefined) throw new OttlaError("UNKNOWN_SERVER_ERROR", "no group is answered");
    throwIfError(group.errorCode, "OffsetFetch");
    return group.topics.flatMap(({ name, partitions: list }) =>
      list.map(({ committedOffset, errorCode, partitionIndex }) => {
        throwIfError(errorCode, `OffsetFetch of ${name}-${partitionIndex}`);
        return { topic: name, partition: partitionIndex, offset: Number(committedOffset) };
      }),
    );
  }

  async leave(memberId: string): Promise<void> {
    const { groupId, groupInstanceId } = this.#options;
    await this.ask("LeaveGroup", LEAVE_GROUP_VERSION, {
      groupId,
      memberId,
      members: [{ memberId, groupInstanceId }],
    });
  }

  async #find(): Promise<number> {
    const { groupId } = this.#options;
    const { coordinators } = await this.#link.ask(
      undefined,
      "FindCoordinator",
      FIND_COORDINATOR_VERSION,
      { key: groupId, keyType: 0, coordinatorKeys: [groupId] },
    );
    const [found] = coordinators;
    if (found === undefined) {
      throw new OttlaError("UNKNOWN_SERVER_ERROR", "no coordinator is answered");
    }
    throwIfError(found.errorCode, "FindCoordinator");
    const { host, nodeId, port } = found;
    this.#link.learnBroker(nodeId, { host, port });
    return nodeId;
  }
}

function byTopic<Place extends { readonly topic: string }>(
  places: readonly Place[],
): readonly (readonly [string, readonly Place[]])[] {
  const topics = new Map<string, Place[]>();
  for (const place of places) topics.set(place.topic, [...(topics.get(place.topic) ?? []), place]);
  return [...topics];
}
