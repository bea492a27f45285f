/** The command, the SDK and the metrics, given group ids and offsets that only Kafka clients commit. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";
import { jsonLines, ottla } from "../support/cli.ts";

const TOPIC = "orders";
const ODD_ID = 'a"b\nc';

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
  const { bootstrapServers, kafkaBootstrapServers } = cluster;
  admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: TOPIC, partitions: 3, replicationFactor: 1 }]);
  await using producer = new Producer({ bootstrapServers });
  for (const value of ["a", "b", "c"]) await producer.send({ topic: TOPIC, partition: 0, value });
  const client = new RawKafkaClient(Number(kafkaBootstrapServers[0]?.split(":")[1]));
  const partitions = [1, -2, 2n ** 63n - 1n].map((committedOffset, partitionIndex) => ({
    partitionIndex,
    committedOffset,
    committedMetadata: "",
  }));
  for (const groupId of ["", ODD_ID]) {
    await eventually("the offsets are committed", async () => {
      await client.ask("FindCoordinator", 1, { key: groupId, coordinatorKeys: [] });
      const topics = [{ name: TOPIC, topicId: ZERO_UUID, partitions }];
      const answer = await client.ask("OffsetCommit", 8, { groupId, memberId: "", topics });
      return answer.topics[0]?.partitions.every(({ errorCode }) => errorCode === 0) === true;
    });
  }
  client.socket.destroy();
});

afterAll(async () => {
  await admin.close();
  await cluster.stop();
});

async function group(...words: readonly string[]) {
  const environment = { OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(",") };
  const result = await ottla(["group", ...words], { environment });
  expect(result.code, result.stderr).toBe(0);
  return result;
}

it("the SDK reports a negative offset as -1, and a huge one as a safe integer", async () => {
  const offsets = await admin.listGroupOffsets("");
  expect(offsets.map(({ offset }) => offset)).toEqual([1, -1, Number.MAX_SAFE_INTEGER]);
});

it("the metrics show such groups, and no series for a negative offset", async () => {
  const response = await fetch(`http://127.0.0.1:${cluster.portsOf(1).httpPort}/metrics`);
  const lines = (await response.text()).split("\n");
  for (const label of ['""', JSON.stringify(ODD_ID)]) {
    const series = `kafka_consumergroup_lag{consumergroup=${label},topic="${TOPIC}"`;
    expect(lines.filter((line) => line.startsWith(series))).toEqual([
      `${series},partition="0"} 2`,
      `${series},partition="2"} 0`,
    ]);
  }
});

it("the command lists, describes, resets and deletes the group with the empty id", async () => {
  expect(String((await group("list")).stdout)).toMatch(/^"" +- +Empty/m);
  expect(jsonLines((await group("describe", "", "--output", "json")).stdout)).toMatchObject([
    { groupId: "", partition: 0, currentOffset: 1, lag: 2 },
    { groupId: "", partition: 1, currentOffset: null, lag: 0 },
    { groupId: "", partition: 2, lag: 0 },
  ]);
  await group("reset-offsets", "", "--all-topics", "--to-latest", "--execute");
  expect((await admin.listGroupOffsets("")).map(({ offset }) => offset)).toEqual([3, 0, 0]);
  await group("delete", "");
  expect(await admin.listGroups()).toMatchObject([{ groupId: ODD_ID }]);
});
