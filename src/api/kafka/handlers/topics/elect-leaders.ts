/** ElectLeaders. Every topic and partition of the request gets a result, as in Kafka. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { ElectLeaders, ItemError } from "../../../../core/metadata/commands.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { errorFields, impossiblePartition, settled, waitOf } from "../common/admin-requests.ts";

/** By their number in the protocol. */
const ELECTION_TYPES: readonly ElectLeaders["type"][] = ["preferred", "unclean"];

type Asked = Requests["ElectLeaders"]["topicPartitions"];
type Response = ResponseInputs["ElectLeaders"];
/** By topic and partition. */
type Errors = Map<string, Map<number, ItemError | null>>;

export async function electLeaders(
  { electionType, topicPartitions, timeoutMs }: Requests["ElectLeaders"],
  { broker }: RequestContext,
): Promise<Response> {
  const type = ELECTION_TYPES[electionType];
  if (type === undefined) {
    const message = `election_type is ${electionType}; expected 0 (preferred) or 1 (unclean)`;
    return refused(topicPartitions, { code: "INVALID_REQUEST", message });
  }
  const partitions = topicPartitions === null ? null : distinctPartitions(topicPartitions);
  const call = broker.controller("elect-leaders", { type, partitions }, waitOf(timeoutMs));
  const reply = await settled(call);
  if ("error" in reply) return refused(topicPartitions, reply.error);
  const errors: Errors = new Map();
  for (const { topic, partition, error } of reply.value.partitions) {
    errors.set(topic, (errors.get(topic) ?? new Map()).set(partition, error));
  }
  // An election of all partitions lists every topic, with the partitions that needed one.
  const asked =
    topicPartitions ??
    [...new Set([...errors.keys(), ...broker.image().topicIds.keys()])].map((topic) => ({
      topic,
      partitions: [...(errors.get(topic)?.keys() ?? [])],
    }));
  const errorOf = (topic: string, partition: number): ItemError | null | undefined =>
    impossiblePartition(topic, partition) ?? errors.get(topic)?.get(partition);
  return { errorCode: 0, replicaElectionResults: resultsOf(asked, errorOf) };
}

function distinctPartitions(asked: NonNullable<Asked>): ElectLeaders["partitions"] {
  const all = asked.flatMap(({ topic, partitions }) =>
    partitions
      .filter((partition) => impossiblePartition(topic, partition) === undefined)
      .map((partition) => ({ topic, partition })),
  );
  return [...new Map(all.map((one) => [`${one.partition} ${one.topic}`, one])).values()];
}

/** Version 0 has no top-level error code, so each partition carries the error too. */
function refused(asked: Asked, error: ItemError): Response {
  return {
    errorCode: errorNumber(error),
    replicaElectionResults: resultsOf(asked ?? [], () => error),
  };
}

function resultsOf(
  asked: NonNullable<Asked>,
  errorOf: (topic: string, partition: number) => ItemError | null | undefined,
): Response["replicaElectionResults"] {
  return asked.map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map((partitionId) => ({
      partitionId,
      ...errorFields(errorOf(topic, partitionId)),
    })),
  }));
}
