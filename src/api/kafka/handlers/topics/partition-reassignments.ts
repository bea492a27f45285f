/** AlterPartitionReassignments and ListPartitionReassignments (KIP-455). */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { ItemError, ReassignPartition } from "../../../../core/metadata/commands.ts";
import { isMoving } from "../../../../core/metadata/decide/partitions/reassignment-step.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import type { RequestContext } from "../../handler.ts";
import {
  errorFields,
  impossiblePartition,
  settled,
  waitTogether,
} from "../common/admin-requests.ts";

/** As in Kafka, the last assignment counts for a partition that is named twice. */
export async function alterPartitionReassignments(
  { allowReplicationFactorChange, timeoutMs, topics }: Requests["AlterPartitionReassignments"],
  { broker, ports }: RequestContext,
): Promise<ResponseInputs["AlterPartitionReassignments"]> {
  const keyOf = (topic: string, partition: number): string => `${partition} ${topic}`;
  const wanted = new Map<string, ReassignPartition>();
  for (const { name: topic, partitions } of topics) {
    for (const { partitionIndex: partition, replicas } of partitions) {
      if (refusalOf(topic, partition, replicas) !== undefined) continue;
      wanted.set(keyOf(topic, partition), { topic, partition, replicas });
    }
  }
  const all = [...wanted.values()];
  const errors = new Map<string, ItemError | null | undefined>();
  const leftMs = waitTogether(ports.clock, timeoutMs);
  for (let at = 0; at < all.length; at += LIMITS.partitionsPerTopicCount) {
    const partitions = all.slice(at, at + LIMITS.partitionsPerTopicCount);
    const request = { partitions, allowReplicationFactorChange };
    const reply = await settled(broker.controller("reassign-partitions", request, leftMs()));
    if ("error" in reply) {
      return { allowReplicationFactorChange, ...errorFields(reply.error), responses: [] };
    }
    for (const [index, { topic, partition }] of partitions.entries()) {
      errors.set(keyOf(topic, partition), reply.value.partitions[index]?.error);
    }
  }
  return {
    allowReplicationFactorChange,
    ...errorFields(null),
    responses: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, replicas }) => ({
        partitionIndex,
        ...errorFields(
          refusalOf(name, partitionIndex, replicas) ?? errors.get(keyOf(name, partitionIndex)),
        ),
      })),
    })),
  };
}

function refusalOf(
  topic: string,
  partition: number,
  replicas: readonly number[] | null,
): ItemError | undefined {
  const impossible = impossiblePartition(topic, partition);
  const negative = replicas?.find((id) => id < 0);
  if (impossible !== undefined || negative === undefined) return impossible;
  return { code: "INVALID_REPLICA_ASSIGNMENT", message: `broker ${negative} is not registered` };
}

/** Answers from this broker's metadata, and omits partitions that are not being reassigned. */
export function listPartitionReassignments(
  { topics: asked }: Requests["ListPartitionReassignments"],
  { broker }: RequestContext,
): ResponseInputs["ListPartitionReassignments"] {
  const refusal = broker.refusal("ListPartitionReassignments", "describe", "cluster");
  if (refusal !== undefined) return { ...errorFields(refusal), topics: [] };
  const image = broker.image();
  const wanted = asked === null ? undefined : indexesByTopic(asked);
  const topics: ResponseInputs["ListPartitionReassignments"]["topics"][number][] = [];
  for (const { name, partitions } of image.topics.values()) {
    const one = wanted?.get(name);
    if (wanted !== undefined && one === undefined) continue;
    const moving = partitions.flatMap((state, index) => {
      if (!isMoving(state) || one?.has(index) === false) return [];
      const { adding, removing, replicas } = state;
      return [
        {
          partitionIndex: index,
          replicas,
          addingReplicas: adding.filter((id) => !removing.includes(id)),
          removingReplicas: removing,
        },
      ];
    });
    if (moving.length > 0) topics.push({ name, partitions: moving });
  }
  return { ...errorFields(null), topics };
}

/** A request may name a topic more than once. */
function indexesByTopic(
  asked: NonNullable<Requests["ListPartitionReassignments"]["topics"]>,
): ReadonlyMap<string, ReadonlySet<number>> {
  const byTopic = new Map<string, Set<number>>();
  for (const { name, partitionIndexes } of asked) {
    const indexes = byTopic.get(name) ?? new Set();
    for (const index of partitionIndexes) indexes.add(index);
    byTopic.set(name, indexes);
  }
  return byTopic;
}
