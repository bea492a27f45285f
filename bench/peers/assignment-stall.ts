/** The longest event loop stall of a coordinator while 1,000 members join and receive 10,000 partitions. */
import { randomUUID } from "node:crypto";
import { Admin } from "../../src/client/index.ts";
import type { Responses } from "../../src/core/kafka-wire/messages.ts";
import type { Cluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import type { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";
import { type Build, startBuild } from "./clusters.ts";
import { connectionTo } from "./kafka-requests.ts";
import { settle } from "./programs.ts";

const TOPICS = Array.from({ length: 10 }, (_, index) => `wide-${index}`);
const PARTITIONS_PER_TOPIC = 1_000;
const MEMBERS = 1_000;
const CONNECTIONS = 20;
const GROUP = "large";
const WITHIN_MS = 60_000;

interface Member {
  readonly id: string;
  epoch: number;
  owned: NonNullable<Responses["ConsumerGroupHeartbeat"]["assignment"]>["topicPartitions"];
}

/** Returns milliseconds. */
export async function assignmentStall(build: Build): Promise<number> {
  const probe = new URL("stall-probe.js", import.meta.url).href;
  const nodeArguments = [...(build.nodeArguments ?? []), "--import", probe];
  const cluster = await startBuild({ ...build, nodeArguments }, 1);
  const address = cluster.kafkaBootstrapServers[0] as string;
  const clients = Array.from({ length: CONNECTIONS }, () => connectionTo(address));
  try {
    await using admin = new Admin(cluster.clientOptions);
    for (const name of TOPICS) {
      await admin.createTopics([{ name, partitions: PARTITIONS_PER_TOPIC, replicationFactor: 1 }]);
    }
    // This creates the offsets topic and loads the coordinator.
    await admin.listGroupOffsets(GROUP);
    await settle();
    await longestStall(cluster);
    await formGroup(clients);
    return await longestStall(cluster);
  } finally {
    for (const client of clients) client.close();
    await cluster.stop({ graceful: build.nodeArguments !== undefined });
  }
}

async function formGroup(clients: readonly RawKafkaClient[]): Promise<void> {
  const members = Array.from(
    { length: MEMBERS },
    (): Member => ({ id: randomUUID(), epoch: 0, owned: [] }),
  );
  const share = (TOPICS.length * PARTITIONS_PER_TOPIC) / MEMBERS;
  const round = async (): Promise<boolean> => {
    await Promise.all(
      clients.map(async (client, first) => {
        for (let index = first; index < MEMBERS; index += clients.length) {
          await heartbeat(client, members[index] as Member);
        }
      }),
    );
    return members.every(({ owned }) => owned.flatMap((each) => each.partitions).length === share);
  };
  await eventually(`every member has ${share} partitions`, round, WITHIN_MS);
}

async function heartbeat(client: RawKafkaClient, member: Member): Promise<void> {
  const response = await client.ask("ConsumerGroupHeartbeat", 1, {
    groupId: GROUP,
    memberId: member.id,
    memberEpoch: member.epoch,
    topicPartitions: member.owned,
    ...(member.epoch === 0 && { rebalanceTimeoutMs: WITHIN_MS, subscribedTopicNames: TOPICS }),
  });
  if (response.errorCode !== 0) {
    throw new Error(`a heartbeat got error ${response.errorCode}: ${response.errorMessage}`);
  }
  member.epoch = response.memberEpoch;
  member.owned = response.assignment?.topicPartitions ?? member.owned;
}

async function longestStall(cluster: Cluster): Promise<number> {
  const reports = () => [...cluster.logOf(1).matchAll(/longest stall: ([\d.]+) ms/g)];
  const count = reports().length;
  process.kill(cluster.pidOf(1) as number, "SIGUSR2");
  await eventually("the broker logs its longest stall", () => reports().length > count, WITHIN_MS);
  return Number(reports()[count]?.[1]);
}
