/** Leader elections that an operator requests, and the periodic preferred leader election. */
import { OttlaError } from "../../../model/errors.ts";
import {
  type BrokerId,
  NONE,
  type PartitionIndex,
  partitionKey,
  type TopicPartition,
} from "../../../model/ids.ts";
import { LIMITS } from "../../../model/limits.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../image.ts";
import { minIsrOf } from "../../image-configs.ts";
import type { ItemError } from "../../item-error.ts";
import type { LogEnds } from "../../log-ends.ts";
import {
  changePartition,
  changePartitions,
  electableIn,
  type PartitionGoal,
  withEnd,
} from "../../partition-change.ts";
import type { MetadataRecord, PartitionState } from "../../records.ts";
import * as is from "../../shapes.ts";
import { type DecideContext, type Decision, itemErrorOf } from "../decision.ts";

export const ELECT_LEADERS = is.object({
  type: is.oneOf("preferred", "unclean"),
  /** Null: every partition that needs it. */
  partitions: is.nullable(is.partitions(is.object({ topic: is.name, partition: is.partition }))),
});
export type ElectLeaders = is.Of<typeof ELECT_LEADERS>;

export interface ElectLeaderResult {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly leader: BrokerId;
  readonly error: ItemError | null;
}

export function decideElectLeaders(
  given: MetadataImage,
  request: ElectLeaders,
  context: Pick<DecideContext, "forElections" | "logEnds"> = {},
): Decision<{ readonly partitions: readonly ElectLeaderResult[] }> {
  const image = context.forElections?.(given) ?? given;
  const records: MetadataRecord[] = [];
  const seen = new Set<string>();
  // An election of all partitions is not meant to elect replicas that are still being added.
  const evenAdded = request.partitions !== null;
  const logEnds = context.logEnds?.();
  const partitions = (request.partitions ?? partitionsNeedingElection(image, request.type)).map(
    (item) => {
      const { topic: name, partition } = item;
      let leader = NONE;
      const error = itemErrorOf(() => {
        const topic = topicByName(image, name);
        const state = topic?.partitions[partition];
        if (topic === undefined || state === undefined) {
          throw new OttlaError(
            "UNKNOWN_TOPIC_OR_PARTITION",
            topic === undefined
              ? `topic ${name} does not exist`
              : `topic ${name} has no partition ${partition}; it has ${topic.partitions.length}`,
          );
        }
        ({ leader } = state);
        const key = partitionKey(topic.id, partition);
        if (seen.has(key)) {
          throw new OttlaError(
            "DUPLICATE_RESOURCE",
            `partition ${name}-${partition} is listed more than once`,
          );
        }
        seen.add(key);
        if (request.type === "unclean" && logEnds)
          requireReports(image, logEnds, { topicId: topic.id, partition }, state);
        const ranked = logEnds?.ranked(topic.id, partition, state);
        const goal =
          request.type === "preferred" ? { preferred: true } : { unclean: true, evenAdded, ranked };
        const change = electOne(image, { topic, partition, state, goal });
        records.push(...withEnd(topic.id, partition, state, change, electableIn(image)));
        leader = change.leader ?? leader;
      });
      return { topic: name, partition, leader, error };
    },
  );
  return { records, reply: { partitions } };
}

function requireReports(
  image: MetadataImage,
  logEnds: LogEnds,
  at: TopicPartition,
  state: PartitionState,
): void {
  if (state.leader !== NONE) return;
  const [id] = logEnds.pending(at, state, (each) => electableIn(image)(each) !== "no");
  if (id === undefined) return;
  throw new OttlaError(
    "ELIGIBLE_LEADERS_NOT_AVAILABLE",
    `broker ${id} may have the longest log, and is not ready yet; try again in a few seconds, or stop that broker`,
  );
}

function electOne(
  image: MetadataImage,
  one: {
    readonly topic: TopicImage;
    readonly partition: PartitionIndex;
    readonly state: PartitionState;
    readonly goal: PartitionGoal;
  },
) {
  const { topic, partition, state, goal } = one;
  const electable = electableIn(image);
  const [preferred] = state.replicas;
  if (goal.preferred ? state.leader === preferred : state.leader !== NONE) {
    throw new OttlaError("ELECTION_NOT_NEEDED", `broker ${state.leader} is already the leader`);
  }
  const change = changePartition(topic.id, partition, state, goal, {
    electable,
    minIsr: minIsrOf(image, topic.name, state),
  });
  const leader = change?.leader ?? NONE;
  if (change !== undefined && (goal.preferred ? leader === preferred : leader !== NONE)) {
    return change;
  }
  if (goal.preferred) {
    throw new OttlaError(
      "PREFERRED_LEADER_NOT_AVAILABLE",
      `broker ${preferred} is not a live member of the ISR ${state.isr.join(", ")}${state.isr.includes(preferred ?? NONE) ? ": it is shutting down or set aside" : ""}`,
    );
  }
  throw new OttlaError(
    "ELIGIBLE_LEADERS_NOT_AVAILABLE",
    `none of the replicas ${state.replicas.join(", ")} is alive and has a usable log`,
  );
}

/**
 * Returns the partitions for an election of all partitions, starting with those that have a
 * candidate. The list is capped, because more would block the controller and the results would not
 * fit in a message. Repeating the request handles the rest.
 */
function partitionsNeedingElection(
  image: MetadataImage,
  type: ElectLeaders["type"],
): readonly { readonly topic: string; readonly partition: PartitionIndex }[] {
  const electable = electableIn(image);
  const able: { topic: string; partition: PartitionIndex }[] = [];
  const unable: typeof able = [];
  for (const topic of image.topics.values()) {
    topic.partitions.forEach(({ isr, leader, replicas }, partition) => {
      const [preferred = NONE] = replicas;
      if (type === "preferred" ? leader === preferred : leader !== NONE) return;
      const isAble =
        type === "preferred"
          ? isr.includes(preferred) && electable(preferred) === "yes"
          : replicas.some((id) => electable(id) !== "no");
      (isAble ? able : unable).push({ topic: topic.name, partition });
    });
  }
  return [...able, ...unable].slice(0, LIMITS.partitionsPerReportCount);
}

/** Moves at most `limit` leaders, so that brokers do not get a burst of leader changes. */
export function decideBalance(
  image: MetadataImage,
  options: { readonly limit: number; readonly properties: ReadonlyMap<string, string> },
): readonly MetadataRecord[] {
  const electable = electableIn(image);
  let count = 0;
  return changePartitions(image, {
    electable,
    properties: options.properties,
    goalOf: (state) => {
      const [preferred] = state.replicas;
      if (preferred === undefined || state.leader === preferred || count >= options.limit) {
        return undefined;
      }
      if (!state.isr.includes(preferred) || electable(preferred) !== "yes") return undefined;
      count++;
      return { preferred: true };
    },
  });
}
