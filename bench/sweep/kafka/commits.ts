/**
 * The CPU for a commit of offsets. The baseline is an acknowledged write of one batch with a record of
 * the same size for each offset.
 */
import assert from "node:assert/strict";
import { Admin, Consumer, Producer } from "../../../src/client/index.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import type { Cluster } from "../../../src/testing/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { connectionTo, coordinatorOf } from "../../peers/kafka-requests.ts";
import type { Figure } from "../../report.ts";
import { produceFrame, write } from "../../workloads/overload/clients.ts";
import { compare } from "../compare.ts";
import { clusterSeconds } from "../costs.ts";
import type { Sweep } from "../sweep.ts";
import { builderOf, microsPerCall, type Operation, seal, TARGET, withClient } from "./load.ts";

/** A client of one group. */
interface Member {
  readonly commit: (offset: number) => Promise<unknown>;
  readonly write: Operation;
}

interface Load {
  readonly cluster: Cluster;
  readonly groupId: string;
  readonly partitions: readonly number[];
  readonly stack: AsyncDisposableStack;
}

const READ_TOPIC = "committed";
const WRITTEN_TOPIC = "written";
const PARTITIONS_COUNTS = [1, 16, 200] as const;
const MEMBERS_COUNT = 8;
const SAMPLE_MS = 1_000;
/** The sizes of an offset's record in `__consumer_offsets`. */
const RECORD = { key: "k".repeat(55), value: "v".repeat(49) };

export async function commitCosts(cluster: Cluster, { runs, scale }: Sweep): Promise<Figure[]> {
  await using admin = new Admin(cluster.clientOptions);
  await admin.createTopics([
    { name: READ_TOPIC, partitions: Math.max(...PARTITIONS_COUNTS) },
    { name: WRITTEN_TOPIC, partitions: 1 },
  ]);
  const interfaces = [
    ["broker CPU per OffsetCommit", kafkaMember, () => clusterSeconds(cluster)],
    ["SDK and broker CPU per commit", sdkMember, withClient(cluster)],
  ] as const;
  const figures: Figure[] = [];
  for (const [title, memberOf, seconds] of interfaces) {
    for (const count of PARTITIONS_COUNTS) {
      await using stack = new AsyncDisposableStack();
      const partitions = Array.from({ length: count }, (_, index) => index);
      // One group, so that commits share a partition's writes as the baseline's batches do.
      const load = { cluster, groupId: crypto.randomUUID(), partitions, stack };
      const members = await Promise.all(
        Array.from({ length: MEMBERS_COUNT }, () => memberOf(load)),
      );
      let offset = 0;
      const commits = members.map((member) => () => member.commit(++offset));
      const writes = members.map((member) => member.write);
      await eventually("the coordinator takes commits", () =>
        (commits[0] as Operation)()
          .then(() => true)
          .catch(() => false),
      );
      const compared = await compare({
        title: `${title}, ${count} ${count === 1 ? "partition" : "partitions"}`,
        unit: "µs",
        target: TARGET,
        runs,
        ours: ["commit", () => microsPerCall(seconds, SAMPLE_MS * scale, commits)],
        theirs: ["write", () => microsPerCall(seconds, SAMPLE_MS * scale, writes)],
      });
      figures.push(...compared);
      await commits[0]?.();
      const stored = (await admin.listGroupOffsets(load.groupId)).map((each) => each.offset);
      assert.deepEqual(stored, Array(count).fill(offset));
    }
  }
  return figures;
}

async function kafkaMember({ cluster, groupId, partitions, stack }: Load): Promise<Member> {
  const addresses = cluster.kafkaBootstrapServers;
  await eventually("the group has a coordinator", () =>
    coordinatorOf(addresses, "group", groupId).then(Boolean, () => false),
  );
  const client = stack.adopt(connectionTo(addresses[0] as string), (each) => each.close());
  const frame = produceFrame(WRITTEN_TOPIC, 0, seal(builderOf(partitions.map(() => RECORD))));
  return {
    write: async () => assert(await write(client, frame)),
    commit: async (committedOffset) => {
      const offsets = partitions.map((partitionIndex) => ({
        partitionIndex,
        committedOffset,
        committedMetadata: "",
      }));
      const topics = [{ name: READ_TOPIC, topicId: ZERO_UUID, partitions: offsets }];
      const response = await client.ask("OffsetCommit", 9, { groupId, memberId: "", topics });
      assert(response.topics[0]?.partitions.every(({ errorCode }) => errorCode === 0));
    },
  };
}

async function sdkMember({ cluster, groupId, partitions, stack }: Load): Promise<Member> {
  const { clientOptions } = cluster;
  const consumer = stack.use(new Consumer({ ...clientOptions, groupId, enableAutoCommit: false }));
  const producer = stack.use(new Producer({ ...clientOptions, lingerMs: 0 }));
  await consumer.assign(partitions.map((partition) => ({ topic: READ_TOPIC, partition })));
  return {
    write: () =>
      producer.sendBatch(
        WRITTEN_TOPIC,
        partitions.map(() => RECORD),
      ),
    commit: (offset) =>
      consumer.commit(partitions.map((partition) => ({ topic: READ_TOPIC, partition, offset }))),
  };
}
