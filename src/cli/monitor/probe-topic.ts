/** Reads the probe topic's layout, and applies the changes that `core/placement.ts` decides. */
import type { Admin, TopicDescription } from "../../client/index.ts";
import { type ErrorCode, toOttlaError } from "../../core/model/errors.ts";
import { leavingBrokers } from "../../core/model/leaving.ts";
import { type ProbedBroker, planChanges, type TopicChange } from "./core/placement.ts";

export interface Layout {
  /** Without controller-only nodes and a broker that is being decommissioned. */
  readonly brokers: readonly ProbedBroker[];
  readonly topic: TopicDescription | undefined;
  readonly isJobRunning: boolean;
}

const CONFIGS = { "retention.ms": 3_600_000, "segment.ms": 600_000, "cleanup.policy": "delete" };
/** Another monitor made the change first. */
const RACES: readonly ErrorCode[] = ["INVALID_PARTITIONS", "ELECTION_NOT_NEEDED"];

export async function readLayout(admin: Admin, name: string): Promise<Layout> {
  const [cluster, topics] = await Promise.all([
    admin.describeCluster(),
    admin.describeTopics([name]).catch((thrown: unknown) => {
      if (toOttlaError(thrown).code === "UNKNOWN_TOPIC_OR_PARTITION") return [];
      throw thrown;
    }),
  ]);
  const job = await admin.describeReassignment();
  const draining = job?.state === "running" || job?.state === "drained" ? leavingBrokers(job) : [];
  return {
    brokers: cluster.brokers
      .filter((broker) => !draining.includes(broker.id))
      .map(({ id, rack, machine, fenced, inControlledShutdown }) => {
        return { id, rack, machine, live: !fenced && !inControlledShutdown };
      })
      .sort((one, other) => one.id - other.id),
    topic: topics[0],
    isJobRunning: job?.state === "running" || job?.state === "cancelling",
  };
}

/** Returns a description of each change that it made. */
export async function maintain(
  admin: Admin,
  name: string,
  { brokers, topic, isJobRunning }: Layout,
): Promise<readonly string[]> {
  const changes = planChanges(brokers, topic?.partitions ?? []);
  if (changes.length === 0) return [];
  // A change to a partition would take it out of a job's plan, or replace an operator's move.
  const isMoving =
    topic !== undefined &&
    (isJobRunning ||
      (await admin.listPartitionReassignments()).some((each) => each.topic === name));
  const made: string[] = [];
  for (const change of isMoving ? [] : changes) {
    try {
      made.push(await apply(admin, name, topic?.partitions.length ?? 0, change));
    } catch (thrown) {
      if (!RACES.includes(toOttlaError(thrown).code)) throw thrown;
    }
  }
  return made;
}

async function apply(
  admin: Admin,
  topic: string,
  count: number,
  change: TopicChange,
): Promise<string> {
  if (change.type === "add") {
    const { assignment } = change;
    const partitions = count + assignment.length;
    if (count > 0) await admin.createPartitions({ topic, partitions, assignment });
    else {
      const created = { name: topic, assignment, configs: CONFIGS };
      await admin.createTopics([created], { ifNotExists: true });
    }
    return `added a partition of ${topic} for each of the brokers ${assignment.map(([id]) => id).join(", ")}`;
  }
  const { partition } = change;
  if (change.type === "elect") {
    await admin.electLeaders({ type: "preferred", partitions: [{ topic, partition }] });
    return `elected the preferred leader of ${topic}-${partition}`;
  }
  await admin.alterPartitionReassignments([{ topic, partition, replicas: change.replicas }]);
  return `reassigned ${topic}-${partition} to the brokers ${change.replicas.join(", ")}`;
}
