/** A broker's coordinator of share groups: validates each request and passes it to the group's shard. */

import type { GroupError } from "../../../core/group/calls.ts";
import {
  type AlteredShareOffsets,
  type AlterShareGroupOffsets,
  type DeletedShareOffsets,
  type DeleteShareGroupOffsets,
  type DescribedShareGroup,
  type DescribedShareOffsets,
  type DescribeShareGroupOffsets,
  refusedShareDescription,
  refusedShareHeartbeat,
  type ShareGroupHeartbeat,
  type ShareGroupHeartbeatResult,
} from "../../../core/group/share/calls.ts";
import {
  refusedPartitions,
  refusedTopics,
  ShareGroups,
  type StoredShareOffsets,
} from "../../../core/group/share/share-groups.ts";
import { refusedState, shareLag } from "../../../core/group/share/states.ts";
import { isReadOnly } from "../../../core/metadata/mirrors.ts";
import { NONE } from "../../../core/model/ids.ts";
import type {
  ShareStateReadResult,
  ShareStateRequest,
  ShareStateWrite,
} from "../../../core/model/share-state.ts";
import type { Ports } from "../../../ports/ports.ts";
import { checkNamedGroupId } from "./group-checks.ts";
import type { GroupCoordinator } from "./group-coordinator.ts";
import type { GroupCoordinatorShard } from "./group-coordinator-shard.ts";
import { LogEnds, type LogEndsOptions } from "./log-ends.ts";
import { checkAlter, checkCount, checkShareHeartbeat } from "./share-checks.ts";
import type { ShareGroupApi } from "./share-group-api.ts";

export interface ShareGroupCoordinatorOptions extends LogEndsOptions {
  readonly groups: Pick<GroupCoordinator, "shardFor">;
}

interface StateCall {
  readonly request: ShareStateRequest | ShareStateWrite;
  readonly resolve: (result: ShareStateReadResult) => void;
}

export class ShareGroupCoordinator implements ShareGroupApi {
  readonly #ports: Ports;
  readonly #options: ShareGroupCoordinatorOptions;
  #stateCalls: StateCall[] = [];

  constructor(ports: Ports, options: ShareGroupCoordinatorOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  async shareGroupHeartbeat(request: ShareGroupHeartbeat): Promise<ShareGroupHeartbeatResult> {
    const shard = checkShareHeartbeat(request) ?? this.#shardFor(request.groupId, "refusal");
    if ("code" in shard) return refusedShareHeartbeat(shard);
    return await shard.submit(
      (groups, token, now) =>
        groups.kind(ShareGroups).heartbeat(token, request, now, shard.writeRefusal),
      refusedShareHeartbeat,
    );
  }

  shareGroupDescribe(groupIds: readonly string[]): Promise<readonly DescribedShareGroup[]> {
    return Promise.all(
      groupIds.map((groupId) => {
        const refuse = (error: GroupError) => refusedShareDescription(error, groupId);
        const shard = this.#shardFor(groupId, "refusal");
        if ("code" in shard) return refuse(shard);
        return shard.submit(
          (groups, token) => groups.kind(ShareGroups).describe(token, groupId),
          refuse,
        );
      }),
    );
  }

  /** An inspection has newer counts than the stored state, but none for read-only topics. */
  async describeShareGroupOffsets(
    request: DescribeShareGroupOffsets,
    inspected?: DescribedShareOffsets,
  ): Promise<DescribedShareOffsets> {
    if (inspected === undefined) return await this.#describeStored(request);
    const image = this.#options.image();
    const partitions = inspected.partitions.filter(({ topicId = "" }) =>
      isReadOnly(image, topicId),
    );
    if (partitions.length === 0) return inspected;
    const stored = await this.#describeStored({ groupId: request.groupId, partitions });
    const counted = new Map(partitions.map((one, at) => [one, stored.partitions[at]]));
    return {
      ...inspected,
      partitions: inspected.partitions.map((one) => ({ ...one, ...counted.get(one) })),
    };
  }

  async #describeStored(request: DescribeShareGroupOffsets): Promise<DescribedShareOffsets> {
    const shard =
      checkCount("partitions", request.partitions?.length ?? 0) ??
      this.#shardFor(request.groupId, "refusal");
    if ("code" in shard) return refusedPartitions(shard);
    const stored = await shard.submit<StoredShareOffsets>(
      (groups, token, now) => groups.kind(ShareGroups).describeOffsets(token, request, now),
      refusedPartitions,
    );
    if (request.includeRanges) return stored;
    const ends = new LogEnds(this.#ports, this.#options);
    const shareGroupId = request.groupId;
    await ends.refresh(
      stored.partitions.flatMap(({ partition, startOffset, topicId = "" }) =>
        startOffset === NONE
          ? []
          : [{ topicId, partition, offsets: new Set([startOffset]), shareGroupId }],
      ),
    );
    const partitions = stored.partitions.map(({ finishedCount, ...described }) => {
      const { partition, startOffset, topicId = "" } = described;
      const end = ends.highWatermark(topicId, partition);
      if (end === undefined) return described;
      const skippedCount = ends.skippedCount(topicId, partition, startOffset);
      const lag = shareLag({ startOffset, finishedCount }, end, skippedCount);
      const lockedCount = ends.lockedCount(topicId, partition);
      return { ...described, lag, ...(lockedCount > 0 && { lockedCount }) };
    });
    return { error: stored.error, partitions };
  }

  async alterShareGroupOffsets(request: AlterShareGroupOffsets): Promise<AlteredShareOffsets> {
    const shard = checkAlter(request) ?? this.#shardFor(request.groupId, "writeRefusal");
    if ("code" in shard) return refusedPartitions(shard);
    return await shard.submit<AlteredShareOffsets>(
      (groups, token, now) => groups.kind(ShareGroups).alterOffsets(token, request, now),
      refusedPartitions,
    );
  }

  async deleteShareGroupOffsets(request: DeleteShareGroupOffsets): Promise<DeletedShareOffsets> {
    const shard =
      checkCount("topics", request.topics.length) ??
      this.#shardFor(request.groupId, "writeRefusal");
    if ("code" in shard) return refusedTopics(shard);
    return await shard.submit<DeletedShareOffsets>(
      (groups, token, now) => groups.kind(ShareGroups).deleteOffsets(token, request, now),
      refusedTopics,
    );
  }

  /**
   * Reads or writes the state of a share partition for its leader. Calls that are made together, such
   * as those of one message, become one proposal in each shard.
   */
  accessState(request: ShareStateRequest | ShareStateWrite): Promise<ShareStateReadResult> {
    return new Promise((resolve) => {
      if (this.#stateCalls.push({ request, resolve }) > 1) return;
      void Promise.resolve().then(() => this.#submitStateCalls());
    });
  }

  #submitStateCalls(): void {
    const byShard = new Map<GroupCoordinatorShard, StateCall[]>();
    const all = this.#stateCalls;
    this.#stateCalls = [];
    for (const call of all) {
      const shard = this.#shardFor(call.request.groupId, "writeRefusal");
      if ("code" in shard) call.resolve(refusedState(shard));
      else if (byShard.get(shard)?.push(call) === undefined) byShard.set(shard, [call]);
    }
    for (const [shard, calls] of byShard) {
      const requests = calls.map(({ request }) => request);
      void shard
        .submit(
          (groups, token, now) => groups.kind(ShareGroups).accessStates(token, requests, now),
          (error) => requests.map(() => refusedState(error)),
        )
        .then((results) => {
          for (const [index, result] of results.entries()) calls[index]?.resolve(result);
        });
    }
  }

  #shardFor(
    groupId: string,
    check: "refusal" | "writeRefusal",
  ): GroupCoordinatorShard | GroupError {
    const { groups } = this.#options;
    const shard = checkNamedGroupId(groupId) ?? groups.shardFor(groupId);
    if ("code" in shard) return shard;
    return shard[check] ?? shard;
  }
}
