/** DeleteTopics. Java's client requires exactly one result for each topic. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../../core/kafka-wire/reader.ts";
import type { DeleteTopicResult, ItemError } from "../../../../core/metadata/commands.ts";
import type { MetadataImage } from "../../../../core/metadata/image.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import { MutationQuota } from "../../../../server/operations/admin/mutation-quota.ts";
import type { RequestContext } from "../../handler.ts";
import {
  duplicatesOf,
  errorFields,
  impossiblePartition,
  isOverlong,
  settled,
  waitTogether,
} from "../common/admin-requests.ts";

/** The first version that can delete a topic by id. */
const DELETED_BY_ID = 6;
/** The first version with TOPIC_DELETION_DISABLED. */
const KNOWS_DELETION_DISABLED = 3;

/** The first version with THROTTLING_QUOTA_EXCEEDED (KIP-599). */
const STRICT_QUOTA = 5;

export async function deleteTopics(
  { topicNames, topics: named, timeoutMs }: Requests["DeleteTopics"],
  { broker, ports, version }: RequestContext,
): Promise<ResponseInputs["DeleteTopics"]> {
  const given =
    version < DELETED_BY_ID ? topicNames.map((name) => ({ name, topicId: ZERO_UUID })) : named;
  const { asked, refused } = sortDeletions(given, broker.image());
  if (asked.length === 0 && refused.length > 0) return { responses: refused };
  const quota = new MutationQuota(broker.caller, version >= STRICT_QUOTA);
  const leftMs = waitTogether(ports.clock, timeoutMs);
  const responses = await inTurns(
    ports,
    asked,
    async (piece) => {
      const topics = piece.map(({ name, topicId }) => ({
        ...(name === null ? {} : { name }),
        ...(topicId === ZERO_UUID ? {} : { topicId }),
      }));
      const reply = await settled(broker.controller("delete-topics", { topics }, leftMs(), quota));
      return piece.map((topic, index) => {
        const result = "value" in reply ? reply.value.topics[index] : undefined;
        const error = "error" in reply ? reply.error : (result?.error ?? null);
        const known =
          error?.code === "TOPIC_DELETION_DISABLED" && version < KNOWS_DELETION_DISABLED;
        return {
          ...identity(topic, result, version),
          ...errorFields(known ? { ...error, code: "INVALID_REQUEST" } : error),
        };
      });
    },
    LIMITS.topicsPerRequestCount,
  );
  return { throttleTimeMs: quota.throttleMs, responses: [...responses, ...refused] };
}

type TopicReference = Requests["DeleteTopics"]["topics"][number];
type TopicDeleted = ResponseInputs["DeleteTopics"]["responses"][number];

/** As in Kafka, a topic that is named twice, by name or by id, is refused once and is not deleted. */
function sortDeletions(
  given: readonly TopicReference[],
  image: MetadataImage,
): { readonly asked: readonly TopicReference[]; readonly refused: readonly TopicDeleted[] } {
  const byId = given.filter(({ name, topicId }) => name === null && topicId !== ZERO_UUID);
  const ids = new Set(byId.map(({ topicId }) => topicId));
  const idsTwice = duplicatesOf(byId.map(({ topicId }) => topicId));
  const namesTwice = duplicatesOf(given.flatMap(({ name }) => (name === null ? [] : [name])));
  const refused = new Map<string, TopicDeleted>();
  const refuse = (name: string | null, topicId: string, error?: ItemError): void => {
    const message = `the request names topic ${name ?? topicId} more than once`;
    const fields = errorFields(error ?? { code: "INVALID_REQUEST", message });
    refused.set(name === null ? `id ${topicId}` : `name ${name}`, { name, topicId, ...fields });
  };
  const alsoByName = new Set<string>();
  const named = given.filter(({ name, topicId }) => {
    if (name === null) {
      if (!idsTwice.has(topicId)) return true;
      refuse(null, topicId);
      return false;
    }
    const id = image.topicIds.get(name) ?? ZERO_UUID;
    if (namesTwice.has(name)) refuse(name, ZERO_UUID);
    else if (isOverlong(name)) refuse(name, ZERO_UUID, impossiblePartition(name, 0));
    else if (ids.has(id)) {
      alsoByName.add(id);
      refuse(name, id);
    } else return true;
    return false;
  });
  const asked = named.filter(({ name, topicId }) => name !== null || !alsoByName.has(topicId));
  return { asked, refused: [...refused.values()] };
}

/** The topic as the request named it, completed with its name or id if they are known. */
function identity(
  asked: { readonly name: string | null; readonly topicId: string },
  result: DeleteTopicResult | undefined,
  version: number,
): { readonly name: string | null; readonly topicId: string } {
  const name = asked.name ?? (result?.name === "" ? undefined : result?.name) ?? null;
  const topicId = result?.topicId || asked.topicId;
  return { name: version < DELETED_BY_ID ? (name ?? "") : name, topicId };
}
