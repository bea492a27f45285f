/** CreatePartitions. Java's client requires exactly one result for each topic. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { ItemError } from "../../../../core/metadata/commands.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import { MutationQuota } from "../../../../server/operations/admin/mutation-quota.ts";
import type { RequestContext } from "../../handler.ts";
import {
  duplicatesOf,
  errorFields,
  impossiblePartition,
  invalidRequest,
  isOverlong,
  refusalOf,
  settled,
  waitTogether,
} from "../common/admin-requests.ts";

/** The first version with THROTTLING_QUOTA_EXCEEDED (KIP-599). */
const STRICT_QUOTA = 3;

export async function createPartitions(
  { topics, timeoutMs, validateOnly }: Requests["CreatePartitions"],
  { broker, ports, version }: RequestContext,
): Promise<ResponseInputs["CreatePartitions"]> {
  const twice = duplicatesOf(topics.map(({ name }) => name));
  const once = new Map(topics.map((topic) => [topic.name, topic]));
  const quota = new MutationQuota(broker.caller, version >= STRICT_QUOTA);
  const leftMs = waitTogether(ports.clock, timeoutMs);
  const create = async ({ name, count, assignments }: (typeof topics)[number]) => {
    if (twice.has(name)) {
      return {
        name,
        ...errorFields(refusalOf(invalidRequest(`topic ${name} is named more than once`))),
      };
    }
    if (isOverlong(name)) return { name, ...errorFields(impossiblePartition(name, 0)) };
    if (assignments?.some(({ brokerIds }) => brokerIds.some((id) => id < 0))) {
      const message = `${name}: a broker id is negative`;
      return { name, ...errorFields({ code: "INVALID_REPLICA_ASSIGNMENT", message }) };
    }
    if (assignments?.length === 0) return { name, ...errorFields(noReplicas(name)) };
    const assignment = assignments?.map(({ brokerIds }) => brokerIds) ?? [];
    const request = { topic: name, partitionsCount: count, assignment, validateOnly };
    const reply = await settled(broker.controller("create-partitions", request, leftMs(), quota));
    return { name, ...errorFields("error" in reply ? reply.error : null) };
  };
  // Each is a request of its own to the controller.
  const results = await inTurns(ports, [...once.values()], (piece) =>
    Promise.all(piece.map(create)),
  );
  return { throttleTimeMs: quota.throttleMs, results };
}

/** An assignment must have an entry for each new partition. */
function noReplicas(name: string): ItemError {
  return {
    code: "INVALID_REPLICA_ASSIGNMENT",
    message: `${name}: assignments is empty; expected null, or one for each new partition`,
  };
}
