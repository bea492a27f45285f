/**
 * Consumers with a rack, by both listeners, read from the follower that is there, and go on when it dies
 * (KIP-392).
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";
import { ottla } from "../support/cli.ts";
import { textConsumer } from "../support/consume.ts";

const SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
const RACKS = ["a", "b", "c"];

let cluster: Cluster;
let admin: Admin;
let producer: Producer;

beforeAll(async () => {
  cluster = await startCluster({
    properties: { "replica.selector.class": SELECTOR },
    brokerProperties: Object.fromEntries(
      RACKS.map((rack, index) => [index + 1, { "broker.rack": rack }]),
    ),
  });
  const { bootstrapServers } = cluster;
  admin = new Admin({ bootstrapServers });
  producer = new Producer({ bootstrapServers });
});

afterAll(async () => {
  await producer?.close();
  await admin?.close();
  await cluster?.stop();
});

interface Placed {
  readonly leader: number;
  /** One of the replicas that follow. */
  readonly follower: number;
  /** The follower's. */
  readonly rack: string;
}

/** A topic of one partition. */
async function makeTopic(name: string): Promise<Placed> {
  await admin.createTopics([{ name, partitions: 1, replicationFactor: 3 }]);
  let leader = -1;
  await eventually("the partition has a leader, and all replicas are in sync", async () => {
    const [topic] = await admin.describeTopics([name]);
    const [first] = topic?.partitions ?? [];
    leader = first?.leader ?? -1;
    return leader !== -1 && first?.isr.length === 3;
  });
  const follower = leader === 2 ? 3 : 2;
  return { leader, follower, rack: RACKS[follower - 1] as string };
}

async function send(topic: string, from: number, count: number): Promise<void> {
  const values = Array.from({ length: count }, (_, index) => String(from + index));
  await Promise.all(values.map((value) => producer.send({ topic, partition: 0, value })));
}

/** What a broker has sent of a topic, as a follower. */
async function sentByFollower(id: number, topic: string): Promise<number> {
  const { httpPort } = cluster.portsOf(id);
  const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  const series = `ottla_follower_bytesout_total{topic="${topic}"}`;
  const line = text.split("\n").find((each) => each.startsWith(series));
  return Number(line?.slice(series.length) ?? 0);
}

/** Somebody reads meanwhile, into `seen`. */
async function fromTheFollower(
  topic: string,
  follower: number,
  seen: readonly string[],
): Promise<void> {
  await send(topic, 0, 100);
  await eventually("all of the beginning is read", () => seen.length >= 100);
  await send(topic, 100, 100);
  await eventually("what comes next is read", () => seen.length >= 200);
  expect(await sentByFollower(follower, topic)).toBeGreaterThan(0);
  for (const other of [1, 2, 3].filter((id) => id !== follower)) {
    expect(await sentByFollower(other, topic)).toBe(0);
  }
  expect(seen).toEqual(Array.from({ length: 200 }, (_, index) => String(index)));
}

describe("a consumer in the rack of a follower", () => {
  test("by Kafka's protocol, is sent there by the leader if it names the leader's epoch", async () => {
    const topic = "near-kafka";
    const { follower, leader, rack } = await makeTopic(topic);
    await send(topic, 0, 1);
    const ask = async (id: number, currentLeaderEpoch: number) => {
      const client = new RawKafkaClient(cluster.portsOf(id).kafkaPort);
      const partition = { partition: 0, currentLeaderEpoch, fetchOffset: 0 };
      const partitions = [{ ...partition, partitionMaxBytes: 1_000_000 }];
      const { responses } = await client.ask("Fetch", 11, {
        maxWaitMs: 60_000,
        minBytes: 1,
        topics: [{ topic, topicId: ZERO_UUID, partitions }],
        forgottenTopicsData: [],
        rackId: rack,
      });
      client.close();
      const { errorCode, preferredReadReplica, records } = responses[0]?.partitions[0] ?? {};
      return { errorCode, preferredReadReplica, hasRecords: (records?.length ?? 0) > 0 };
    };
    const none = { errorCode: 0, preferredReadReplica: -1, hasRecords: true };
    expect(await ask(leader, 0)).toEqual({
      errorCode: 0,
      preferredReadReplica: follower,
      hasRecords: false,
    });
    expect(await ask(follower, 0)).toEqual(none);
    // As kafkajs and old librdkafka do, which would not come back from a follower that dies.
    expect(await ask(leader, -1)).toEqual(none);
  });

  test("from the command line", async () => {
    const { follower, rack } = await makeTopic("near-command");
    await send("near-command", 0, 10);
    const server = cluster.bootstrapServers.join();
    const words = ["--from", "beginning", "--exit-at-end", "--client-rack", rack];
    const { stdout } = await ottla([
      "consume",
      "near-command",
      "--bootstrap-server",
      server,
      ...words,
    ]);
    expect(stdout).toBe(Array.from({ length: 10 }, (_, index) => `${index}\n`).join(""));
    expect(await sentByFollower(follower, "near-command")).toBeGreaterThan(0);
  });

  test("with the SDK", async () => {
    const { follower, rack } = await makeTopic("near-sdk");
    const { bootstrapServers } = cluster;
    const seen: string[] = [];
    const consumer = textConsumer({ bootstrapServers, clientRack: rack });
    await consumer.assign([{ topic: "near-sdk", partition: 0, offset: "beginning" }]);
    const reading = (async () => {
      for await (const { value } of consumer) seen.push(value ?? "");
    })();
    await fromTheFollower("near-sdk", follower, seen);
    await cluster.killBroker(follower);
    await send("near-sdk", 200, 100);
    await eventually("reading goes on without the follower", () => seen.length >= 300);
    expect(seen).toEqual(Array.from({ length: 300 }, (_, index) => String(index)));
    await consumer.close();
    await reading;
  });
});
